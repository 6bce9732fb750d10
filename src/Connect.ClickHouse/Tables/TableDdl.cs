using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>Creates, alters and drops tables. Thread-safe.</summary>
internal sealed class TableDdl(Session session, Action<Finding>? found)
{
    public const string ForMissing = "create it, name another in topic2TableMap, or set auto.create=true";

    public Catalog Catalog { get; } = new(session);

    /// <summary>The clauses that give a table the source's columns. A user's own columns stay, and so does a user's
    /// type until the source's changes.</summary>
    /// <param name="defaults">Expressions for some of the new columns, by their names.</param>
    public static IEnumerable<string> Difference(
        Table table, List<SourceColumn> columns, Dictionary<string, string>? defaults = null)
    {
        foreach (var column in table.All.Where(it => it.Source is not null && columns.All(c => c.Name != it.Name)))
            yield return $"DROP COLUMN {Quoted(column.Name)}";
        foreach (var column in columns)
        {
            if (table.Find(column.Name) is not { } present)
                yield return Addition(column, defaults?.GetValueOrDefault(column.Name));
            else if (IsOutdated(present, column))
                yield return Modification(present, column);
            else if (present.Source != column)
                yield return $"COMMENT COLUMN {Quoted(column.Name)} {Literal(column.ToComment(present.Comment))}";
        }
    }

    public Task<Table> PrepareAsync(
        string name, List<SourceColumn> columns, IReadOnlyList<string> key, CancellationToken cancellation) =>
        PrepareAsync(name, columns, key, beforeNewColumn: null, cancellation);

    /// <summary>Returns the table for some records, which it creates or extends if the properties allow that.</summary>
    public async Task<Table> PrepareAsync(string name, List<SourceColumn> columns, IReadOnlyList<string> key,
        Action? beforeNewColumn, CancellationToken cancellation)
    {
        var config = session.Settings.Config;
        if (await Catalog.FindAsync(name, cancellation) is not { } table)
            return await CreateMissingAsync(name, columns, key, layout: null, cancellation);
        if (session.Settings.IsKeyed)
            table.RequireKey(key);
        if (columns.Find(column => table.HasFlattened(column.Name)) is { } nested)
            throw new ConnectorException($"table {name} has the Nested column {nested.Name} as separate arrays",
                "create the table with SETTINGS flatten_nested = 0, or give the column the type Array(Tuple(...))");
        if (config[ClickHouseProperties.AutoEvolve])
        {
            if (columns.Exists(column => table.Find(column.Name) is null))
                beforeNewColumn?.Invoke();
            var extended = await AlterAsync(table, Extensions(table, columns), cancellation);
            return columns.TrueForAll(column => extended.Find(column.Name) is not null) ? extended
                : throw new SinkUnavailableException($"new columns of table {name} have not reached this replica");
        }
        var missing = columns.Select(column => column.Name).Where(column =>
            table.Find(column) is null && !column.StartsWith(SourceColumn.PresencePrefix, StringComparison.Ordinal));
        if (string.Join(", ", missing) is [_, ..] names)
            Warn("fields_left_out", $"table {name} has no columns for {names}", "add them, or set auto.evolve=true");
        return table;
    }

    /// <exception cref="ConnectorException">The properties do not allow that.</exception>
    public Task<Table> CreateMissingAsync(string name, List<SourceColumn> columns, IReadOnlyList<string> key,
        StoreLayout? layout, CancellationToken cancellation) => session.Settings.Config[ClickHouseProperties.AutoCreate]
        ? CreateAsync(name, columns, key, former: null, layout, cancellation)
        : throw new ConnectorException($"ClickHouse has no table {name}", ForMissing);

    /// <param name="former">The table whose place it will take, for the types that a user has chosen.</param>
    public async Task<Table> CreateAsync(string name, List<SourceColumn> columns, IReadOnlyList<string> key,
        Table? former, StoreLayout? layout, CancellationToken cancellation)
    {
        var parts = columns.ConvertAll(column => former?.Find(column.Name) is { } old && old.Source == column
            ? Definition(column, old.Type, old.Comment)
            : Definition(column, column.FullType));
        var engine = "MergeTree";
        if (key.Count > 0)
        {
            var (version, deleted) = (Unused("_version"), Unused("_is_deleted"));
            parts.Add($"{version} UInt64, {deleted} UInt8, INDEX millrace_versions {version} TYPE minmax");
            engine = $"ReplacingMergeTree({version}, {deleted})";
        }
        var storage = (await Catalog.DatabaseAsync(cancellation))
            .StorageOf(engine, key, deduplicates: key.Count == 0, layout);
        var definition = $"({string.Join(", ", parts)}) {storage}";
        var nesting = columns.Exists(column => column.LooksNested) ? ", share_nested_offsets = 0" : "";
        try
        {
            return await RunAsync("CREATE TABLE IF NOT EXISTS", name, definition + nesting, cancellation);
        }
        catch (ConnectorException e) when (nesting.Length > 0 && ServerErrors.IsOfUnknownSetting(e))
        {
            // Older servers lack the setting, and the list of a server's settings needs a further grant.
            return await RunAsync("CREATE TABLE IF NOT EXISTS", name, definition, cancellation);
        }

        string Unused(string own) => columns.Exists(column => column.Name == own) ? Unused($"_{own}") : own;
    }

