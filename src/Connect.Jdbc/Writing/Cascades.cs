using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Types;
using Texts = System.Collections.Generic.Dictionary<string, string?>;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Carries out CASCADE and SET NULL for the target's foreign keys, which the sink's session has turned off. InnoDB does
/// not log what they change, so no events bring it. Used in an open transaction.
/// </summary>
/// <param name="inEffect">Whether it finds the foreign keys that the database itself carries out instead.</param>
internal sealed class Cascades(Database database, bool inEffect)
{
    private const int RowsAtOnce = 200;

    /// <summary>InnoDB's limit.</summary>
    private const int MaxDepth = 15;

    private readonly Dictionary<TableName, List<ForeignKey>> _referring = [];

    private SqlDialect Dialect => database.Dialect;

    public void Forget() => _referring.Clear();

    /// <summary>The foreign keys with an action that refer to a table.</summary>
    public async ValueTask<List<ForeignKey>> ReferringToAsync(TableName table, CancellationToken cancellation)
    {
        if (_referring.TryGetValue(table, out var known))
            return known;
        var keys = new List<ForeignKey>();
        foreach (var key in (await database.QueryAsync(database.CascadeQuery(table, inEffect), cancellation))
            .GroupBy(row =>
                (Table: new TableName(row[0], row[1]!), Name: row[2], OnDelete: row[5]!, OnUpdate: row[6]!)))
        {
            if (await database.DescribeAsync(key.Key.Table, cancellation) is not { } child)
                continue;

            // A foreign key that only the application's own table has changes no row in the source.
            var shared = inEffect ? null : (await database.WithOriginsAsync(child, cancellation)).SourceParts;
            if (shared is null || shared.Contains(key.Key.Name))
                keys.Add(new ForeignKey(child, [.. key.Select(row => (Named(child, row[3]!), row[4]!))],
                    key.Key.OnDelete, key.Key.OnUpdate));
        }
        return _referring[table] = keys;
    }

    /// <summary>The foreign keys through which any row refers to the rows that a condition finds.</summary>
    public async Task<List<ForeignKey>> WithRowsAsync(Table table, string condition, CancellationToken cancellation)
    {
        var found = new List<ForeignKey>();
        foreach (var key in await ReferringToAsync(table.Name, cancellation))
        {
            var own = string.Join(", ", key.Columns.Select(column => Dialect.Quote(column.Own.Name)));
            var parent = string.Join(", ", key.Columns.Select(column => Dialect.Quote(column.Parent)));
            var query = $"SELECT 1 FROM {Dialect.Quote(key.Table.Name)} WHERE ({own}) IN "
                + $"(SELECT {parent} FROM {Dialect.Quote(table.Name)} WHERE {condition}) LIMIT 1";
            var mayHaveHiddenRows = key.Table.Denied.Contains("SELECT");
            if (mayHaveHiddenRows || await database.QueryAsync(query, cancellation) is [_])
                found.Add(key);
        }
        return found;
    }

    /// <summary>Changes the rows that refer to rows of a table. Call it before those change.</summary>
    /// <param name="conditions">Each finds some of the table's rows.</param>
    /// <param name="assigned">The new texts of their changed columns; null if they are deleted.</param>
    public async Task ApplyAsync(
        Table table, IEnumerable<string> conditions, Texts? assigned, CancellationToken cancellation)
    {
        foreach (var some in conditions.Chunk(RowsAtOnce))
            await FollowAsync(table, await ReadAsync(table, AnyOf(some), cancellation), assigned, 0, cancellation);
    }

    /// <summary>A cascade leaves a column with ON UPDATE CURRENT_TIMESTAMP as it is, and so does this.</summary>
    public string Update(Table table, Texts assigned, string condition)
    {
        var kept = table.Columns.Where(column => column is { IsComputed: false } && !assigned.ContainsKey(column.Name)
            && column.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp).Select(it => Dialect.Quote(it.Name));
        var changed = assigned.Select(it => $"{Dialect.Quote(it.Key)} = "
            + (it.Value is null ? "NULL" : Dialect.Constant(Named(table, it.Key), it.Value)));
        return $"UPDATE {Dialect.RowsOf(table)} "
            + $"SET {string.Join(", ", changed.Concat(kept.Select(name => $"{name} = {name}")))} WHERE {condition}";
    }

    private static Column Named(Table table, string name) => table.Columns.FirstOrDefault(column => column.Name == name)
        ?? table.Columns.First(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    private static string AnyOf(IEnumerable<string> conditions) => $"({string.Join(") OR (", conditions)})";

    /// <summary>Reads the columns of rows that foreign keys refer to; nothing if there are none.</summary>
    private async Task<List<Texts>> ReadAsync(Table table, string condition, CancellationToken cancellation)
    {
        var names = (await ReferringToAsync(table.Name, cancellation))
            .SelectMany(key => key.Columns.Select(column => column.Parent)).Distinct().ToList();
        if (names.Count == 0)
            return [];
        var texts = string.Join(", ", names.Select(name => Dialect.AsText(Named(table, name))));
        return (await database.ReadValuesAsync($"SELECT {texts} FROM {Dialect.Quote(table.Name)} WHERE {condition}",
            cancellation)).ConvertAll(row => names.Zip(row).ToDictionary(it => it.First, it => it.Second));
    }

    private async Task FollowAsync(
        Table table, List<Texts> rows, Texts? assigned, int depth, CancellationToken cancellation)
    {
        foreach (var key in depth < MaxDepth ? await ReferringToAsync(table.Name, cancellation) : [])
        {
            var changed = key.Columns.Where(column => assigned?.ContainsKey(column.Parent) != false).ToList();
            var action = assigned is null ? key.OnDelete : key.OnUpdate;
            if (changed.Count == 0 || action is not (ForeignKey.Cascade or ForeignKey.SetNull))
                continue;
            var inChild = action == ForeignKey.SetNull ? key.Columns.ToDictionary(it => it.Own.Name, _ => (string?)null)
                : assigned is null ? null : changed.ToDictionary(it => it.Own.Name, it => assigned[it.Parent]);
            foreach (var some in rows.Where(row => key.Columns.All(it => row[it.Parent] is not null)).Chunk(RowsAtOnce))
            {
                var condition = AnyOf(some.Select(row => string.Join(" AND ", key.Columns.Select(
                    it => $"{Dialect.Quote(it.Own.Name)} = {Dialect.Constant(it.Own, row[it.Parent]!)}"))));
                var children = await ReadAsync(key.Table, condition, cancellation);
                await database.QueryAsync(inChild is null
                    ? $"DELETE FROM {Dialect.Quote(key.Table.Name)} WHERE {condition}"
                    : Update(key.Table, inChild, condition), cancellation);
                await FollowAsync(key.Table, children, inChild, depth + 1, cancellation);
            }
        }
    }
}

/// <param name="Table">The table that has the foreign key.</param>
/// <param name="Columns">Each of its columns, with the name of the one that it refers to.</param>
internal sealed record ForeignKey(
    Table Table, IReadOnlyList<(Column Own, string Parent)> Columns, string OnDelete, string OnUpdate)
{
    public const string Cascade = "CASCADE";
    public const string SetNull = "SET NULL";
}
