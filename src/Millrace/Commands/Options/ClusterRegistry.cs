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
/// <param name="client">Reaches the cluster. Nothing is loaded or read until a schema is needed.</param>
internal sealed class ClusterRegistry(Func<ClientSettings> client) : IDisposable
{
    private readonly Lock _lock = new();
    private IDisposable? _store;

    /// <summary>All lookups share one copy of the topic.</summary>
    public ISchemaRegistry Open()
    {
        lock (_lock)
            _store ??= new SchemaStore(client(), new RegistryOptions(_ => { }));
        return new LocalRegistry(new RegistrySession((SchemaStore)_store, RegistryAccess.All));
    }

    public void Dispose()
    {
        lock (_lock)
            _store?.Dispose();
    }
}
