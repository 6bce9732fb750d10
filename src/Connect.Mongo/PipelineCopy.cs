using Millrace.Connect.Journal;
using Millrace.Connect.Mongo.Cutover;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>What the collections of one copy share. Thread-safe.</summary>
internal sealed record CopySetup(
    ISink Sink, MongoConnection Mongo, PipelineStore Store, TargetContext Context, CopyOrder Order,
    IReadOnlyDictionary<JournalTable, Retention> Retained)
{
    /// <summary>A server with a cache of 256 MB refuses a transaction of 26 MB.</summary>
    private const long MaxStagedBytes = 8 << 20;

    private long _stagedBytes;

    /// <summary>Counts what is staged for the switch, or no longer is. Returns whether all of it still fits.</summary>
    public bool Stage(long bytes) => Interlocked.Add(ref _stagedBytes, bytes) <= MaxStagedBytes;
}

/// <summary>Copies tables to collections. Those from MongoDB also get their collation and their indexes.</summary>
/// <param name="session">The pipeline's session, which has the transaction of the switch.</param>
internal sealed class PipelineCopy(CopySetup setup, IClientSessionHandle session, MigrationRules rules) : ITableCopy
{
    private readonly IMongoDatabase _database = setup.Mongo.Database;
    private readonly List<CollectionRepair> _repairs =
        [.. setup.Order.Tables.Select(table => new CollectionRepair(setup, table.Table))];
    private Dictionary<string, BsonValue> _uuids = [];
    private MongoServer? _source;

    public bool RunsBesideWrites => setup.Order.Filters.Count == 0;

    public bool IsDivisible => true;

    public IEnumerable<string> Overwritten => rules.Overwritten;

    private CollectionCopier Copier => new(_source, setup.Mongo);

    public async Task StageAsync(CancellationToken cancellation)
    {
        if (setup.Mongo.Settings.Events == MongoEvents.Debezium)
            _source = await MongoServer.OpenAsync(setup.Context.Capture, cancellation);
        var existing = await CollectionCopier.UuidsAsync(_database, cancellation);
        foreach (var repair in _repairs.Where(repair => !existing.ContainsKey(repair.Collection)))
        {
            var creation = await Copier.CreationAsync(repair.Table, repair.Collection, [], cancellation);
            await RunAsync(repair.Table, creation, cancellation);
        }
        _uuids = await CollectionCopier.UuidsAsync(_database, cancellation);
        await ForEachAsync((repair, token) => repair.StageAsync(token), cancellation);
    }

    public async Task SwitchAsync(CancellationToken cancellation)
    {
        rules.Switched();
        setup.Mongo.Begin(session);
        foreach (var repair in _repairs)
        {
            await repair.SwitchAsync(session, cancellation);
            await setup.Store.WriteUuidAsync(session, repair.Table.FullName, _uuids[repair.Collection], cancellation);
        }
    }

    public async Task FinishAsync(CancellationToken cancellation)
    {
        foreach (var repair in _repairs.Where(repair => repair.Repaired > 0))
            setup.Context.Repaired(repair.Table.FullName, repair.Repaired);
        foreach (var repair in _repairs)
        {
            if (setup.Order.Of(repair.Table.FullName).ReportsExtraRows)
                rules.Drops.ReportExtraRows(repair.Table.FullName, repair.Kept);
            rules.Drops.ReportDeletedRows(repair.Table.FullName, repair.Deleted);
        }
        await rules.Known.CopiedAsync(setup.Order, cancellation);
        await ForEachAsync(IndexAsync, cancellation);
    }

    public ValueTask DisposeAsync() => new(Closing.WithoutWaitAsync(() => _source?.Dispose()));

    private Task ForEachAsync(Func<CollectionRepair, CancellationToken, Task> work, CancellationToken cancellation) =>
        Parallel.ForEachAsync(
            _repairs,
            new ParallelOptions { MaxDegreeOfParallelism = setup.Order.Jobs, CancellationToken = cancellation },
            (repair, token) => new ValueTask(work(repair, token)));

    private async Task IndexAsync(CollectionRepair repair, CancellationToken cancellation)
    {
        setup.Order.Progress.Index(repair.Table.FullName);
        foreach (var command in await Copier.IndexingAsync(repair.Table, repair.Collection, [], cancellation))
        {
            await RunAsync(repair.Table, command, cancellation);
            await new OwnDefinitions(setup.Context.Notes).AddIndexAsync(BsonDocument.Parse(command), cancellation);
        }
    }

    private async Task RunAsync(JournalTable table, string command, CancellationToken cancellation)
    {
        try
        {
            await _database.RunCommandAsync<BsonDocument>(BsonDocument.Parse(command), null, cancellation);
        }
        catch (MongoCommandException refused) when (!setup.Sink.IsTransient(refused))
        {
            throw new TableRefusedException(table.FullName, $"the target refuses {command} for table "
                + $"{table.FullName}: {refused.ErrorMessage}. First grant the role readWrite, or remove the cause",
                refused);
        }
        setup.Context.Altered(command);
        setup.Order.Progress.Advance(table.FullName, 0);
    }
}
