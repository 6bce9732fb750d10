using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Makes one collection equal to a table of a view. Owned by one task at a time.
/// 1. Only documents that differ are written, so an interrupted copy keeps its work.
/// 2. The writes wait in memory for the switch. Too many for one transaction are made at once, in several.
/// 3. A wrong document is deleted before a right one needs its unique values. If that takes the rest of the pass, a
///    second pass inserts the documents that had to wait. That would lose kept fields, so those prevent it.
/// </summary>
internal sealed class CollectionRepair(CopySetup setup, ViewTable source)
{
    private const int DocumentsAtOnce = 1000;

    /// <summary>What a write counts besides its bytes, so that the number of staged writes is limited too.</summary>
    private const int WriteOverhead = 512;

    private readonly MongoConnection _mongo = setup.Mongo;
    private readonly PipelineDocuments _documents = new(setup.Sink, setup.Mongo.Settings, setup.Context);
    private readonly Retention _retention = setup.Retained[source.Names];
    private readonly List<BsonValue> _deletes = [];
    private readonly Dictionary<Value, byte[]> _inserts = [];
    private bool _isInPlace = setup.Order.Incomplete.Contains(source.Names.FullName);
    private bool _isSecondPass;
    private bool _hasPostponed;
    private long _stagedBytes;

    public JournalTable Table => source.Names;

    public string Collection => _documents.CollectionOf(Table);

    /// <summary>How many documents were replaced or removed.</summary>
    public long Repaired { get; private set; }

    /// <summary>How many documents stay although the view lacks them.</summary>
    public long Kept { get; private set; }

    /// <summary>How many documents were removed because the view lacks them.</summary>
    public long Deleted { get; private set; }

    public async Task StageAsync(CancellationToken cancellation)
    {
        var session = await _mongo.Client.StartSessionAsync(null, cancellation);
        try
        {
            await setup.Store.ClaimTableAsync(session, Table.FullName, cancellation);
            await CompareAsync(session, cancellation);
            _isSecondPass = true;
            if (_hasPostponed)
                await CompareAsync(session, cancellation);
        }
        finally
        {
            await Closing.WithoutWaitAsync(session.Dispose);
        }
    }

    /// <summary>Makes the staged writes in the session's transaction.</summary>
    public async Task SwitchAsync(IClientSessionHandle session, CancellationToken cancellation)
    {
        var collection = _mongo.Collection(Collection);
        try
        {
            foreach (var ids in _deletes.Chunk(DocumentsAtOnce))
                await collection.DeleteManyAsync(session, MongoConnection.Among(ids), null, cancellation);
            if (_inserts.Count > 0)
                await collection.InsertManyAsync(
                    session, _inserts.Values.Select(bytes => new RawBsonDocument(bytes)), null, cancellation);
        }
        catch (Exception error) when (PipelineDocuments.IsRefusal(error))
        {
            throw _documents.Refusal(Table, error, []);
        }
        Repaired += _deletes.Count;
        _deletes.Clear();
        _inserts.Clear();
        Report(0);
    }

    private void Report(long rows) => setup.Order.Progress.Advance(Table.FullName, _isSecondPass ? 0 : rows);

    private async Task CompareAsync(IClientSessionHandle session, CancellationToken cancellation)
    {
        var isEmpty = !await _mongo.Collection(Collection).Find(new BsonDocument()).AnyAsync(cancellation);
        using var copied = isEmpty ? null : new CopiedKeys();
        await foreach (var rows in setup.Order.View.ReadAsync(source, null, cancellation))
        {
            var documents = _documents.RecordsOf(Table, rows).Select(record => _documents.Encode(Table, record))
                .OfType<byte[]>().Select(StoredDocument.Of);
            foreach (var some in documents.Chunk(DocumentsAtOnce))
                await CompareAsync(some, copied, cancellation);
            await WriteIfDueAsync(session, cancellation);
            Report(rows.Count);
        }
        if (copied is null || source.IsPartial)
            return;
        var extra = ReadAsync([], onlyIds: true, cancellation).Where(it => copied.IsExtra(it.Key.AsBytes.Span));
        if (_retention.KeepsRows)
        {
            Kept = await extra.LongCountAsync(cancellation);
            return;
        }
        await foreach (var stored in extra)
        {
            _deletes.Add(stored.Id);
            Deleted++;
            if (_deletes.Count % DocumentsAtOnce == 0)
                await WriteIfDueAsync(session, cancellation);
        }
        await WriteIfDueAsync(session, cancellation);
    }

