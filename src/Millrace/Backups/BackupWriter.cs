using Millrace.Broker.Cluster;
using Millrace.Client.Routing;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Backups;

/// <summary>
/// Stores what a restore needs besides the tiered partitions.
/// 1. An object replaces only the one that the root named before its content was read, so none replaces a newer one.
/// 2. The definitions are at least as new as the point.
/// </summary>
internal sealed class BackupWriter(
    BackupStore store, Ownership ownership, RequestRouter router, NodeMetadata metadata, BrokerSettings settings)
    : IDisposable
{
    private readonly SemaphoreSlim _definitionsTurn = new(1);
    private TableCopy? _schemas;
    private PointTaker? _taker;
    private (ClusterImage Image, TableCopy Schemas, long Version)? _saved;
    private string? _definitionsKey;
    private string? _pointKey;

    /// <summary>Calls the store only if something has changed.</summary>
    public async Task SaveDefinitionsAsync(CancellationToken cancellation)
    {
        await _definitionsTurn.WaitAsync(cancellation);
        try
        {
            var schemas = _schemas ??= new TableCopy(router, settings[RegistryConfigs.Topic]);
            await schemas.CatchUpAsync(metadata.Image, cancellation);
            if (_definitionsKey is not null && _saved == (metadata.Image, schemas, schemas.Version))
                return;
            var previous = (await ownership.ChangeAsync(_ => null)).Definitions;
            await schemas.CatchUpAsync(metadata.Image, cancellation);
            var image = metadata.Image;
            var definitions = ClusterDefinitions.Of(image, settings, schemas.Rows());
            var next = await store.WriteAsync(BackupStore.Definitions, previous, definitions, DateTimeOffset.UtcNow);
            var root = await ownership.ChangeAsync(
                root => root.Definitions == previous ? root with { Definitions = next } : null);
            await store.SweepAsync(BackupStore.Definitions, root.Definitions == next ? next : throw Overtaken());
            (_saved, _definitionsKey) = ((image, schemas, schemas.Version), next.Key);
        }
        catch
        {
            _schemas = null;
            throw;
        }
        finally
        {
            _definitionsTurn.Release();
        }
    }

    /// <param name="tierViews">See <see cref="ViewTiering.ExtendAsync"/>.</param>
    public async Task SavePointAsync(Func<ClusterImage, Task<bool>> tierViews, CancellationToken cancellation)
    {
        var before = await ownership.ChangeAsync(_ => null);
        var previous = before.Point;
        if (before.Definitions?.Key != _definitionsKey)
            _definitionsKey = null;
        var taker = (previous?.Key == _pointKey ? _taker : null) ?? new PointTaker(router, metadata);
        _taker = null; // until this round has succeeded
        DateTimeOffset time;
        RestorePoint? point = null;
        do
        {
            time = DateTimeOffset.UtcNow;
            point = await taker.TakeAsync(cancellation) ?? point;
        }
        while (await tierViews(taker.Image));

        await SaveDefinitionsAsync(cancellation);
        var next = point is null ? previous! with { Time = time }
            : await store.WriteAsync(BackupStore.Points, previous, point, time);
        var root = await ownership.ChangeAsync(root => root.Point == previous ? root with { Point = next } : null);
        await store.SweepAsync(BackupStore.Points, root.Point == next ? next : throw Overtaken());
        (_taker, _pointKey) = (taker, next.Key);
    }

    public void Dispose() => _definitionsTurn.Dispose();

    private static IOException Overtaken() => new("another broker has stored one meanwhile");
}
