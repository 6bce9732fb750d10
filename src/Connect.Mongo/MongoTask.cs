using Millrace.Client;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using MongoDB.Bson;
using MongoDB.Driver;
using MongoDB.Driver.Core.Servers;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Writes documents and offsets in one transaction.
/// 1. A partition's offset names the session that owns it, and no other session can commit its records.
/// 2. A new owner kills the previous session, whose open transaction would otherwise block it for a minute.
/// 3. A partial batch leaves the transaction open. MongoDB has no savepoints, so a refusal after one ends the task.
/// A server without transactions gets the same writes, and the consumer group keeps the offsets.
/// </summary>
internal sealed class MongoTask(MongoConnection mongo, IClientSessionHandle session, SinkContext context) : ISinkTask
{
    private const int DeletesPerTransaction = 5000;
    private const int MaxCollections = 10_000;

    /// <summary>How many batches of new rows look for their documents after one was refused without that.</summary>
    private const int InsertBackoff = 50;

    /// <summary>BSONObjectTooLarge, Overflow (of the nesting) and TransactionTooLargeForCache.</summary>
    private static readonly int[] TooLarge = [10334, 15, 388];

    /// <summary>The codes of write errors that a document causes: bad values and names, validation, and index keys.
    /// </summary>
    private static readonly int[] OfDocument =
        [2, 14, 28, 40, 52, 53, 55, 56, 57, 66, 121, 171, 11000, 16755, 17262, .. TooLarge];

    private readonly MongoSettings _settings = mongo.Settings;
    private readonly TimeSeries _series = new(mongo);
    private readonly NewDocuments _newDocuments = new(mongo, session);
    private readonly IMongoCollection<BsonDocument> _offsets =
        mongo.Collection(context.Config[MongoProperties.OffsetsCollection]);
    private readonly WriteFindings _findings = new(context);

    /// <summary>Read once for each collection, and again after the task has failed.</summary>
    private readonly Dictionary<string, bool> _isCapped = [];
    private IClientSessionHandle? _plainSession;
    private int _insertPause;

    public IOriginStore? Origins => mongo.HasTransactions ? new MongoOrigins(_offsets, context.Name) : null;

    private BsonDocument Owner => session.ServerSession.Id;

    public IOriginStore? OriginsOfRows(string table) =>
        mongo.HasTransactions ? new MongoOrigins(_offsets, $"/collection {table}") : null;

