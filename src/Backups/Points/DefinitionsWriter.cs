using Millrace.Backups.Owning;
using Millrace.Backups.Stored;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Backups.Points;

/// <summary>
/// Stores the <see cref="ClusterDefinitions"/>. They replace only those that the root named before they were read.
/// Thread-safe.
/// </summary>
internal sealed class DefinitionsWriter(BackupStore store, Ownership ownership, BackupHost host) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly TableCopy _schemas = new(host.Reader, host.Settings[RegistryConfigs.Topic], store.Time);
    private (ClusterImage Image, long Schemas, BackupObject? Stored)? _saved;

    /// <summary>Calls the store only if something has changed.</summary>
    public async Task SaveAsync()
    {
        await _turn.WaitAsync();
        try
        {
            await _schemas.CatchUpAsync(host.Metadata.Image);
            if (_saved == (host.Metadata.Image, _schemas.Version, ownership.LastRoot?.Definitions))
                return;

            var previous = (await ownership.ReadAsync()).Definitions;
            await _schemas.CatchUpAsync(host.Metadata.Image);
            var image = host.Metadata.Image;
            var definitions = ClusterDefinitions.Of(image, host.Settings, _schemas.Rows());
            var next = await store.WriteAsync(BackupStore.Definitions, previous, definitions, store.Time.GetUtcNow());
            var root = await ownership.ChangeAsync(
                root => root.Definitions == previous ? root with { Definitions = next } : null);
            if (root.Definitions != next)
                throw new IOException("another broker has stored the metadata meanwhile");
            await store.SweepAsync(BackupStore.Definitions, next);
            _saved = (image, _schemas.Version, next);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();
}
