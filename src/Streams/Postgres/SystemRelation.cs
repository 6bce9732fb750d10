using System.Globalization;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>A row of a system relation, by column. A column that it lacks is NULL if it may be, and else empty.
/// </summary>
internal sealed class CatalogRow : Dictionary<string, object?>;

/// <summary>The declaration of a table or view of pg_catalog or information_schema.</summary>
/// <param name="Kind">As in pg_class.relkind.</param>
internal sealed partial record SystemRelation(
    string Schema, string Name, long Oid, string Kind, IReadOnlyList<Column> Columns)
{
    /// <summary>By schema and name.</summary>
    public static IReadOnlyDictionary<string, SystemRelation> All { get; } = Declarations
        .ReplaceLineEndings("\n").Replace("\n  ", " ", StringComparison.Ordinal).Split('\n').Select(Parse)
        .ToDictionary(it => $"{it.Schema}.{it.Name}");

    public static long OidOf(string name) => All[$"{SchemaNames.Catalog}.{name}"].Oid;

    /// <param name="typeOf">Returns the type with which a column of a declared type is shown.</param>
    public Relation With(IEnumerable<CatalogRow> rows, Func<SqlType, SqlType> typeOf)
    {
        var indexes = Columns.Index().ToDictionary(it => it.Item.Name, it => it.Index);
        Datum[] empty = [.. Columns.Select(column => column.IsNotNull ? EmptyValue(column.Type) : default)];
        var columns = Columns.Select(column => new Column(column.Name, typeOf(column.Type)))
            .Append(new Column(Relation.TableOid, SystemTypes.Oid));
        return new Relation($"{Schema}.{Name}", ObjectKind.Table, [.. columns]) { Rows = [.. rows.Select(ValuesOf)] };

        Datum[] ValuesOf(CatalogRow row)
        {
            Datum[] values = [.. empty, Datum.Of(Oid)];
            foreach (var (column, value) in row)
                values[indexes[column]] = DatumOf(value);
            return values;
        }
    }

    private static Datum DatumOf(object? value) => value switch
    {
        null => default,
        string text => Datum.Of(text),
        double number => Datum.Of(number),
        IEnumerable<int> numbers => Datum.Of([.. numbers.Select(number => Datum.Of(number))]),
        _ => Datum.Of(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
    };

    private static Datum EmptyValue(SqlType type) => type.Kind switch
    {
        TypeKind.Text or TypeKind.Bytea => Datum.Of(""),
        TypeKind.Real => Datum.Of(0.0),
        TypeKind.Array => Datum.Of(Array.Empty<Datum>()),
        _ => Datum.Of(0),
    };

    private static SystemRelation Parse(string line)
    {
        var words = line.Split(' ');
        var name = words[0].Split('.');
        var columns = words[3..].Select(word => word.TrimEnd('!').Split(':') is [var column, var type]
            ? new Column(column, PgType.Named(type)!.Type) { IsNotNull = word[^1] == '!' }
            : throw new InvalidOperationException($"{word} is no column."));
        return new SystemRelation(name.Length > 1 ? name[0] : SchemaNames.Catalog, name[^1],
            long.Parse(words[1], CultureInfo.InvariantCulture), words[2], [.. columns]);
    }
}
