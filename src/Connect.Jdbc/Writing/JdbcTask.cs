using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>Writes each batch with its offsets in one transaction of an open session, which it owns.</summary>
internal sealed class JdbcTask : ISinkTask
{
    /// <summary>Each further attempt follows a change of a column.</summary>
    private const int MaxAttempts = 100;
    private readonly Database _database;
    private readonly IReadOnlyList<TopicPartition> _partitions;
    private readonly Tables _tables;
    private readonly BatchPlanner _planner;
    private readonly Widening? _widening;
    private readonly OffsetTable? _offsets;
    private readonly Migrator? _migrator;
    private readonly ForeignKeyActions? _actions;
    private readonly KeyMoves? _moves;

    /// <summary>The tables that the open transaction has written.</summary>
    private readonly HashSet<TableName> _written = [];

    /// <summary>The offsets of migrations, which are stored with the next batch. Storing them at once would open a
    /// transaction that the next migration has to roll back in MySQL.</summary>
    private List<SinkRange> _unstored = [];

    public JdbcTask(
        Database database, IReadOnlyList<TopicPartition> partitions, Action<Notice> log, Action<Finding>? found = null)
    {
        (_database, _partitions) = (database, partitions);
        _tables = new Tables(database, log);
        _planner = new BatchPlanner(database, _tables, log);
        _widening = database.Settings.AddsColumns ? new Widening(database, _tables, log) : null;
        _offsets = database.Settings.OffsetsTable.Length > 0
            ? new OffsetTable(database, _tables, database.Settings.Connector) : null;
        _actions = database.Settings.FollowsTransactions ? new ForeignKeyActions(database, _tables) : null;
        _moves = KeyMoves.Supports(database.Settings.Url.Product) ? new KeyMoves(database, _tables, partitions) : null;
        _migrator = !database.Settings.FollowsMigrations ? null : new Migrator(
            database, new OffsetTable(database, _tables, $"/migrations {database.Settings.Connector}"), log, found);
    }

    public IOriginStore? Origins => _offsets;

    public IOriginStore? OriginsOfRows(string table) =>
        _offsets is null ? null : new OffsetTable(_database, _tables, $"/table {table}");

    public async Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation) =>
        _offsets is null ? [] : await _offsets.ClaimAsync(_partitions, cancellation);

    public SinkTargetName TargetOf(string topic, Struct? source)
    {
        var table = $"{_tables.NameOf(topic, source)}";
        var given = $"{_database.Settings.Names.Given(topic, source)}";
        return new(_database.IgnoresCaseOfTables ? table.ToLowerInvariant() : table, given)
        {
            Address = $"{_database.Settings.Url}/{_database.Settings.Url.Database}",
            AppliesTruncates = _database.Settings.Truncates,
        };
    }

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        if (_migrator is not null && batch.Records is [{ IsMigration: true } record])
        {
            await MigrateAsync(_migrator, record, cancellation);
            if (batch.IsPartial)
            {
                _unstored = WithUnstored(batch.Ranges);
                return;
            }
        }
        var offsets = _offsets?.Advance(_unstored.Count == 0 ? batch.Ranges : WithUnstored(batch.Ranges));
        var parts = _actions is null ? null : await _actions.SplitAsync(batch.Records, cancellation);
        if (_moves is not null && batch.Records.Any(UnchangedValues.BeginsKeyChange))
            parts = await _moves.SplitAsync(parts ?? [new() { Records = [.. batch.Records] }], cancellation);
        if (parts?.Exists(part => part.HasAction) == true)
            await WriteAsync(parts, offsets, cancellation);
        else
            await WriteAsync(parts?[0].Records ?? batch.Records, offsets, batch.IsPartial, cancellation);
        _actions?.CommitBatch();
        _unstored.Clear();
        if (batch.IsPartial)
            return;
        if (_database.IsInTransaction)
            await _database.EndAsync(cancellation);
        _written.Clear();
    }

    public Task SetOffsetsAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation) =>
        _offsets?.SetAsync(offsets, cancellation) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => _database.DisposeAsync();

    private async Task WriteAsync(List<BatchPart> parts, OffsetUpdate? offsets, CancellationToken cancellation)
    {
        if (!_database.IsInTransaction)
            await _database.BeginAsync(cancellation);
        await _database.AtomicallyAsync(async () =>
        {
            await _database.CommitAsync([], offsets, cancellation);
            foreach (var part in parts)
            {
                if (_actions is not null)
                    await _actions.ApplyAsync(part, cancellation);
                var isMoved = part.OldKey is { } delete && await _moves!.TryMoveAsync(delete, cancellation);
                await WriteAsync(isMoved ? part.Records[1..] : part.Records, null, isPartial: true, cancellation);
            }
        }, cancellation);
    }

    private async Task WriteAsync(
        IReadOnlyList<SinkRecord> records, OffsetUpdate? offsets, bool isPartial, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            List<Step> steps = [];
            try
            {
                steps = await _planner.PlanAsync(records, cancellation);
                if (isPartial && !_database.IsInTransaction)
                    await _database.BeginAsync(cancellation);
                await _database.CommitAsync(steps, offsets, cancellation);
                _planner.CommitBatch();
                if (isPartial)
                    _written.UnionWith(_planner.Used.Select(table => table.Name));
                return;
            }
            catch (SinkRecordException refusal) when (attempt < MaxAttempts)
            {
                var hasChanged = await _tables.RefreshAsync(_planner.Used, cancellation)
                    || (_widening is not null && await _widening.TryAsync(refusal, steps, cancellation));
                if (!hasChanged)
                    throw;
            }
        }
    }

    private async Task MigrateAsync(Migrator migrator, SinkRecord record, CancellationToken cancellation)
    {
        var migration = Migration.Parse(record.Raw.Header(Migration.Header));
        var name = _tables.NameOf(record.Topic, record.Source);

        // These rows could not be written again after the DDL, which would commit them anyway.
        if (!_database.HasTransactionalDdl && migration.OutdatesEvents && _written.Contains(name))
        {
            await _database.CommitAsync([], _offsets?.Advance(_unstored), cancellation);
            await _database.EndAsync(cancellation);
            _unstored.Clear();
            _written.Clear();
        }
        await migrator.ApplyAsync(record, migration, name, cancellation);
        _tables.Forget();
        _actions?.Forget();
        _moves?.Forget();
    }

    private List<SinkRange> WithUnstored(IReadOnlyList<SinkRange> ranges) =>
    [
        .. _unstored.Concat(ranges).GroupBy(range => range.Partition)
            .Select(same => new SinkRange(same.Key, same.First().From, same.Last().To)),
    ];
}