    public async Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation)
    {
        var stored = new Dictionary<TopicPartition, long>();
        if (!mongo.HasTransactions)
            return stored;
        await mongo.KeyIds.BeginAsync(cancellation);
        var earlier = await _offsets.Find(MongoConnection.Among(context.Partitions.Select(IdOf)))
            .ToListAsync(cancellation);
        var owners = new BsonArray(earlier.Where(offset => offset.Contains("owner")).Select(offset => offset["owner"]));
        await mongo.EndSessionsAsync(owners, cancellation);
        foreach (var partition in context.Partitions)
        {
            var offset = await _offsets.FindOneAndUpdateAsync<BsonDocument>(new BsonDocument("_id", IdOf(partition)),
                Set("owner", Owner), new() { IsUpsert = true, ReturnDocument = ReturnDocument.After }, cancellation);
            if (offset.TryGetValue("next", out var next))
                stored[partition] = next.ToInt64();
        }
        return stored;
    }

    public Task RecallAsync(IAsyncEnumerable<SinkRecord> written, CancellationToken cancellation) =>
        mongo.KeyIds.RecallAsync(written, topic => mongo.Collection(_settings.CollectionOf(topic)), cancellation);

    public SinkTargetName TargetOf(string topic, Struct? source) =>
        new(_settings.CollectionOf(topic), _settings.GivenCollectionOf(topic))
        {
            Address = $"{string.Join(',', _settings.Url.Servers)}/{context.Config[MongoProperties.Database]}",
            AppliesTruncates = _settings.IsKeyed,
        };

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        if (MayInsertAtOnce(batch) && _insertPause-- <= 0)
        {
            try
            {
                await WriteAsync(batch, expectsNew: true, cancellation);
                _insertPause = 0;
                return;
            }
            catch (SinkRecordException)
            {
                _insertPause = InsertBackoff;
            }
        }
        await WriteAsync(batch, expectsNew: false, cancellation);
    }

    /// <summary>
    /// New rows, as a snapshot's, need no search for their documents if a duplicate _id undoes just this batch. Shards
    /// do not keep an _id unique between them.
    /// </summary>
    private bool MayInsertAtOnce(SinkBatch batch) =>
        mongo.HasTransactions && !batch.IsPartial && !session.IsInTransaction
        && _settings is { IsKeyed: true, Events: MongoEvents.None }
        && mongo.Client.Cluster.Description.Servers.Any(server => server.Type == ServerType.ReplicaSetPrimary)
        && batch.Records.All(record => record is { Operation: "c" or "r", HasUnchangedFields: false, Key.IsNull: false }
            && _settings.TextIdOf(record) is null);

    private async Task WriteAsync(SinkBatch batch, bool expectsNew, CancellationToken cancellation)
    {
        var records = batch.Records.Where(record => !_settings.Skips(record));
        if (_settings.IsKeyed && batch.Records is [{ Kind: ChangeKind.Truncate } truncate])
        {
            // A pipeline of an earlier release passes the unread rest of its topics through this task.
            if (_settings.Events != MongoEvents.None && new PipelineSettings(context.Config.Given).Capture is not null)
                _findings.DropSkipped(_settings.CollectionOf(truncate.Topic));
            else
                await TruncateAsync(truncate, batch.Ranges, cancellation);
            records = [];
        }
        var isPart = batch.IsPartial || session.IsInTransaction;
        await CommitAsync(batch.Ranges, staysOpen: () => batch.IsPartial, async () =>
        {
            var names = new Dictionary<string, string>();
            string NameOf(SinkRecord record) => names.TryGetValue(record.Topic, out var known) ? known
                : names[record.Topic] = _settings.CollectionOf(record.Topic);
            foreach (var topic in records.GroupBy(NameOf))
            {
                var name = topic.Key;
                var writing = await SessionOfAsync(name, cancellation);
                var writer = new CollectionWriter(mongo, name, writing, context, _findings);
                if (topic.Any(_settings.LeavesOutId))
                    _findings.IdLeftOut(name);
                foreach (var run in isPart ? WithoutRepeatedKeys(topic) : [topic])
                    await (await _series.OpenAsync(name, cancellation) ? _series.InsertAsync(name, run, cancellation)
                        : expectsNew && writing.IsInTransaction ? _newDocuments.InsertAsync(name, run, cancellation)
                        : writer.WriteAsync(run, cancellation));
            }
        }, cancellation);
    }

    public async Task SetOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        foreach (var (partition, next) in offsets)
        {
            var id = new BsonDocument("_id", IdOf(partition));
            await _offsets.DeleteOneAsync(id, cancellation);
            if (next is not null && mongo.HasTransactions)
                await _offsets.InsertOneAsync(id.Add("next", next.Value), cancellationToken: cancellation);
        }
    }

    public ValueTask DisposeAsync() => new(Task.Run(() =>
    {
        _plainSession?.Dispose();
        session.Dispose();
        mongo.Dispose();
    }));

    private static BsonDocument Set(string field, BsonValue value) => new("$set", new BsonDocument(field, value));

    /// <summary>Writing only a key's last change can violate a unique index that the changes in their order do not.
    /// </summary>
    internal static IEnumerable<IEnumerable<SinkRecord>> WithoutRepeatedKeys(IEnumerable<SinkRecord> records)
    {
        var (run, keys) = (new List<SinkRecord>(), new HashSet<Value>());
        foreach (var record in records)
        {
            if (!record.IsTombstone && !record.Key.IsNull && !keys.Add(record.Key))
            {
                yield return run;
                (run, keys) = ([], [record.Key]);
            }
            run.Add(record);
        }
        yield return run;
    }

    private BsonValue IdOf(TopicPartition partition) => new BsonDocument
    {
        ["connector"] = context.Name,
        ["topic"] = partition.Topic,
        ["partition"] = partition.Partition,
    };

    /// <param name="staysOpen">Asked after the write: whether the next call continues the transaction.</param>
    private async Task CommitAsync(
        IEnumerable<SinkRange> ranges, Func<bool> staysOpen, Func<Task> write, CancellationToken cancellation)
    {
        var hasEarlierParts = session.IsInTransaction;
        if (mongo.HasTransactions && !hasEarlierParts)
            session.StartTransaction();
        try
        {
            foreach (var range in mongo.HasTransactions ? ranges : [])
            {
                var owned = new BsonDocument { ["_id"] = IdOf(range.Partition), ["owner"] = Owner };
                if ((await _offsets.UpdateOneAsync(session, owned, Set("next", range.To), null, cancellation))
                    .MatchedCount == 0)
                    throw new SinkUnavailableException($"another task has taken over {range.Partition}");
            }
            await write();
            if (mongo.HasTransactions && !staysOpen())
                await session.CommitTransactionAsync(cancellation);
        }
        catch (Exception e) when (RefusalOf(e) is not null || e is SinkRecordException or FormatException
            or OverflowException)
        {
            if (session.IsInTransaction)
                await session.AbortTransactionAsync(cancellation);
            if (hasEarlierParts)
                throw new ConnectorException("MongoDB cannot take a part of a source transaction, at "
                    + $"{string.Join(", ", ranges.Select(range => $"offset {range.From} of {range.Partition}"))}: "
                    + (RefusalOf(e) ?? e.Message), "remove the cause and restart the connector", e);

            // The runtime halves the batch, which also restores the order that a unique index may need.
            if (RefusalOf(e) is { } reason)
                throw new SinkRecordException(reason, cause: e);
            throw;
        }
    }

    internal static string? RefusalOf(Exception error) => error switch
    {
        MongoBulkWriteException { WriteErrors: [var first, ..] } when OfDocument.Contains(first.Code) =>
            first.Message.Split(" dup key:")[0],
        MongoCommandException command when TooLarge.Contains(command.Code) => command.ErrorMessage,
        BsonSerializationException => error.Message,
        _ => null,
    };

    /// <summary>Returns the session that writes a collection. A capped one takes no transactions.</summary>
    private async ValueTask<IClientSessionHandle> SessionOfAsync(string name, CancellationToken cancellation)
    {
        if (!_isCapped.TryGetValue(name, out var isCapped))
        {
            if (_isCapped.Count >= MaxCollections)
                _isCapped.Clear();
            _isCapped[name] = isCapped = mongo.HasTransactions && await mongo.IsCappedAsync(name, cancellation);
        }
        if (!isCapped)
            return session;
        if (context.Config[SinkProperties.Transactions].Length > 0)
            throw new ConnectorException($"collection {name} is capped, so it cannot take whole transactions",
                $"write to an ordinary collection, or remove {SinkProperties.Transactions}");
        _findings.Capped(name);
        return _plainSession ??= await mongo.Client.StartSessionAsync(null, CancellationToken.None);
    }

    /// <summary>
    /// Deletes in several transactions, because one has limits of size and time. Each is fenced. The last continues
    /// with the batch, and an open transaction takes them all.
    /// </summary>
    private async Task TruncateAsync(SinkRecord record, IReadOnlyList<SinkRange> ranges, CancellationToken cancellation)
    {
        var name = _settings.CollectionOf(record.Topic);
        if (!_settings.OwnsCollection(record.Topic))
            throw new SinkRecordException($"a truncate would empty {name}, which topics share", null, record);
        var collection = mongo.Collection(name);
        var writing = await SessionOfAsync(name, cancellation);
        var wasOpen = session.IsInTransaction;
        var unchanged = ranges.Select(range => range with { To = range.From }).ToList();
        for (var isDone = false; !isDone;)
        {
            await CommitAsync(unchanged, () => wasOpen || isDone, async () =>
            {
                var some = await collection.Find(writing, new BsonDocument()).Project(new BsonDocument("_id", 1))
                    .Limit(DeletesPerTransaction).ToListAsync(cancellation);
                isDone = some.Count < DeletesPerTransaction;
                await collection.DeleteManyAsync(
                    writing, MongoConnection.Among(some.Select(document => document["_id"])), null, cancellation);
            }, cancellation);
        }
    }
}
