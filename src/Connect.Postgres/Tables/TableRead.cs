using Millrace.Connect.Cdc;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Tables;

/// <summary>
/// How a table is queried: only the rows and columns that the publication lets through, and only the columns that
/// records need. Every query for a table's rows is built from one of these. Immutable.
/// </summary>
/// <param name="Table">The table, without the columns that the publication's column list leaves out.</param>
/// <param name="Schema">The shape of its records.</param>
/// <param name="Access">The connector role's access to the table.</param>
internal sealed record TableRead(TableDescription Table, TableSchema Schema, TableAccess Access)
{
    /// <summary>The user's SELECT that replaces the table.</summary>
    public string? Select { get; init; }

    /// <summary>The columns whose values are requested. NULL takes the place of the others.</summary>
    public required IReadOnlySet<string> Requested { get; init; }

    /// <summary>The publication's row filter; null for all rows.</summary>
    public string? RowFilter { get; init; }

    /// <summary>The columns that the row filter reads.</summary>
    public IReadOnlyList<string> FilterColumns { get; init; } = [];

    /// <summary>Why <see cref="Select"/> cannot be used; null if it can.</summary>
    public string? SelectError { get; init; }

    /// <summary>The columns that the role needs SELECT on.</summary>
    public IEnumerable<string> Needed => Requested.Union(FilterColumns);

    public bool LacksPrivilege => Select is null
        && (!Access.HasUsage || !Access.HasAnyColumn || Needed.Intersect(Access.DeniedColumns).Any());

    /// <summary>Whether rows can be addressed by ctid, which column privileges do not cover.</summary>
    public bool HasPages => Select is null && Access.HasTable;

    /// <summary>The select list, in the order of the schema's rows.</summary>
    public string Columns => ColumnsOf(Requested);

    /// <summary>The FROM item; its alias is source.</summary>
    public string Source => Select is null ? $"{Relation(Table)} AS source" : SourceOf(Select);

    /// <summary>Locks the table against DDL. LOCK TABLE needs a privilege on the whole table; a query takes the same
    /// lock with a privilege on one column, but only after it has taken the transaction's snapshot.</summary>
    public static string Lock(TableDescription table, TableAccess access) =>
        !access.HasUsage || !access.HasAnyColumn ? ""
        : access.HasTable ? $"LOCK TABLE {Relation(table)} IN ACCESS SHARE MODE;"
        : $"SELECT FROM {Relation(table)} LIMIT 0;";

    /// <summary>Whether the transaction's snapshot shows the table's present files. A table or partition that was
    /// rewritten since, by TRUNCATE or some forms of ALTER TABLE, looks empty to it.</summary>
    public static string IsCurrentSql(TableDescription table) =>
        "SELECT bool_and(relfilenode = pg_relation_filenode(oid)) IS NOT FALSE FROM pg_class WHERE oid "
        + (table.Kind == 'p' ? $"IN (SELECT relid FROM pg_partition_tree({table.Oid}))" : $"= {table.Oid}");

    /// <summary>The line break ends a comment at the end of the statement.</summary>
    public static string SourceOf(string select) => $"({select.TrimEnd().TrimEnd(';')}\n) AS source";

    /// <summary>
    /// Tests whether the names of a table and its columns still mean what they did in the snapshot. Queries resolve
    /// names in the latest catalog, as these functions do.
    /// </summary>
    public static string HasSameNamesSql(TableDescription table) =>
        $"SELECT to_regclass({PostgresEndpoint.Literal(table.QuotedName)})::oid = {table.Oid} AND bool_and(attname = "
        + "(pg_identify_object_as_address('pg_class'::regclass, attrelid, attnum)).object_names[3]) IS NOT FALSE "
        + $"FROM pg_attribute WHERE attrelid = {table.Oid} AND attnum > 0 AND NOT attisdropped";

    public static string Column(string name) => $"source.{PostgresEndpoint.Quoted(name)}";

    public string ColumnsOf(IReadOnlySet<string> columns) =>
        string.Join(", ", Schema.Row.Select(c => columns.Contains(c.Name) ? Column(c.Name) : "NULL"));

    /// <summary>Selects <paramref name="columns"/> of the published rows that meet all conditions.</summary>
    public string Query(string columns, params IEnumerable<string?> conditions)
    {
        var all = conditions.Append(RowFilter).Where(c => !string.IsNullOrEmpty(c)).Select(c => $"({c})").ToList();
        return $"SELECT {columns} FROM {Source}{(all.Count == 0 ? "" : " WHERE " + string.Join(" AND ", all))}";
    }

    private static string Relation(TableDescription table) => (table.Kind == 'r' ? "ONLY " : "") + table.QuotedName;
}
