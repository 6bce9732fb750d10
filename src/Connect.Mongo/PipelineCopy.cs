using Millrace.Connect.Journal;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>What the collections of one copy share. Thread-safe.</summary>
internal sealed record CopySetup(
    ISink Sink, MongoConnection Mongo, PipelineStore Store, TargetContext Context, CopyOrder Order)
{
    /// <summary>Well within the minute and the cache that a transaction has.</summary>
    private const long MaxStagedBytes = 32 << 20;

    private long _stagedBytes;

    /// <summary>Counts what is staged for the switch, or no longer is. Returns whether all of it still fits.</summary>
    public bool Stage(long bytes) => Interlocked.Add(ref _stagedBytes, bytes) <= MaxStagedBytes;
}

/// <summary>Copies tables to collections. Those from MongoDB also get their collation and their indexes.</summary>
/// <param name="session">The pipeline's session, which has the transaction of the switch.</param>
internal sealed class PipelineCopy(CopySetup setup, IClientSessionHandle session) : ITableCopy
{
    private readonly IMongoDatabase _database = setup.Mongo.Database;
    private readonly List<CollectionRepair> _repairs =
        [.. setup.Order.Tables.Select(table => new CollectionRepair(setup, table.Table))];
    private Dictionary<string, BsonValue> _uuids = [];
    private MongoServer? _source;

    public bool RunsBesideWrites => true;

    public async Task StageAsync(CancellationToken cancellation)
    {
        if (setup.Mongo.Settings.Events == MongoEvents.Debezium)
            _source = await MongoServer.OpenAsync(setup.Context.Capture, cancellation);
        var existing = await CollectionCopier.UuidsAsync(_database, cancellation);
        foreach (var repair in _repairs.Where(repair => !existing.ContainsKey(repair.Collection)))
        {
            var options = await OptionsAsync(repair.Table, cancellation);
            await RunAsync(repair.Table, CollectionCopier.Creation(repair.Collection, options, []), cancellation);
        }
        _uuids = await CollectionCopier.UuidsAsync(_database, cancellation);
        await ForEachAsync((repair, token) => repair.StageAsync(token), cancellation);
    }

    public async Task SwitchAsync(CancellationToken cancellation)
    {
        setup.Mongo.Begin(session);
        foreach (var repair in _repairs)
        {
            await repair.SwitchAsync(session, cancellation);
            await setup.Store.WriteUuidAsync(session, repair.Table.FullName, _uuids[repair.Collection], cancellation);
        }
    }

    public Task FinishAsync(CancellationToken cancellation)
    {
        foreach (var repair in _repairs.Where(repair => repair.Repaired > 0))
            setup.Context.Repaired(repair.Table.FullName, repair.Repaired);
        return ForEachAsync(IndexAsync, cancellation);
    }

    public ValueTask DisposeAsync() => new(Closing.WithoutWaitAsync(() => _source?.Dispose()));

    private Task ForEachAsync(Func<CollectionRepair, CancellationToken, Task> work, CancellationToken cancellation) =>
        Parallel.ForEachAsync(
            _repairs, new ParallelOptions { MaxDegreeOfParallelism = setup.Order.Jobs, CancellationToken = cancellation },
            (repair, token) => new ValueTask(work(repair, token)));

    private async Task<BsonDocument> OptionsAsync(JournalTable table, CancellationToken cancellation)
    {
        if (_source is null)
            return [];
        using var found = await _source.Client.GetDatabase(table.Schema)
            .ListCollectionsAsync(new() { Filter = new BsonDocument("name", table.Name) }, cancellation);
        return (await found.FirstOrDefaultAsync(cancellation))?["options"].AsBsonDocument ?? [];
    }

    /// <summary>A collection with an index that the source lacks has the indexes that its user has chosen.</summary>
    private async Task IndexAsync(CollectionRepair repair, CancellationToken cancellation)
    {
        if (_source is null)
            return;
        var table = repair.Table;
        setup.Order.Progress.Index(table.FullName);
        var wanted = await CollectionCopier.IndexesAsync(
            _source.Client.GetDatabase(table.Schema), table.Name, cancellation);
        var present = (await CollectionCopier.IndexesAsync(_database, repair.Collection, cancellation))
            .Select(index => index["name"]).ToHashSet();
        if (!present.IsSubsetOf(wanted.Select(index => index["name"])))
            return;
        foreach (var index in wanted.Where(index => !present.Contains(index["name"])))
            await RunAsync(table, CollectionCopier.Indexing(repair.Collection, index, []), cancellation);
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
