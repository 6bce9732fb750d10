using System.Text.RegularExpressions;
using Millrace.Integration.Apps.Databases;

namespace Millrace.Integration.Apps;

/// <summary>Writes a statement in a database's dialect.</summary>
internal delegate string Statement(AppDatabase database, string table);

/// <summary>Plays the application: draws statements from the source's catalog. A statement that a constraint or a
/// trigger refuses is simply followed by another.</summary>
internal sealed partial class Workload(AppDatabase source, int seed)
{
    private const int RowsPerTable = 3, MaxAttempts = 24;

    private readonly ValueGenerator _values = new(new Random(seed));

    public List<AppTable> Tables { get; private set; } = [];

    /// <summary>The tables that have got no row, each with its last error.</summary>
    public Dictionary<string, string> Empty { get; } = [];

    public int Writes { get; private set; }

    /// <summary>Fails if an error of the application's own statement is due to the pipeline.</summary>
    public static void CheckUnhindered(string? error) => Assert.False(
        DueToPublication().IsMatch(error ?? ""), $"The pipeline makes the application's own write fail: {error}");

    public async Task ReadCatalogAsync() => Tables = await source.TablesAsync();

    /// <summary>Gives tables a few rows, after their parents.</summary>
    public async Task FillAsync(IEnumerable<AppTable> tables)
    {
        Empty.Clear();
        var visited = new HashSet<string>();
        foreach (var table in tables)
            await FillAsync(table, visited);
    }

    public Task WriteAnyAsync() => Tables.Count == 0 ? Task.CompletedTask : WriteAsync(_values.Pick(Tables));

    /// <summary>Inserts, updates and deletes in a table.</summary>
    public async Task WriteAsync(AppTable table)
    {
        foreach (var statement in await DrawAsync(table))
            await RunAsync(table, statement);
    }

    /// <summary>Returns an insert, and for a table with rows an update and a delete.</summary>
    public async Task<List<Statement>> DrawAsync(AppTable table)
    {
        List<Statement> statements = [await InsertAsync(table)];
        var key = table.Columns.Find(
            column => !column.IsArray && column.Kind is ValueKind.Whole or ValueKind.Text or ValueKind.Uuid);
        if (key is null || (await source.RowsAsync(table, [key])).Rows is not [_, ..] rows)
            return statements;
        if ((await RowAsync(table)).ToList() is [_, ..] cells)
        {
            var (column, value) = _values.Pick(cells);
            var updated = _values.Pick(rows)[0];
            statements.Add((to, name) => $"UPDATE {name} SET {Is(to, column, value)} WHERE {Is(to, key, updated)}");
        }
        var deleted = _values.Pick(rows)[0];
        if (rows.Count >= RowsPerTable)
            statements.Add((to, name) => $"DELETE FROM {name} WHERE {Is(to, key, deleted)}");
        return statements;

        static string Is(AppDatabase to, AppColumn column, string? value) =>
            $"{to.Quote(column.Name)} = {to.Literal(column, value)}";
    }

    private async Task FillAsync(AppTable table, HashSet<string> visited)
    {
        if (!visited.Add(table.Name))
            return;
        foreach (var parent in Tables.Where(parent => table.References.Exists(it => it.Parent == parent.Name)))
            await FillAsync(parent, visited);
        var rows = (await source.Admin.QueryAsync($"SELECT 1 FROM {table.Sql} LIMIT {RowsPerTable}")).Count;
        string? error = null;
        for (var attempt = 0; attempt < MaxAttempts && rows < RowsPerTable; attempt++)
        {
            var effect = await RunAsync(table, await InsertAsync(table));
            rows += effect.Changed;
            error = effect.Error?.Message;
        }
        if (rows == 0)
            Empty[table.Name] = $"{error}".Split('\n')[0];
    }

    private async Task<Effect> RunAsync(AppTable table, Statement statement)
    {
        var effect = await source.Owner.TryAsync(statement(source, table.Sql));
        CheckUnhindered(effect.Error?.Message);
        Writes += effect.Changed;
        return effect;
    }

    private async Task<Statement> InsertAsync(AppTable table)
    {
        var row = await RowAsync(table);
        if (row.Count == 0)
            return (to, name) => $"INSERT INTO {name} ({to.Quote(table.Columns[0].Name)}) VALUES (DEFAULT)";
        return (to, name) => $"INSERT INTO {name} ({string.Join(", ", row.Keys.Select(it => to.Quote(it.Name)))}) "
            + $"VALUES ({string.Join(", ", row.Select(cell => to.Literal(cell.Key, cell.Value)))})";
    }

    /// <summary>Rows leave out all, some or few of their optional columns, because checks often relate those.</summary>
    private async Task<Dictionary<AppColumn, string?>> RowAsync(AppTable table)
    {
        var odds = _values.Pick([1, 2, 4, 20]);
        var row = table.Columns.Where(column => !column.IsGenerated && !column.IsCounted)
            .Where(column => !(column.IsNullable || column.HasDefault) || !_values.OneIn(odds))
            .ToDictionary(column => column, _values.Draw);
        var chosen = new HashSet<AppColumn>();
        foreach (var reference in table.References.OrderByDescending(reference => reference.Columns.Length))
        {
            var columns = Named(table, reference.Columns);
            var isLeftOut = columns.TrueForAll(column => column.IsNullable && !row.ContainsKey(column));
            if (isLeftOut || Tables.Find(it => it.Name == reference.Parent) is not { } parent)
                continue;
            var keys = (await source.RowsAsync(parent, Named(parent, reference.ParentColumns))).Rows;
            // Foreign keys may share a column, such as a tenant.
            keys.RemoveAll(key => columns.Zip(key).Any(it => chosen.Contains(it.First) && row[it.First] != it.Second));
            var picked = keys.Count == 0 ? null : _values.Pick(keys);
            foreach (var (index, column) in columns.Index().ExceptBy(chosen, it => it.Item))
                row[column] = picked?[index];
            if (picked is not null)
                chosen.UnionWith(columns);
        }
        return row;
    }

    private static List<AppColumn> Named(AppTable table, string[] names) =>
        [.. names.Select(name => table.Columns.First(it => it.Name.Equals(name, StringComparison.OrdinalIgnoreCase)))];

    [GeneratedRegex("replica identity|publication|cannot (update|delete from) table", RegexOptions.IgnoreCase)]
    private static partial Regex DueToPublication();
}
