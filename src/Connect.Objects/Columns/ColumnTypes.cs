using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Columns;

/// <summary>The types that Avro, Parquet and Iceberg have in common. Their labels are Iceberg's names.</summary>
internal static class ColumnTypes
{
    public const int MaxPrecision = 38;

    /// <summary>The microseconds of a timestamp have 64 bits, and the largest numbers stand for infinity.</summary>
    private const long MaxSeconds = 9_223_372_036_824;

    public static readonly DataType Boolean = new(LogicalKind.Boolean) { Label = "boolean" };
    public static readonly DataType Int = new(LogicalKind.Integer) { Label = "int", Bits = 32 };
    public static readonly DataType Long = new(LogicalKind.Integer) { Label = "long", Bits = 64 };
    public static readonly DataType Float = new(LogicalKind.Float) { Label = "float", Bits = 32 };
    public static readonly DataType Double = new(LogicalKind.Float) { Label = "double", Bits = 64 };
    public static readonly DataType Date = new(LogicalKind.Date) { Label = "date" };
    public static readonly DataType Time =
        new(LogicalKind.Time) { Label = "time", Scale = 6, Range = (0, Temporal.SecondsPerDay - 1) };
    public static readonly DataType Timestamp =
        new(LogicalKind.Timestamp) { Label = "timestamp", Scale = 6, Range = (-MaxSeconds, MaxSeconds) };
    public static readonly DataType TimestampTz =
        Timestamp with { Kind = LogicalKind.ZonedTimestamp, Label = "timestamptz" };
    public static readonly DataType String = new(LogicalKind.String) { Label = "string" };
    public static readonly DataType Uuid = new(LogicalKind.Uuid) { Label = "uuid" };
    public static readonly DataType Binary = new(LogicalKind.Bytes) { Label = "binary" };
    public static readonly DataType Struct = new(LogicalKind.Struct) { Label = "struct" };
    public static readonly DataType List = new(LogicalKind.Array) { Label = "list" };
    public static readonly DataType Map = new(LogicalKind.Map) { Label = "map" };

    /// <summary>A field without a declared type has only been null. Files store it as a string.</summary>
    public static readonly DataType Unknown = String with { IsInferred = true };

    /// <summary>Such a field has only been a struct without fields. Files store it as the string {}.</summary>
    public static readonly DataType Empty = Unknown with { Label = "empty struct" };

    private static readonly DataType[] Primitives =
        [Boolean, Int, Long, Float, Double, Date, Time, Timestamp, TimestampTz, String, Uuid, Binary];

    public static DataType Decimal(int precision, int scale) =>
        new(LogicalKind.Decimal) { Label = $"decimal({precision}, {scale})", Precision = precision, Scale = scale };

    /// <summary>Returns the type without parameters or children that has a label; null if there is none.</summary>
    public static DataType? Named(string label) => Array.Find(Primitives, type => type.Label == label);
}
