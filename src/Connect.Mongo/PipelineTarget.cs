using System.Diagnostics;
using Millrace.Connect.Journal;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// A database as a pipeline's target. Documents and checkpoint change in one transaction. A server without
/// transactions gets the same writes, with the checkpoint last.
/// </summary>
internal sealed class PipelineTarget(
    ISink sink, MongoConnection mongo, IClientSessionHandle session, TargetContext context) : ITarget
{
    private const int DeletesPerTransaction = 5000;

    /// <summary>The default of transactionLifetimeLimitSeconds.</summary>
    private static readonly TimeSpan TransactionLifetime = TimeSpan.FromSeconds(60);

    private readonly PipelineStore _store = new(mongo);
    private readonly PipelineDocuments _documents = new(sink, mongo.Settings, context);
    private readonly TableOwners _owners = new(context);
    private readonly SinkContext _sinkContext = SinkWriter.ContextOf(context);

    /// <summary>Whether each collection that was written has a unique index.</summary>
    private readonly Dictionary<string, bool> _isUnique = [];

    /// <summary>The collections that the source has dropped in the open transaction.</summary>
    private readonly HashSet<JournalTable> _dropped = [];

    /// <summary>The tables whose fields the open transaction has renamed.</summary>
    private readonly HashSet<JournalTable> _withRenamedFields = [];

    /// <summary>How long the finished writes of the open transaction have taken.</summary>
    private TimeSpan _writeTime;

    public JournalPosition? Durable { get; private set; }

    public TargetAbilities Abilities { get; } = new() { OverwritesKeptTables = true, CarriesRenames = true };

    private MigrationRules Rules => field ??= new(context, _owners, MongoTargetScheme.Declared, CountAsync);

    private CollectionFill Fill => field ??= new(mongo, _store, session);

    private CollectionRenames Renames => field ??= new(mongo, _store, session, context, Rules.Drops);

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        await _owners.ReadAsync(cancellation);
        await Rules.Known.ReadAsync(cancellation);
        await _store.ClaimAsync(session, cancellation);
        var checkpoint = await _store.ReadAsync(cancellation);
        Durable = checkpoint?.Position;
        if (checkpoint is not null)
            await Renames.UndoAsync(checkpoint.Position, cancellation);
        return checkpoint;
    }

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        var rows = new List<ChangeEntry>(changes.Count);
        foreach (var change in changes)
        {
            if (change.Migration is not null)
                await MigrateAsync(change, rows, changes, cancellation);
            else if (change.Table is { } table && TakesRowsOf(table))
                rows.Add(change);
        }
        foreach (var ofTable in rows.GroupBy(change => change.Table))
        {
            if (ofTable.Key is not { } table)
                continue;
            var began = Stopwatch.GetTimestamp();
            try
            {
                if (_documents.RecordsOf(table, ofTable).ToList() is [_, ..] records)
                    await WriteAsync(table, records, cancellation);
            }
            catch (MongoCommandException expired)
                when (_writeTime + Stopwatch.GetElapsedTime(began) > TransactionLifetime / 2)
            {
                throw TableRecords.Refusal(
                    table, "", $"its transaction is too long for MongoDB: {expired.ErrorMessage}", expired);
            }
            _writeTime += Stopwatch.GetElapsedTime(began);
        }
    }

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        await WriteAsync(changes, cancellation);
        await _store.WriteAsync(session, position, state, cancellation);
        await MongoConnection.CommitAsync(session, cancellation);
        Durable = position;
        _writeTime = TimeSpan.Zero;
        _withRenamedFields.Clear();
        Renames.Committed();
        await DropEmptiedAsync(cancellation);
        await DropRetiredAsync(Rules.TakeRetired(), cancellation);
    }

    public CopyReason? CopyReasonAfter(Migration migration) => Rules.CopyReasonAfter(migration);

    /// <summary>An earlier change would write its whole document in the former shape.</summary>
    public Precedence PrecedenceOf(Migration migration) => Precedence.OverOtherTables;

    /// <summary>A write creates a dropped collection again, so only its UUID shows the loss.</summary>
    public async Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        await DropRetiredAsync(await _owners.FollowAsync(tables, Owned, cancellation), cancellation);
        var uuids = await CollectionCopier.UuidsAsync(mongo.Database, cancellation);
        var lost = new List<string>();
        foreach (var table in tables)
        {
            var uuid = uuids.GetValueOrDefault(_documents.CollectionOf(table));
            var known = _store.Uuids.GetValueOrDefault(table.FullName);
            if (known is null && uuid is not null)
                await _store.WriteUuidAsync(session, table.FullName, uuid, cancellation);
            else if (known != uuid)
                lost.Add(table.FullName);
        }
        return lost;
    }

    public async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (!context.Deletions.PredatesDrops)
            await Rules.RequireKeysAsync(order, cancellation);
        if (mongo.Settings.Events == MongoEvents.None)
            await Rules.TakeAsync(order, cancellation);
        var uuids = await CollectionCopier.UuidsAsync(mongo.Database, cancellation);
        var retained = new Dictionary<JournalTable, Retention>();
        using var usersRows = new UsersRows(sink, context, CountAsync);
        foreach (var described in order.Tables)
        {
            var table = described.Table.Names;
            var name = _documents.CollectionOf(table);
            var isNew = Rules.IsForeign(Owned(table), order);
            if (isNew && await HasDocumentsAsync(name, cancellation))
                throw TableRecords.NotEmpty(table, $"collection {name}");
            await RefuseCappedAsync(table, name, cancellation);
            retained[table] = await Rules.Drops.RetentionAsync(Owned(table), null, order, cancellation);
            if (await _store.FindOtherAsync(uuids.GetValueOrDefault(name), cancellation) is { } other)
            {
                retained[table] = retained[table] with { KeepsRows = true };
                context.Found(SharedPlaces.FindingOf(
                    new OtherWriter(other, IsPipeline: true), $"collection {name}", table.FullName, order));
            }
            else
            {
                context.Withdraw(it => it.Name == SharedPlaces.FindingName && it.Table == table.FullName);
            }
            if (!retained[table].KeepsRows && order.Of(table.FullName).MayHaveUsersRows
                && await usersRows.AreKeptAsync(described, Owned(table), obstacles: [], order, cancellation))
                retained[table] = retained[table] with { KeepsRows = true };
            _owners.Claim(Owned(table), order);
            order.Progress.Advance(table.FullName, 0);
        }
        await _owners.StoreAsync(cancellation);
        Rules.Overwritten = [.. retained.Where(it => it.Value.KeepsRows).Select(it => it.Key.FullName)];
        return new PipelineCopy(new CopySetup(sink, mongo, _store, context, order, retained), session, Rules);
    }

    public async Task<string?> ActivityAsync(CancellationToken cancellation)
    {
        if (Fill.TakeProgress())
            return "the target fills a new field";
        var found = await mongo.AdminAsync(new BsonDocument
        {
            ["currentOp"] = 1,
            ["$ownOps"] = true,
            ["active"] = true,
            ["appName"] = mongo.Client.Settings.ApplicationName,
        }, cancellation);
        return found["inprog"].AsBsonArray
            .Select(operation => operation["command"].AsBsonDocument.Names.FirstOrDefault())
            .Where(command => command is not ("currentOp" or "hello" or "isMaster"))
            .Select(command => $"the target runs {(command == "q" ? "a write" : command)}").FirstOrDefault();
    }

    public ValueTask DisposeAsync() => new(Closing.WithoutWaitAsync(() =>
    {
        using (mongo)
            session.Dispose();
    }));

    /// <param name="unwritten">The earlier rows of the migration's transaction, which a fill would miss.</param>
    /// <param name="batch">All known changes of that transaction.</param>
    private async Task MigrateAsync(ChangeEntry change, List<ChangeEntry> unwritten, IReadOnlyList<ChangeEntry> batch,
        CancellationToken cancellation)
    {
        if (change is not { Migration: { } migration, Table: { } table })
            return;
        Renames.RequireNoConflict(migration);
        var renamesTable = Rules.RenamesInPlace(migration);
        var alters = await Rules.TakeAsync(migration, cancellation);
        if (renamesTable)
            await RenameAsync(table, migration, unwritten, batch, cancellation);
        if (!alters)
            return;

        // A further column may get a former name, and a replay after a crash would then rename its values too.
        if (_withRenamedFields.Contains(table))
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
        var fills = Rules.Fills(table, migration);
        var renames = migration.Changes.HasFlag(Alterations.RenameColumn);
        if (!fills && !renames)
            return;
        if (renames)
            _withRenamedFields.Add(table);
        try
        {
            var isFilled = !session.IsInTransaction && !unwritten.Exists(row => row.Table == table)
                && await FindOtherAsync(table, cancellation) is null
                && (!renames || await TryRenameFieldsAsync(table, migration, cancellation))
                && (!fills || (_documents.FillOf(table, migration, change) is { } fields
                    && await Fill.TryRunAsync(_documents.CollectionOf(table), fields, cancellation)));
            if (!isFilled)
                throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
        }
        catch (Exception e) when (e is MongoWriteException or MongoCommandException || PipelineDocuments.IsRefusal(e))
        {
            // A copy limits its transactions by size, and names the document that the server refuses.
            throw TableRefusedException.CopyFirst(table.FullName, CopyReasons.NotInPlace);
        }
    }

    private async Task RenameAsync(JournalTable table, Migration migration, List<ChangeEntry> unwritten,
        IReadOnlyList<ChangeEntry> batch, CancellationToken cancellation)
    {
        var former = (migration.Before ?? migration.Table).FullName;
        var hasEarlierChanges = session.IsInTransaction || unwritten.Exists(row => row.Table?.FullName == former)
            || _withRenamedFields.Any(it => it.FullName == former);
        var isRenamed = !hasEarlierChanges && Durable is { } checkpoint && PlanRename(former, table) is { } rename
            && !batch.Any(change => rename.ConflictsWith(change.Migration))
            && await Renames.TryRunAsync(rename, checkpoint, cancellation);
        if (!isRenamed || Rules.Drops.ReusesName(migration.Table))
            throw TableRefusedException.CopyFirst(former, isRenamed ? CopyReasons.ReusedName : CopyReasons.NotRenamed);
        _isUnique.Clear();
    }

    /// <summary>A restored target meets a rename again, when the notes already have the new name.</summary>
    private TableRename? PlanRename(string former, JournalTable table)
    {
        var renamed = Owned(table);
        var isFree = (_owners.OwnerOf(renamed.Place) ?? table.FullName) == table.FullName
            && !_store.Uuids.ContainsKey(table.FullName) && context.Kept.Of(table.FullName)?.IsWhole != true;
        return isFree && _documents.DeliversAll && _store.Uuids.TryGetValue(former, out var uuid)
            && _owners.Tables.FirstOrDefault(it => it.Names.FullName == former) is { } old && old == Owned(old.Names)
                ? new TableRename(old, renamed, $"{uuid}") : null;
    }

    private async Task<bool> TryRenameFieldsAsync(
        JournalTable table, Migration migration, CancellationToken cancellation) =>
        Rules.HasPlainRecords(migration) && _documents.RenamesOf(migration) is { } names
        && await Fill.TryRenameAsync(_documents.CollectionOf(table), names, cancellation);

    /// <summary>Readers rely on an outdated collection, so the whole transaction waits for its copy.</summary>
    private bool TakesRowsOf(JournalTable table)
    {
        var reason = Rules.WhyOutdated(table.FullName);
        if (reason is not null && _store.Uuids.ContainsKey(table.FullName))
            throw TableRefusedException.CopyFirst(table.FullName, reason);
        return reason is null;
    }

    private async Task WriteAsync(JournalTable table, List<SinkRecord> records, CancellationToken cancellation)
    {
        var name = _documents.CollectionOf(table);
        if (!_isUnique.TryGetValue(name, out var isUnique))
        {
            await RefuseCappedAsync(table, name, cancellation);
            _owners.Claim(Owned(table));
            await _owners.StoreAsync(cancellation);
            await CreateAsync(table, name, cancellation);
            _isUnique[name] = isUnique = await HasUniqueIndexAsync(name, cancellation);
        }
        try
        {
            var truncate = records.FindLastIndex(record => record.Kind == ChangeKind.Truncate);
            if (truncate >= 0 && await FollowsTruncateAsync(table, name, records[truncate], cancellation))
            {
                await TruncateAsync(mongo.Collection(name), mayCommit: truncate == 0, cancellation);
                records.RemoveRange(0, truncate);
            }
            records.RemoveAll(record => record.Kind == ChangeKind.Truncate);
            mongo.Begin(session);
            var writer = new CollectionWriter(mongo, name, session, _sinkContext, _documents.Findings);
            foreach (var run in isUnique ? MongoTask.WithoutRepeatedKeys(records) : [records])
                await writer.WriteAsync(run, cancellation);
        }
        catch (Exception error) when (PipelineDocuments.IsRefusal(error))
        {
            if (PipelineDocuments.IsDuplicate(error) && !isUnique && await HasUniqueIndexAsync(name, cancellation))
                throw new SinkUnavailableException($"collection {name} has a new unique index", error);
            throw _documents.Refusal(table, error, records);
        }
    }

    /// <summary>
    /// A transaction has limits of size and time, so a truncate that begins one deletes a large collection in several.
    /// </summary>
    private async Task TruncateAsync(
        IMongoCollection<BsonDocument> collection, bool mayCommit, CancellationToken cancellation)
    {
        var commitsParts = mayCommit && !session.IsInTransaction;
        while (true)
        {
            mongo.Begin(session);
            var some = await collection.Find(session, new BsonDocument()).Project(new BsonDocument("_id", 1))
                .Limit(DeletesPerTransaction).ToListAsync(cancellation);
            await _store.FenceAsync(session, null, cancellation);
            await collection.DeleteManyAsync(
                session, MongoConnection.Among(some.Select(document => document["_id"])), null, cancellation);
            if (some.Count < DeletesPerTransaction)
                return;
            if (commitsParts)
                await MongoConnection.CommitAsync(session, cancellation);
        }
    }

    /// <summary>A write would create a later collection without its collation, which cannot be added.</summary>
    private async Task CreateAsync(JournalTable table, string name, CancellationToken cancellation)
    {
        if (mongo.Settings.Events != MongoEvents.Debezium || _store.Uuids.ContainsKey(table.FullName)
            || await new TimeSeries(mongo).KindOfAsync(name, cancellation) is not null)
            return;
        using var source = await MongoServer.OpenAsync(context.Capture, cancellation);
        var creation = await new CollectionCopier(source, mongo).CreationAsync(table, name, [], cancellation);
        if (BsonDocument.Parse(creation) is not { ElementCount: > 1 } withOptions)
            return;
        await mongo.Database.RunCommandAsync<BsonDocument>(withOptions, null, cancellation);
        context.Altered(creation);
    }

    /// <summary>From MongoDB, a truncate stands for a collection that is dropped or renamed.</summary>
    private async Task<bool> FollowsTruncateAsync(
        JournalTable table, string name, SinkRecord truncate, CancellationToken cancellation)
    {
        // The user may answer a stop by renaming or dropping the target's collection.
        var verdict = context.Deletions.Decide(Removal.DroppedTable);
        var isMoot = verdict == Verdict.Ask && !await HasDocumentsAsync(name, cancellation);
        if (!isMoot && !await context.Kept.FollowsTruncateAsync(table, truncate.Raw, cancellation))
            return false;
        if (await FindOtherAsync(table, cancellation) is { } other)
            throw SharedPlaces.TruncateRefusal(other, $"collection {name}", table.FullName);
        if (mongo.Settings.Events != MongoEvents.None && verdict == Verdict.Delete)
            _dropped.Add(table);
        return true;
    }

    /// <summary>No transaction can drop a collection, so that follows the commit.</summary>
    private async Task DropEmptiedAsync(CancellationToken cancellation)
    {
        foreach (var table in _dropped)
        {
            var name = _documents.CollectionOf(table);
            if (!await HasDocumentsAsync(name, cancellation))
                await DropAsync(table, name, cancellation);
        }
        _dropped.Clear();
    }

    private async Task DropRetiredAsync(List<OwnedTable> tables, CancellationToken cancellation)
    {
        foreach (var table in tables)
        {
            if (table.Fate == TableFate.Renamed && await LeavesRenamedAsync(table, cancellation))
            {
                await _store.ForgetUuidAsync(session, table.Names.FullName, cancellation);
                continue;
            }
            await (await FindOtherAsync(table.Names, cancellation) is null
                ? DropAsync(table.Names, table.Place, cancellation)
                : _store.ForgetUuidAsync(session, table.Names.FullName, cancellation));
            await _owners.ReleaseAsync(table, cancellation);
        }
    }

    private async Task DropAsync(JournalTable table, string name, CancellationToken cancellation)
    {
        await _store.ForgetUuidAsync(session, table.FullName, cancellation);
        await mongo.Database.DropCollectionAsync(name, cancellation);
        _isUnique.Remove(name);
        context.Altered(new BsonDocument("drop", name).ToJson());
    }

    /// <summary>The pipeline gives the collection of a table no index.</summary>
    private async Task<bool> LeavesRenamedAsync(OwnedTable table, CancellationToken cancellation)
    {
        var indexes = await Catalog.IndexesAsync(mongo.Database, table.Place, cancellation);
        var part = indexes is [var index, ..] ? $"your index {index["name"]}" : null;
        return await Rules.Drops.LeavesRenamedAsync(table, part, cancellation);
    }

    private Task<string?> FindOtherAsync(JournalTable table, CancellationToken cancellation) =>
        _store.FindOtherAsync(_store.Uuids.GetValueOrDefault(table.FullName), cancellation);

    private async Task<long?> CountAsync(OwnedTable table, CancellationToken cancellation) =>
        await mongo.Collection(table.Place).CountDocumentsAsync(new BsonDocument(), null, cancellation);

    private OwnedTable Owned(JournalTable table) => new(table, _documents.CollectionOf(table), table.Topic);

    private Task<bool> HasDocumentsAsync(string name, CancellationToken cancellation) =>
        mongo.Collection(name).Find(new BsonDocument()).AnyAsync(cancellation);

    private async Task<bool> HasUniqueIndexAsync(string name, CancellationToken cancellation) =>
        (await Catalog.IndexesAsync(mongo.Database, name, cancellation))
            .Exists(index => index.Contains("unique"));

    private async Task RefuseCappedAsync(JournalTable table, string name, CancellationToken cancellation)
    {
        if (mongo.HasTransactions && await mongo.IsCappedAsync(name, cancellation))
            throw new TableRefusedException(table.FullName, $"collection {name} is capped, so it cannot take the "
                + $"transactions of table {table.FullName}. First drop it");
    }
}
