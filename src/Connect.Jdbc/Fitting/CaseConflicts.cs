using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// Finds the tables and columns of a target whose names differ only in case from the pipeline's. The application reads
/// those, so a copy beside them would leave it without its rows.
/// </summary>
/// <param name="tables">The columns' names of each table in the target.</param>
/// <param name="copied">The target's names of the pipeline's tables.</param>
internal sealed class CaseConflicts(Database database, ILookup<TableName, string> tables, HashSet<TableName> copied)
{
    private const string Name = "name_differs_in_case";

    private const string InPostgres = """
        SELECT nspname, relname, attname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
          JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped
        WHERE relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't' AND c.oid >= 16384
          AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e')
        """;

    private const string InMySql = """
        SELECT NULL, table_name, column_name FROM information_schema.columns WHERE table_schema = DATABASE()
          AND table_name NOT IN (SELECT table_name FROM information_schema.views WHERE table_schema = DATABASE())
        """;

    private static readonly StringComparer AnyCase = StringComparer.OrdinalIgnoreCase;

    /// <summary>The target's tables that the pipeline does not write.</summary>
    public IEnumerable<TableName> Others => tables.Select(table => table.Key).ExceptBy(
        copied.Select(name => $"{name}"), name => $"{name}", database.IgnoresCaseOfTables ? AnyCase : null);

    private ILookup<string, TableName> OthersByName => field ??= Others.ToLookup(name => $"{name}", AnyCase);

    private bool IsPostgres => database.Settings.Url.Product == Product.Postgres;

    /// <summary>SQL Server and Redshift ignore the case of names, and so have none.</summary>
    public static async Task<CaseConflicts> ReadAsync(
        Database database, IEnumerable<TableName> copied, CancellationToken cancellation)
    {
        var rows = database.Settings.Url.Product switch
        {
            Product.Postgres => await database.QueryAsync(InPostgres, cancellation),
            Product.MySql => await database.QueryAsync(InMySql, cancellation),
            _ => [],
        };
        return new(database, rows.ToLookup(row => new TableName(row[0], $"{row[1]}"), row => $"{row[2]}"), [.. copied]);
    }

    /// <summary>A name that the user has given with --rename has no twins.</summary>
    public IEnumerable<TableName> TablesLike(WantedTable table) =>
        database.Settings.Rules.GetValueOrDefault(table.FullName)?.Name is null ? OthersByName[$"{table.Name}"] : [];

    /// <summary>The target's name of each such column, with the pipeline's.</summary>
    public IEnumerable<(string Own, string Copied)> ColumnsLike(WantedTable table)
    {
        var names = ColumnsOf(table);
        return tables[table.Name].Select(own => IsPostgres ? own : database.Folded(own)).Except(names)
            .Join(names, own => own, name => name, (own, name) => (own, name), AnyCase);
    }

    /// <summary>Names the columns of a table that --lower-case-names would make one.</summary>
    public static IEnumerable<Finding> Collisions(Database database, WantedTable table) =>
        from field in database.Settings.LowersNames ? table.Original.Row?.Fields ?? [] : []
        group field.Name by database.Folded(field.Name) into same
        where same.Count() > 1
        select new Finding("name_not_possible",
            $"columns {NameList.Of(same)} of {table.FullName} would get one name, {same.Key}",
            $"rename one in the source, or leave the table out with --exclude {NameList.Argument(table.FullName)}");

    /// <summary>Refuses to create a table or column beside its twin, for a table that is new to the pipeline.</summary>
    public IEnumerable<Finding> Check(WantedTable table)
    {
        var (dialect, source) = (database.Dialect, NameList.Argument(table.FullName));
        foreach (var twin in tables.Contains(table.Name) ? [] : TablesLike(table))
            yield return new(Name, $"table {table.FullName} would be copied to {dialect.Quote(table.Name)}, "
                + $"beside the target's {dialect.Quote(twin)}",
                $"{Option(table, twin.Name)}give --rename {source}={twin.Name}. "
                + $"For a second table, give --rename {source}={table.Name.Name}");
        foreach (var (own, name) in ColumnsLike(table).Where(it => !tables[table.Name].Contains(it.Copied)))
            yield return new(Name, $"column {name} of {table.FullName} is {own} in the target",
                $"{Option(table, IsPostgres ? own : SqlNames.Lower(own))}run "
                + $"{dialect.RenameColumn(table.Name, own, name)} in the target");
    }

    private List<string> ColumnsOf(WantedTable table) =>
        [.. (table.Described.Row?.Fields ?? []).Select(it => database.Folded(it.Name))];

    /// <summary>The start of a fix, if --lower-case-names is possible and leads to the target's name.</summary>
    private string Option(WantedTable table, string own)
    {
        var isFromPostgres = table.Described.Creation?.Product == TypeMapping.Postgres;
        var isPossible = table.Definition is null || isFromPostgres != IsPostgres;
        return isPossible && own == SqlNames.Lower(own) ? "create the pipeline with --lower-case-names, or " : "";
    }
}
