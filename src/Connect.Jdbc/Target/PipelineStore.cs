using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// One pipeline's rows of the table millrace_pipelines: named texts, and a fence for each session that may write.
/// 1. A transaction advances its fence's number, on condition of the session and the last number. So it fails after
///    another session's claim, and after the target has lost a commit.
/// 2. The fence of the pipeline's own session has the position. Each session of a copy has another.
/// </summary>
internal sealed class PipelineStore(Database database)
{
    public const string Position = "position";
    public const string Copy = "copy";
    private const int ItemsAtOnce = 500;

    /// <summary>A part fits Redshift's longest text, whatever its characters.</summary>
    private const int PartChars = 16_000;

    public TableName Table => new(database.Settings.Driver.DefaultSchema ?? database.SchemaOfStore,
        $"{PipelineSettings.OwnPrefixOf(database.Settings.Connector)}_pipelines");

    private SqlDialect Dialect => database.Dialect;

    private string Name => Dialect.Quote(Table);

    private string Pipeline => Dialect.Literal(database.Settings.Connector);

    public async Task<bool> ExistsAsync(CancellationToken cancellation) =>
        await database.DescribeAsync(Table, cancellation) is not null;

    /// <summary>Ends and fences all earlier sessions. It waits for a commit that is under way.</summary>
    public async Task ClaimAsync(CancellationToken cancellation)
    {
        if (!await ExistsAsync(cancellation))
            await CreateAsync(cancellation);
        var owners = await database.QueryAsync(
            $"SELECT task_session FROM {Name} WHERE ({Is(Position)}) OR ({Is(Copy)})", cancellation);
        if (owners.Count == 0)
        {
            await AddAsync(Position, 0, database.Owner, "", cancellation);
            return;
        }
        await database.EvictAsync(owners.ConvertAll(row => row[0]!), cancellation);
        await database.EvictFencedAsync(cancellation);
        await database.QueryAsync($"UPDATE {Name} SET task_session = {Dialect.Literal(database.Owner)}, commits = 0 "
            + $"WHERE {Is(Position)}", cancellation);
        await RemoveAsync(Copy, cancellation);
    }

    /// <summary>The statement with which a transaction of this session passes its fence.</summary>
    /// <param name="commits">How many have passed it before.</param>
    /// <param name="text">The fence's new text; null keeps it.</param>
    public OffsetUpdate Advance(string item, int part, long commits, string? text = null)
    {
        var (name, own) = (Name, $"{Is(item)} AND part = {part} AND task_session = {Dialect.Literal(database.Owner)}");
        var assignment = $"commits = {commits + 1}" + (text is null ? "" : $", content = {Dialect.Literal(text)}");
        return new OffsetUpdate(name, assignment, $"{own} AND commits = {commits}", Rows: 1)
        {
            Parameterized = new($"UPDATE {name} SET commits = commits + 1, content = coalesce($2, content) "
                + $"WHERE {own} AND commits = $1::bigint", [$"{commits}", text]),
        };
    }

    /// <summary>How many transactions have passed the fences of the copy.</summary>
    public async Task<long> CopiedCommitsAsync(CancellationToken cancellation) =>
        (await database.QueryAsync($"SELECT commits FROM {Name} WHERE {Is(Copy)}", cancellation))
        .Sum(row => long.Parse(row[0]!, CultureInfo.InvariantCulture));

    /// <summary>Returns an empty text for an item that is not stored.</summary>
    public async Task<string> ReadAsync(string item, CancellationToken cancellation) =>
        (await ReadAllAsync([item], cancellation)).GetValueOrDefault(item, "");

    public async Task<Dictionary<string, string>> ReadAllAsync(
        IEnumerable<string> items, CancellationToken cancellation)
    {
        var texts = new Dictionary<string, string>();
        foreach (var some in items.Select(Dialect.Literal).Chunk(ItemsAtOnce))
        {
            var rows = await database.QueryAsync($"SELECT item, content FROM {Name} WHERE pipeline = {Pipeline} "
                + $"AND item IN ({string.Join(", ", some)}) ORDER BY item, part", cancellation);
            foreach (var parts in rows.GroupBy(row => row[0]!, row => row[1]))
                texts[parts.Key] = string.Concat(parts);
        }
        return texts;
    }

    /// <summary>Replaces a text, in the open transaction or a new one that stays open.</summary>
    public async Task WriteAsync(string item, string text, CancellationToken cancellation)
    {
        if (!database.IsInTransaction)
            await database.BeginAsync(cancellation);
        await RemoveAsync(item, cancellation);
        for (int start = 0, part = 0; start < text.Length; part++)
        {
            var end = Math.Min(start + PartChars, text.Length);
            if (end < text.Length && char.IsLowSurrogate(text[end]))
                end++;
            await AddAsync(item, part, database.Owner, text[start..end], cancellation);
            start = end;
        }
    }

    public Task AddAsync(string item, int part, string owner, string text, CancellationToken cancellation) =>
        database.QueryAsync($"INSERT INTO {Name} (pipeline, item, part, task_session, commits, content) VALUES "
            + $"({Pipeline}, {Dialect.Literal(item)}, {part}, {Dialect.Literal(owner)}, 0, {Dialect.Literal(text)})",
            cancellation);

    public Task RemoveAsync(string item, CancellationToken cancellation) =>
        database.QueryAsync($"DELETE FROM {Name} WHERE {Is(item)}", cancellation);

    /// <summary>Removes the items that begin with some letters.</summary>
    public Task RemoveAllAsync(string prefix, CancellationToken cancellation) =>
        database.QueryAsync($"DELETE FROM {Name} WHERE pipeline = {Pipeline} AND item LIKE '{prefix}%'", cancellation);

    private static (string, RecordField) Column(string name, Schema schema, bool isKey = false) =>
        (name, new RecordField(name, schema, _ => default) { IsKey = isKey });

    private string Is(string item) => $"pipeline = {Pipeline} AND item = {Dialect.Literal(item)}";

    private async Task CreateAsync(CancellationToken cancellation)
    {
        var tables = new Tables(database, _ => { });
        var sql = Dialect.CreateTable(Table,
        [
            Column("pipeline", Schema.String, isKey: true), Column("item", Schema.String, isKey: true),
            Column("part", Schema.Int32, isKey: true), Column("task_session", Schema.String),
            Column("commits", Schema.Int64), Column("content", Schema.String),
        ], tables.Text);
        await tables.ChangeAsync(Table, sql, _ => true, cancellation);
    }
}