    /// <param name="copied">Null if the collection was empty, so that nothing needs to be looked up.</param>
    private async Task CompareAsync(StoredDocument[] documents, CopiedKeys? copied, CancellationToken cancellation)
    {
        var stored = new Dictionary<Value, byte[]>();
        if (copied is not null)
        {
            var filter = MongoConnection.Among(documents.Select(document => document.Id));
            await foreach (var (key, bytes) in ReadAsync(filter, onlyIds: false, cancellation))
                stored[key] = bytes;
        }
        foreach (var document in documents)
        {
            copied?.Add(document.Key.AsBytes.Span);
            var exists = stored.TryGetValue(document.Key, out var old);
            var wanted = old is null || _retention.Columns is [] ? document.Bytes : WithKeptFields(document.Bytes, old);
            if (old.AsSpan().SequenceEqual(wanted))
                continue;
            if (exists)
                _deletes.Add(document.Id);
            _inserts[document.Key] = wanted;
        }
    }

    private byte[] WithKeptFields(byte[] copied, byte[] old)
    {
        var document = BsonSerializer.Deserialize<BsonDocument>(copied);
        var kept = BsonSerializer.Deserialize<BsonDocument>(old).Where(it => _retention.Columns.Contains(it.Name));
        return document.Merge(new BsonDocument(kept)).ToBson();
    }

    private async IAsyncEnumerable<StoredDocument> ReadAsync(
        BsonDocument filter, bool onlyIds, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var options = new FindOptions<BsonDocument, RawBsonDocument>
        {
            Projection = onlyIds ? new BsonDocument("_id", 1) : new BsonDocument(),
            BatchSize = 10 * DocumentsAtOnce,
        };
        using var cursor = await _mongo.Collection(Collection).FindAsync(filter, options, cancellation);
        while (await cursor.MoveNextAsync(cancellation))
        {
            Report(0);
            foreach (var document in cursor.Current)
            {
                using (document)
                    yield return StoredDocument.Of(document.ToBson());
            }
        }
    }

    private async Task WriteIfDueAsync(IClientSessionHandle session, CancellationToken cancellation)
    {
        if (_deletes.Count + _inserts.Count == 0 || (!_isInPlace && TryKeep()))
            return;
        try
        {
            await CommitAsync(session, cancellation);
        }
        catch (TableRefusedException refused) when (!_isSecondPass && _retention.Columns is []
            && refused.InnerException is { } cause && PipelineDocuments.IsDuplicate(cause))
        {
            if (session.IsInTransaction)
                await session.AbortTransactionAsync(cancellation);
            _hasPostponed = true;
            _inserts.Clear();
            await CommitAsync(session, cancellation);
        }
    }

    /// <summary>Returns whether the writes so far can wait for the switch.</summary>
    private bool TryKeep()
    {
        var bytes = _inserts.Values.Sum(document => (long)document.Length)
            + (long)WriteOverhead * (_deletes.Count + _inserts.Count);
        _isInPlace = !setup.Stage(bytes - _stagedBytes);
        _stagedBytes = bytes;
        if (!_isInPlace)
            return true;
        setup.Stage(-bytes);
        setup.Context.Log($"collection {Collection.As("collection")} differs too much for one transaction, so its "
            + $"readers see old and new documents until the copy ends");
        return false;
    }

    private async Task CommitAsync(IClientSessionHandle session, CancellationToken cancellation)
    {
        _mongo.Begin(session);
        await setup.Store.FenceAsync(session, Table.FullName, cancellation);
        await SwitchAsync(session, cancellation);
        await MongoConnection.CommitAsync(session, cancellation);
    }
}
