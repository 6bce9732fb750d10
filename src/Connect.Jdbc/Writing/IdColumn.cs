using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// The indexed column id of a collection's table, which has each document's _id until a document has a field id of its
/// own. Its comment tells it from the column of such a field and from the user's, also in a restored dump.
/// </summary>
internal sealed class IdColumn(Database database)
{
    public const string Name = "id";
    private const string Comment = "millrace: a copy of _id";

    private readonly Dictionary<TableName, (string Version, bool Exists)> _known = [];

    /// <summary>MySQL indexes no longer text, and by default takes ids that differ in case for equal.</summary>
    public string TextType => database.Dialect.TypeOf(
        new RecordField(Name, Schemas.Data.Schema.String, _ => default) { IsKey = true });

    private bool IsPostgres => database.Settings.Url.Product == Product.Postgres;

    /// <summary>The column that copies _id, if the table has one.</summary>
    public static string NameIn(Table? table) =>
        table?.Columns.Any(column => column.Name == DocumentToRow.TypedId) == true ? DocumentToRow.TypedId : Name;

    public bool IsClaimedBy(RecordField field) => database.Folded(field.Name)
        .Equals(Name, IsPostgres ? StringComparison.Ordinal : StringComparison.OrdinalIgnoreCase);

    public async Task<bool> IsInAsync(Table table, CancellationToken cancellation)
    {
        if (_known.TryGetValue(table.Name, out var known) && known.Version == table.Version)
            return known.Exists;
        var exists = table.Columns.Any(it => it.Name == Name) && await IsMarkedAsync(table.Name, cancellation);
        _known[table.Name] = (table.Version, exists);
        return exists;
    }

    /// <summary>Asks the catalog, whatever this session knows of the table.</summary>
    public async Task<bool> IsMarkedAsync(TableName table, CancellationToken cancellation)
    {
        var dialect = database.Dialect;
        var query = IsPostgres
            ? $"SELECT col_description(attrelid, attnum) FROM pg_attribute WHERE attname = '{Name}' "
                + $"AND attrelid = to_regclass({dialect.Literal(dialect.Quote(table))})"
            : $"SHOW FULL COLUMNS FROM {dialect.Quote(table)} LIKE '{Name}'";
        return await database.QueryAsync(query, cancellation) is [[.., Comment]];
    }

    /// <summary>Creates a table with the column, its comment and its index, all or nothing.</summary>
    public string CreateTable(TableName name, List<(string Name, RecordField Field)> fields, ValueText text)
    {
        var (dialect, quoted) = (database.Dialect, database.Dialect.Quote(name));
        if (IsPostgres)
            return $"{dialect.CreateTable(name, fields, text)}; CREATE INDEX ON {quoted} ({Name}); "
                + $"COMMENT ON COLUMN {quoted}.{Name} IS '{Comment}'";
        var table = dialect.DefinitionOf(name, fields, text);
        var isText = fields.Exists(it => it is { Name: Name, Field.Type.Kind: LogicalKind.String });
        var columns = table.Columns.Select(column => column.Name != Name ? column
            : column with { Clause = $"{(isText ? TextType : column.Type)} NULL COMMENT '{Comment}'" });
        return dialect.CreateTable(
            name, table with { Columns = [.. columns], Parts = [new("", "INDEX", "", $"KEY ({Name})")] });
    }

    /// <summary>The statement that frees the name. If the user has built on the column, it continues under another.
    /// </summary>
    public async Task<string> ReleaseAsync(TableName table, CancellationToken cancellation)
    {
        var (dialect, quoted) = (database.Dialect, database.Dialect.Quote(table));
        var query = !IsPostgres ? $"SHOW INDEX FROM {quoted} WHERE column_name = '{Name}' AND key_name <> '{Name}'"
            : $"""
              SELECT 1 FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid)
              WHERE attrelid = to_regclass({dialect.Literal(quoted)}) AND attname = '{Name}'
              HAVING count(*) > 1 OR bool_or(classid <> 'pg_class'::regclass)
              """;
        return await database.QueryAsync(query, cancellation) is [] ? $"ALTER TABLE {quoted} DROP COLUMN {Name}"
            : dialect.RenameColumn(table, Name, DocumentToRow.TypedId);
    }
}