    public Task<Table> CreateLikeAsync(string name, Table model, CancellationToken cancellation) =>
        RunAsync("CREATE TABLE", name, $"AS {session.Qualified(model.Name)}", cancellation);

    public Task<Table> CreateAsync(string name, Successor successor, CancellationToken cancellation) =>
        RunAsync("CREATE TABLE", name, successor.Definition(), cancellation);

    public async Task<Table> AlterAsync(Table table, IEnumerable<string> clauses, CancellationToken cancellation)
    {
        if (string.Join(", ", clauses) is not [_, ..] list)
            return table;
        try
        {
            await session.AlterAsync($"ALTER TABLE {session.Qualified(table.Name)} {list}", cancellation);
        }
        catch (SinkUnavailableException waited) when (ServerErrors.IsOfWait(waited))
        {
            // A replica that is down is reported as a timeout, like one that is slow. This one's definition decides.
            if ((await RequireAsync(table.Name, cancellation)).Entry.Creation == table.Entry.Creation)
                throw;
        }
        return await RequireAsync(table.Name, cancellation);
    }

    /// <summary>Returns null if ClickHouse does not allow the change, as for a column that a key or view uses.
    /// </summary>
    public async Task<Table?> TryAlterAsync(Table table, IEnumerable<string> clauses, CancellationToken cancellation)
    {
        try
        {
            return await AlterAsync(table, clauses, cancellation);
        }
        catch (ConnectorException e) when (e.ServerError == ServerError.Other)
        {
            return null;
        }
    }

    public Task DropAsync(string name, CancellationToken cancellation) => session.DefineAsync(
        $"DROP TABLE IF EXISTS {session.Qualified(name)} SETTINGS max_table_size_to_drop = 0", cancellation);

    public Task DeleteBeforeAsync(Table table, ulong version, CancellationToken cancellation) => session.AlterAsync($"""
        ALTER TABLE {session.Qualified(table.Name)} DELETE
        WHERE {Quoted(table.Columns[table.Version].Name)} < {version}
        """, cancellation);

    /// <summary>A materialized view gets only inserts, so it misses what replaces or empties its table.</summary>
    public void ReportViews(Table table, string change)
    {
        const string Refill = "fill them again from the table, or make them refreshable";
        if (table.Entry.Views.Length == 0)
            return;
        var problem =
            $"table {table.Name} was {change}, which its materialized views have not seen: {table.Entry.Views}";
        if (session.Settings.IsOfPipeline)
            found?.Invoke(
                Finding.Wrong(TableCheck.ViewsOutdated, table.Name, problem, $"{Refill}. Then accept this finding"));
        else
            Warn(TableCheck.ViewsOutdated, problem, Refill);
    }

    public void Warn(string name, string problem, string remedy) =>
        found?.Invoke(new Finding(name, problem, remedy) { Severity = Severity.Hint });

    /// <summary>Records alone add columns and allow nulls. They cannot show what else has happened to old rows.
    /// </summary>
    private static IEnumerable<string> Extensions(Table table, List<SourceColumn> columns)
    {
        foreach (var column in columns)
        {
            if (table.Find(column.Name) is not { } present)
                yield return Addition(column);
            else if (!present.Places && present.Source?.Type == column.Type && IsOutdated(present, column))
                yield return Modification(present, column);
        }
    }

    public static bool IsOutdated(ColumnEntry present, SourceColumn column) => present.Source is { } former
        && (former.Type != column.Type || (column.IsNullable && !former.IsNullable && !HoldsNull(present)));

    private static bool HoldsNull(ColumnEntry column) => Types.ColumnType.Parse(column.Type).IsNullable;

    private static string Addition(SourceColumn column, string? value = null) => "ADD COLUMN IF NOT EXISTS "
        + Definition(column, value is null ? column.FullType : $"{column.FullType} DEFAULT {value}");

    public static string Modification(ColumnEntry present, SourceColumn column) =>
        $"MODIFY COLUMN {Definition(column, column.FullType, present.Comment)}";

    public static string Definition(SourceColumn column, string type, string comment = "") =>
        $"{Quoted(column.Name)} {type} COMMENT {Literal(column.ToComment(comment))}";

    private async Task<Table> RunAsync(string verb, string name, string rest, CancellationToken cancellation)
    {
        await session.DefineAsync($"{verb} {session.Qualified(name)} {rest}", cancellation);
        return await RequireAsync(name, cancellation);
    }

    private async Task<Table> RequireAsync(string name, CancellationToken cancellation) =>
        await Catalog.FindAsync(name, cancellation)
        ?? throw new SinkUnavailableException($"table {name} has not reached this replica of ClickHouse");
}
