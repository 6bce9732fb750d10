using Millrace.Client;
using Millrace.Registry.Model;
using Millrace.Registry.Operations;
using Millrace.Registry.Storage;
using Millrace.Schemas.Lookup;

namespace Millrace.Commands.Options;

/// <summary>
/// The default registry of commands that only look schemas up: the topic _schemas of their cluster. An HTTP port
/// would have to be guessed, and another server's registry gives the same ids to other schemas.
/// </summary>
internal sealed class ClusterRegistry(Func<ClientSettings> client) : IDisposable
{
    private static readonly AsyncLocal<ClusterRegistry?> Current = new();

    private readonly Lock _gate = new();
    private IDisposable? _store;

    /// <summary>Applies to the calling command. Nothing is loaded or read until a schema is needed.</summary>
    public static ClusterRegistry Use(Func<ClientSettings> client)
    {
        SchemaRegistries.Own = _ => Current.Value?.Open();
        return Current.Value = new ClusterRegistry(client);
    }

    public void Dispose() => _store?.Dispose();

    /// <summary>All lookups of the command share one copy of the topic.</summary>
    private LocalRegistry Open()
    {
        lock (_gate)
            _store ??= new SchemaStore(client(), new RegistryOptions(_ => { }));
        return new LocalRegistry(new RegistrySession((SchemaStore)_store, RegistryAccess.All));
    }
}
