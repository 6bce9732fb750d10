using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Formats;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Gives the fields of a database's rows their SQL types.</summary>
internal static class CapturedColumns
{
    private const int MaxDigits = 1000, MaxPadding = 10_485_760;

    /// <summary>The columns of a captured table. They have the database's padding and scale, which show in results.
    /// </summary>
    public static List<StoredColumn> Of(Schema row, IReadOnlyList<string> key) =>
    [
        .. from field in row.Fields!
           let column = new SqlField(field.Name, LogicalMapping.TypeOf(field.Schema))
           let isKey = key.Contains(field.Name)
           let type = DataType.Of(field.Schema) switch
           {
               { Kind: LogicalKind.Decimal, Precision: > 0 and <= MaxDigits, Scale: >= 0 } it
                   when it.Scale <= it.Precision => SqlType.Numeric with { Precision = it.Precision, Scale = it.Scale },
               var it when isKey || it is { SourceType: "BPCHAR", Length: <= MaxPadding } => KeyTypeOf(column, row),
               _ => column.Type,
           }
           select new StoredColumn(field.Name, $"{type}", isKey),
    ];

    /// <summary>A key keeps its padding, so its type must be the one that ignores that in comparisons.</summary>
    public static SqlType KeyTypeOf(SqlField column, Schema row)
    {
        var type = DataType.Of(row.IndexOf(column.Name) is >= 0 and var at ? row.Fields![at].Schema : null);
        return column.Type.Kind == TypeKind.Text && LogicalMapping.IsPadded(type)
            ? SqlType.Text with { IsPadded = true, Precision = type.Length } : column.Type;
    }
}
