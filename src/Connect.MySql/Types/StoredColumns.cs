using Millrace.Connect.MySql.Binlog;

namespace Millrace.Connect.MySql.Types;

/// <summary>Relates the columns of a table map to column definitions.</summary>
internal static class StoredColumns
{
    private const string Binary = "binary";
    private static readonly string[] BlobSizes = ["tiny", "", "medium", "long"];

    private static readonly string[] Geometries =
    [
        "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon",
        "geometrycollection",
    ];

    /// <summary>Describes how the stored column contradicts its definition; null if it does not.</summary>
    public static string? Mismatch(ColumnReader reader, BinlogColumn stored, Charsets charsets)
    {
        var (column, family) = (reader.Column, reader.Family);
        if (column.Hidden)
            return null;
        if (stored.Name is { } name && !name.Equals(column.Name, StringComparison.OrdinalIgnoreCase))
            return $"is named {name} in the binlog";
        if (stored.Type is FieldType.Time or FieldType.DateTime or FieldType.Timestamp && column.Length > 0)
            return "has MariaDB 5.3's storage format, which ALTER TABLE ... FORCE converts";
        if (!Fits(column, family, stored))
            return $"is a {column.Type}, but a {Definition(stored, null).Type} or of another size in the binlog";
        if (family == TypeFamily.Integer && stored.IsUnsigned is { } isUnsigned
            && isUnsigned != (column.Unsigned || column.Zerofill))
            return $"is {(isUnsigned ? "unsigned" : "signed")} in the binlog";
        if (stored.Labels is { } labels && labels.Count != column.Labels.Count)
            return $"has {column.Labels.Count} values, but {labels.Count} in the binlog";
        var expected = family == TypeFamily.Binary ? Binary : family == TypeFamily.Text ? column.Charset : null;
        return expected is not null && stored.Collation is { } collation
            && !Charsets.AreSame(expected, charsets.NameOf(collation))
            ? $"has the character set {expected}, but {charsets.NameOf(collation)} in the binlog" : null;
    }

    /// <summary>The definition as far as the table map tells it, with a string's length in bytes.</summary>
    public static DeclaredColumn Definition(BinlogColumn stored, string? charset)
    {
        var (isBinary, meta) = (charset == Binary, stored.Meta);
        (string Type, int? Length) found = stored.Type switch
        {
            FieldType.Tiny => ("tinyint", null),
            FieldType.Short => ("smallint", null),
            FieldType.Int24 => ("mediumint", null),
            FieldType.Long => ("int", null),
            FieldType.LongLong => ("bigint", null),
            FieldType.Year => ("year", null),
            FieldType.Decimal => ("decimal", meta >> 8),
            FieldType.Float => ("float", null),
            FieldType.Double => ("double", null),
            FieldType.Bit => ("bit", meta),
            FieldType.Date => ("date", null),
            FieldType.Time or FieldType.Time2 => ("time", meta),
            FieldType.DateTime or FieldType.DateTime2 => ("datetime", meta),
            FieldType.Timestamp or FieldType.Timestamp2 => ("timestamp", meta),
            FieldType.Enum => ("enum", null),
            FieldType.Set => ("set", null),
            FieldType.VarChar or FieldType.CompressedVarChar => (isBinary ? "varbinary" : "varchar", meta),
            FieldType.Blob or FieldType.CompressedBlob => (BlobSizes[meta - 1] + (isBinary ? "blob" : "text"), null),
            FieldType.Json or FieldType.TypedArray => ("json", null),
            FieldType.Geometry => (Geometries[stored.GeometryType ?? 0], null),
            FieldType.Vector => ("vector", null),
            _ => (isBinary ? Binary : "char", meta),
        };
        return new DeclaredColumn(stored.Name ?? "", found.Type)
        {
            Length = found.Length,
            Scale = stored.Type == FieldType.Decimal ? meta & 0xFF : null,
            Unsigned = stored.IsUnsigned == true && stored.Type != FieldType.Year,
            NotNull = !stored.IsNullable,
            Charset = isBinary ? null : charset,
        };
    }

    private static bool Fits(DeclaredColumn column, TypeFamily family, BinlogColumn stored)
    {
        var other = Definition(stored, null);
        return family switch
        {
            TypeFamily.Decimal => other.Type == column.Type && other.Scale == (column.Scale ?? 0)
                && other.Length == (column.Length is > 0 ? column.Length : 10),
            TypeFamily.Bit => other.Type == column.Type && other.Length == Math.Max(column.Length ?? 1, 1),
            TypeFamily.Time or TypeFamily.DateTime or TypeFamily.Timestamp =>
                other.Type == column.Type && other.Length == (column.Length ?? 0),
            TypeFamily.Double => stored.Type == (column is { Type: "float", Scale: not null }
                ? FieldType.Float : FieldType.Double),
            // The server widens string types by itself, as when it converts a table to another character set.
            TypeFamily.Text or TypeFamily.Binary => other.Family() == TypeFamily.Text,
            TypeFamily.Geometry => stored.Type == FieldType.Geometry,
            TypeFamily.Vector => stored.Type is FieldType.Vector or FieldType.VarChar or FieldType.Blob,
            TypeFamily.Uuid or TypeFamily.Inet6 => stored is { Type: FieldType.String, Meta: 16 },
            TypeFamily.Inet4 => stored is { Type: FieldType.String, Meta: 4 },
            _ => other.Type == column.Type,
        };
    }
}
