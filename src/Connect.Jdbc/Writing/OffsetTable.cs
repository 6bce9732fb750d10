using System.Globalization;
using Millrace.Client;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// The table in the target that has, for each connector and partition, the next offset and the session that owns it.
/// A batch's transaction begins by advancing the offsets on condition of both, so:
/// - a row is written exactly when its offset is, and
/// - a task whose successor has claimed the partition writes nothing.
/// A topic's origin is the session of its partition -1, so a table that an earlier release created needs no new column.
/// </summary>
/// <param name="connector">The owner of the rows: a connector, or a table whose keys are offsets.</param>
internal sealed class OffsetTable(Database database, Tables tables, string connector) : IOriginStore
{
    private const int OriginPartition = -1;

    /// <summary>Keeps statements short for a task with thousands of partitions.</summary>
    private const int PartitionsAtOnce = 200;
    private static readonly TimeSpan ClaimTimeout = TimeSpan.FromSeconds(30);

    private SqlDialect Dialect => database.Dialect;

    private string Name => Dialect.Quote(tables.OffsetsName);

    private string Owner => Dialect.Literal(database.Owner);

    private string Connector => Dialect.Literal(connector);

    public string CreateStatement()
    {
        static (string, RecordField) Column(string name, Schema schema, bool isKey = false) =>
            (name, new RecordField(name, schema, _ => default) { IsKey = isKey });
        return Dialect.CreateTable(tables.OffsetsName,
        [
            Column("connector", Schema.String, isKey: true), Column("topic", Schema.String, isKey: true),
            Column("topic_partition", Schema.Int32, isKey: true), Column("next_offset", Schema.Int64.AsOptional()),
            Column("task_session", Schema.String),
        ], tables.Text);
    }

    /// <summary>Takes the partitions from their earlier owners, and returns the offsets that are stored.</summary>
    public async Task<Dictionary<TopicPartition, long>> ClaimAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        await EnsureTableAsync(cancellation);
        var offsets = new Dictionary<TopicPartition, long>();
        foreach (var some in partitions.Chunk(PartitionsAtOnce))
        {
            var before = await ReadAsync(some, cancellation);
            if (before.Count > 0)
                await database.EvictAsync([.. before.Values.Select(row => row.Owner).Distinct()], cancellation);
            if (some.Where(partition => !before.ContainsKey(partition)).ToList() is [_, ..] added)
                await InsertAsync(added, cancellation);

            await TakeAsync(some, cancellation);
            var after = await ReadAsync(some, cancellation);
            if (after.Values.Count(row => row.Owner == database.Owner) != some.Length)
                throw new SinkUnavailableException("another task has claimed the partitions at the same time");
            foreach (var (partition, row) in after.Where(row => row.Value.Next is not null))
                offsets[partition] = row.Next!.Value;
        }
        return offsets;
    }

    public OffsetUpdate? Advance(IReadOnlyList<SinkRange> ranges) => ranges.Count == 0 ? null : new OffsetUpdate(Name,
        $"next_offset = CASE {string.Join(' ', ranges.Select(r => $"WHEN {Is(r.Partition)} THEN {r.To}"))} END",
        $"connector = {Connector} AND task_session = {Owner} AND (" + string.Join(" OR ", ranges.Select(
            range => $"{Is(range.Partition)} AND COALESCE(next_offset, {range.From}) = {range.From}")) + ")",
        ranges.Count);

    public async Task SetAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        await ClaimAsync(offsets.Keys, cancellation);
        foreach (var some in offsets.GroupBy(entry => entry.Value, entry => entry.Key)
            .SelectMany(same => same.Chunk(PartitionsAtOnce).Select(chunk => (Next: same.Key, Partitions: chunk))))
            await database.QueryAsync($"UPDATE {Name} SET next_offset = {(some.Next is { } next ? $"{next}" : "NULL")} "
                + $"WHERE {Among(some.Partitions)}", cancellation);
    }

    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation)
    {
        await EnsureTableAsync(cancellation);
        var origins = new Dictionary<string, string>();
        foreach (var some in topics.Select(topic => new TopicPartition(topic, OriginPartition)).Chunk(PartitionsAtOnce))
        {
            foreach (var (id, row) in await ReadAsync(some, cancellation))
                origins[id.Topic] = row.Owner;
        }
        return origins;
    }

    public async Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation)
    {
        List<TopicPartition> row = [new(topic, OriginPartition)];
        await InsertAsync(row, cancellation);
        await database.QueryAsync(
            $"UPDATE {Name} SET task_session = {Dialect.Literal(origin)} WHERE {Among(row)}", cancellation);
    }

    private async Task EnsureTableAsync(CancellationToken cancellation)
    {
        if (await database.DescribeAsync(tables.OffsetsName, cancellation) is null)
            await tables.ChangeAsync(tables.OffsetsName, CreateStatement(), _ => true, cancellation);
    }

    /// <summary>
    /// Waits for a commit that is under way, so the offsets that are read next are final. A lock that stays belongs to
    /// a task that came after the eviction, and the next attempt evicts that one.
    /// </summary>
    private async Task TakeAsync(TopicPartition[] partitions, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(ClaimTimeout);
        try
        {
            await database.QueryAsync(
                $"UPDATE {Name} SET task_session = {Owner} WHERE {Among(partitions)}", timeout.Token);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new SinkUnavailableException($"another session keeps the offsets in {tables.OffsetsName} locked", e);
        }
    }

    private async Task InsertAsync(List<TopicPartition> partitions, CancellationToken cancellation)
    {
        try
        {
            await database.QueryAsync($"INSERT INTO {Name} (connector, topic, topic_partition, task_session) "
                + $"SELECT {Connector}, n.topic, n.topic_partition, {Owner} FROM (" + string.Join(" UNION ALL ",
                    partitions.Select(
                        p => $"SELECT {Dialect.Literal(p.Topic)} AS topic, {p.Partition} AS topic_partition"))
                + $") n WHERE NOT EXISTS (SELECT 1 FROM {Name} WHERE {Among(partitions)})", cancellation);
        }
        catch (ConnectorException)
        {
            // A duplicate key means that another task was faster, which the claim then notices.
            if ((await ReadAsync(partitions, cancellation)).Count == 0)
                throw;
        }
    }

    private async Task<Dictionary<TopicPartition, (long? Next, string Owner)>> ReadAsync(
        IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var rows = await database.QueryAsync(
            $"SELECT topic, topic_partition, next_offset, task_session FROM {Name} WHERE {Among(partitions)}",
                cancellation);
        return rows.ToDictionary(row => new TopicPartition(row[0]!, int.Parse(row[1]!, CultureInfo.InvariantCulture)),
            row => (row[2] is { } next ? long.Parse(next, CultureInfo.InvariantCulture) : (long?)null, row[3]!));
    }

    private string Among(IEnumerable<TopicPartition> partitions) =>
        $"connector = {Connector} AND ({string.Join(" OR ", partitions.Select(Is))})";

    private string Is(TopicPartition partition) =>
        $"topic = {Dialect.Literal(partition.Topic)} AND topic_partition = {partition.Partition}";
}
