using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>A staging table that exists.</summary>
/// <param name="Original">The table whose rows it replaces.</param>
/// <param name="Key">The columns of the original that identify a row.</param>
internal sealed record StagedTable(Table Table, Table Original, IReadOnlyList<Column> Key);

/// <summary>
/// A table with the columns and the key of another, and none of its constraints. It is created for the first row, under
/// a name that no other copy uses. Thread-safe.
/// </summary>
internal sealed class Stage
{
    /// <summary>The column that is 1 in a staged row whose key the original has.</summary>
    public const string Replaces = "millrace_replaces";

    private readonly Lock _lock = new();
    private readonly HashSet<string> _written = [];
    private Task<StagedTable>? _creation;

    /// <summary>Null if no row was staged.</summary>
    public StagedTable? Created { get; private set; }

    /// <summary>Whether rows were left out, because they have changed the columns of the original.</summary>
    public bool IsOutdated { get; private set; }

    /// <summary>Drops what the earlier copies of a pipeline have left.</summary>
    public static async Task DropAllAsync(Database database, CancellationToken cancellation)
    {
        var catalog = new TargetCatalog(database);
        var prefix = NameOf(database, "");
        var start = catalog.KeyOf(prefix);
        foreach (var key in (await catalog.IdsAsync([], cancellation)).Keys)
        {
            if (key.StartsWith(start, StringComparison.Ordinal))
                await DropAsync(database, NameOf(database, key[start.Length..]), cancellation);
        }
    }

    /// <summary>Whether the source fills a column. The others are the user's own.</summary>
    public bool IsWritten(Column column)
    {
        lock (_lock)
            return _written.Contains(column.Name);
    }

    /// <summary>Turns the steps for the original into those for the stage.</summary>
    public async Task<List<Step>> RedirectAsync(List<Step> steps, Database database, CancellationToken cancellation)
    {
        if (steps.Count == 0)
            return steps;
        lock (_lock)
        {
            _creation ??= CreateAsync(steps[0].Layout, database, cancellation);
            _written.UnionWith(steps.SelectMany(step => step.Columns).Select(column => column.Name));
        }
        var staged = Created = await _creation;
        if (steps.Exists(step => step.Table.Version != staged.Original.Version))
            IsOutdated = true;
        return IsOutdated ? [] : steps.ConvertAll(step => step with { Layout = LayoutIn(staged.Table, step.Layout) });
    }

    public Task DropAsync(Database database, CancellationToken cancellation) =>
        Created is { } staged ? DropAsync(database, staged.Table.Name, cancellation) : Task.CompletedTask;

    private static async Task DropAsync(Database database, TableName name, CancellationToken cancellation) =>
        await database.QueryAsync($"DROP TABLE IF EXISTS {database.Dialect.Quote(name)}", cancellation);

    private static TableName NameOf(Database database, string suffix)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(database.Settings.Connector));
        var name = $"millrace_copy_{Convert.ToHexStringLower(hash, 0, 6)}_{suffix}";
        return new TableName(database.Settings.Driver.DefaultSchema, name);
    }

    private static Layout LayoutIn(Table table, Layout layout) =>
        new(table, layout.Fields, Array.ConvertAll(layout.Columns, it => it with { IsIdentity = false }), layout.Text);

    private static async Task<StagedTable> CreateAsync(Layout layout, Database database, CancellationToken cancellation)
    {
        var (dialect, key) = (database.Dialect, layout.Columns[..layout.Keys.Count]);
        var name = NameOf(database, $"{Guid.NewGuid():N}");
        var columns = layout.Table.Columns.Where(column => !column.IsComputed)
            .Select(column => column.Definition with { NotNull = key.Contains(column) })
            .Append(new ColumnDefinition(0, Replaces, "smallint"));
        var stage = new TableDefinition(name.Schema ?? "", name.Name, [.. columns], [.. key.Select(it => it.Name)]);
        if (database.Settings.Url.Product == Product.MySql)
            stage = WithMySqlKey(stage, key, dialect) with { Options = " ENGINE=InnoDB" };
        await database.QueryAsync(dialect.CreateTable(name, stage), cancellation);

        // Default privileges may open it to roles from which the original hides its rows.
        if (database.Settings.Url.Product == Product.Postgres)
            await database.QueryAsync($"ALTER TABLE {dialect.Quote(name)} ENABLE ROW LEVEL SECURITY", cancellation);
        var table = await database.DescribeAsync(name, cancellation)
            ?? throw new SinkUnavailableException($"another session has dropped table {name}");
        return new StagedTable(table, layout.Table, key);
    }

    /// <summary>A server may require a primary key. It indexes only a prefix of a text, which need not be unique.
    /// </summary>
    private static TableDefinition WithMySqlKey(TableDefinition stage, Column[] key, SqlDialect dialect)
    {
        if (key.Length == 0)
        {
            var counter = new ColumnDefinition(0, "millrace_row", "bigint") { Clause = "bigint AUTO_INCREMENT" };
            return stage with { Columns = [.. stage.Columns, counter], Key = [counter.Name] };
        }
        var prefixes = string.Join(", ", key.Select(it => dialect.Quote(it.Name) + (IsLong(it) ? "(50)" : "")));
        return key.Any(IsLong) ? stage with { Key = [], Parts = [new("", "INDEX", "", $"KEY ({prefixes})")] } : stage;
    }

    private static bool IsLong(Column column) => column.Type.EndsWith("text", StringComparison.Ordinal)
        || column.Type.EndsWith("blob", StringComparison.Ordinal);
}
