using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>A column of the source, and the type that it has in another product.</summary>
internal sealed class CopiedColumn(Column source)
{
    public string Name => source.Name;

    public Column Source => source;

    /// <summary>Null within one product.</summary>
    public MappedType? Mapped { get; set; }
}

/// <summary>A selected table of the source, with its name and columns in the target.</summary>
/// <param name="Name">The name in the target.</param>
internal sealed record CopiedTable(CatalogTable Source, TableName Name, List<CopiedColumn> Columns)
{
    /// <summary>Null within one product, where the source's own statements create the table.</summary>
    public TableOutline? Outline { get; init; }

    /// <summary>PostgreSQL's generated columns, whose values the events lack and another product cannot compute.
    /// </summary>
    public IReadOnlyList<string> Omitted { get; init; } = [];

    /// <summary>Reads the tables that a pipeline selects.</summary>
    public static async Task<List<CopiedTable>> ReadAsync(
        Catalog source, Catalog target, DatabasePair pair, CancellationToken cancellation)
    {
        var (from, to) = (source.Database.Dialect, target.Database.Dialect);
        var all = await source.TablesAsync(cancellation);
        var outlines = from.Product == to.Product ? null : await source.OutlinesAsync(all, cancellation);
        var schema = await target.DefaultSchemaAsync(cancellation);
        var tables = new List<CopiedTable>();
        foreach (var table in all)
        {
            if (!pair.Selection.Includes(table.FullName)
                || await source.Database.DescribeAsync(table.Name, cancellation) is not { Columns: var columns })
                continue;
            if (outlines?.GetValueOrDefault(table.FullName) is not { } outline)
            {
                tables.Add(new CopiedTable(table, table.Name, [.. columns.Select(it => new CopiedColumn(it))]));
                continue;
            }
            var omitted = columns.Where(column => column.IsComputed && from.Product == TypeMapping.Postgres).ToList();
            var copied = columns.Except(omitted).Select(column => new CopiedColumn(column)
            {
                Mapped = TypeMapping.Of(from.Product, TypeOf(column, outline), to, KeyLength(column, table, outline)),
            });
            var name = new TableName(schema, pair.NameOf(table.Name.Schema, table.Name.Name));
            tables.Add(new CopiedTable(table, name, [.. copied])
            {
                Outline = outline,
                Omitted = omitted.ConvertAll(column => column.Name),
            });
        }
        return tables;
    }

    public CopiedColumn? Column(string name) => Columns.Find(column => column.Name == name);

    /// <summary>The columns that the target's table must hold.</summary>
    public IEnumerable<Column> Expected(Catalog target) => Columns.Select(column => column.Mapped is not { } mapped
        ? column.Source : new Column(column.Name, mapped.Type, target.Database.Dialect.Parse(mapped.Type)));

    private static string TypeOf(Column column, TableOutline outline) =>
        outline.Columns.GetValueOrDefault(column.Name)?.IsEnum != true ? column.Declared
        : column.Kind == LogicalKind.Array ? "enum[]" : "enum";

    /// <summary>The columns of a key share the length of an index evenly. Null for a column in no key.</summary>
    private static int? KeyLength(Column column, CatalogTable table, TableOutline outline) =>
        TypeMapping.MaxKeyLength / outline.Indexes.Where(index => index.IsUnique).Select(index => index.Columns)
            .Concat(outline.ForeignKeys.Select(key => key.Columns)).Append(table.Key)
            .Where(names => names.Contains(column.Name)).Max(names => (int?)names.Count);
}
