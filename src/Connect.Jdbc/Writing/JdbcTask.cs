using Millrace.Client;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Protocol;
using Millrace.Schemas.Data;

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

    public JdbcTask(Database database, IReadOnlyList<TopicPartition> partitions, Action<Notice> log)
    {
        (_database, _partitions) = (database, partitions);
        _tables = new Tables(database, log);
        _planner = new BatchPlanner(database, _tables, log);
        _widening = database.Settings.AddsColumns ? new Widening(database, _tables, log) : null;
        _offsets = database.Settings.OffsetsTable.Length > 0
            ? new OffsetTable(database, _tables, database.Settings.Connector) : null;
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
        for (var attempt = 1; ; attempt++)
        {
            List<Step> steps = [];
            try
            {
                steps = await _planner.PlanAsync(batch.Records, cancellation);
                if (batch.IsPartial && !_database.IsInTransaction)
                    await _database.BeginAsync(cancellation);
                await _database.CommitAsync(steps, _offsets?.Advance(batch.Ranges), cancellation);
                if (!batch.IsPartial && _database.IsInTransaction)
                    await _database.EndAsync(cancellation);
                _planner.CommitBatch();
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

    public Task SetOffsetsAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation) =>
        _offsets?.SetAsync(offsets, cancellation) ?? Task.CompletedTask;

    public ValueTask DisposeAsync() => _database.DisposeAsync();
}
