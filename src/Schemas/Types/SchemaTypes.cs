using System.Globalization;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Types;

/// <summary>The one place that interprets the names and parameters of Kafka Connect's and Debezium's schemas.</summary>
public static class SchemaTypes
{
    internal const string Connect = "org.apache.kafka.connect.data.";
    internal const string Time = "io.debezium.time.";
    internal const string Data = "io.debezium.data.";
    private const string Source = "__debezium.source.column.";

    /// <summary>The parameter of a schema whose type has <see cref="DataType.KeepsKind"/>.</summary>
    public const string KeepsKind = "millrace.keeps.kind";

    /// <summary>An instant as text in ISO 8601, with its offset.</summary>
    public static Schema ZonedTimestamp { get; } = Schema.String.Named(Time + "ZonedTimestamp");

    private const string Dimensions = "millrace.dimensions";

    /// <summary>A vector of floats that states its length. Without the source's type it would be a halfvec.</summary>
    public static Schema VectorOf(int dimensions) => Schema.ArrayOf(Schema.Float).Named(Data + "FloatVector", 1,
        (Source + "type", "VECTOR"), (Dimensions, dimensions.ToString(CultureInfo.InvariantCulture)));

    /// <summary>The length that <see cref="VectorOf"/> has given a schema; null for any other schema.</summary>
    public static int? DimensionsOf(Schema schema) => Number(schema, Dimensions);

    /// <summary>Debezium lists an enum's labels with commas between them, and for MySQL escapes those within.
    /// </summary>
    public static IEnumerable<string>? LabelsOf(Schema schema) => schema.Name == Data + "Enum"
        && Parameter(schema, "allowed") is [_, ..] allowed
        ? allowed.Replace(@"\,", "\0").Split(',').Select(label => label.Replace('\0', ',')).Distinct() : null;

    extension(Schema schema)
    {
        /// <summary>The schema's logical type, which is resolved once for each schema object.</summary>
        public DataType Logical => schema.Resolved as DataType ?? (DataType)(schema.Resolved = Resolve(schema));
    }

    private static DataType Resolve(Schema schema)
    {
        var source = Parameter(schema, Source + "type")?.ToUpperInvariant();
        var type = OfTime(schema) ?? Named(schema) ?? Plain(schema, source);
        var subtype = schema.Name is { } name && name.StartsWith("io.debezium.", StringComparison.Ordinal)
            ? name[(name.LastIndexOf('.') + 1)..] : null;
        return type with
        {
            IsInferred = schema.IsInferred,
            KeepsKind = Parameter(schema, KeepsKind) is not null,
            SourceType = source,
            Subtype = subtype,
        };
    }

    private static DataType? OfTime(Schema schema) => schema.Name switch
    {
        Connect + "Date" or Time + "Date" =>
            new(LogicalKind.Date) { NanosPerUnit = Temporal.SecondsPerDay * Temporal.NanosPerSecond },
        Connect + "Time" or Time + "Time" => Counted(LogicalKind.Time, 3),
        Time + "MicroTime" => Counted(LogicalKind.Time, 6),
        Time + "NanoTime" => Counted(LogicalKind.Time, 9),
        Connect + "Timestamp" => Counted(LogicalKind.Timestamp, 3) with { IsInstant = true },
        Time + "Timestamp" => Counted(LogicalKind.Timestamp, 3),
        Time + "MicroTimestamp" => Counted(LogicalKind.Timestamp, 6),
        Time + "NanoTimestamp" => Counted(LogicalKind.Timestamp, 9),
        Time + "MicroDuration" => Counted(LogicalKind.Duration, 6),
        Time + "NanoDuration" => Counted(LogicalKind.Duration, 9),
        Time + "IsoDate" or Time + "StructuredDate" => new(LogicalKind.Date),
        Time + "IsoTime" or Time + "StructuredTime" => new(LogicalKind.Time),
        Time + "IsoTimestamp" or Time + "StructuredTimestamp" => new(LogicalKind.Timestamp),
        Time + "ZonedTime" or Time + "StructuredZonedTime" => new(LogicalKind.ZonedTime),
        Time + "ZonedTimestamp" or Time + "StructuredZonedTimestamp" =>
            new(LogicalKind.ZonedTimestamp) { IsInstant = true },
        Time + "Interval" or Time + "StructuredDuration" => new(LogicalKind.Interval),
        _ => null,
    };

    private static DataType Counted(LogicalKind kind, int digits) =>
        new(kind) { Scale = digits, NanosPerUnit = (long)ExactNumber.PowerOfTen(9 - digits) };

    private static DataType? Named(Schema schema) => schema.Name switch
    {
        Connect + "Decimal" => new(LogicalKind.Decimal)
        {
            Scale = Number(schema, "scale"),
            Precision = Number(schema, "connect.decimal.precision") is > 0 and var digits ? digits : null,
            IsUnscaledBytes = schema.Type == "bytes",
        },
        Data + "VariableScaleDecimal" => new(LogicalKind.Decimal),
        Data + "Uuid" => new(LogicalKind.Uuid),
        Data + "Json" => new(LogicalKind.Json),
        Data + "Xml" => new(LogicalKind.Xml),
        Data + "Bits" => new(LogicalKind.Bits) { Length = Number(schema, "length") },
        Data + "geometry.Geometry" or Data + "geometry.Geography" => new(LogicalKind.Geometry),
        Data + "geometry.Point" or Data + "geometry.Line" or Data + "geometry.Circle" => new(LogicalKind.Shape),
        Data + "DoubleVector" or Data + "FloatVector" or Data + "SparseVector" or Data + "SparseDoubleVector" =>
            new(LogicalKind.Vector),
        _ => null,
    };

    private static DataType Plain(Schema schema, string? source) => schema.Type switch
    {
        "boolean" => new(LogicalKind.Boolean),
        "int8" => new(LogicalKind.Integer) { Bits = 8 },
        "int16" => new(LogicalKind.Integer) { Bits = 16 },
        "int32" => new(LogicalKind.Integer) { Bits = 32 },
        "int64" => new(LogicalKind.Integer) { Bits = 64 },
        "float" or "float32" => new(LogicalKind.Float) { Bits = 32 },
        "double" or "float64" => new(LogicalKind.Float) { Bits = 64 },
        "bytes" => new(LogicalKind.Bytes),
        "array" => new(LogicalKind.Array),
        "map" => new(LogicalKind.Map),
        "struct" => new(LogicalKind.Struct),
        _ when source is "NUMERIC" or "DECIMAL" => new(LogicalKind.Decimal),
        _ when source is "VARCHAR" or "NVARCHAR" or "CHAR" or "NCHAR" or "BPCHAR" =>
            new(LogicalKind.String) { Length = Number(schema, Source + "length") is > 0 and var n ? n : null },
        _ => new(LogicalKind.String),
    };

    private static string? Parameter(Schema schema, string key) =>
        schema.Parameters?.FirstOrDefault(parameter => parameter.Key == key).Value;

    private static int? Number(Schema schema, string key) =>
        int.TryParse(Parameter(schema, key), CultureInfo.InvariantCulture, out var number) ? number : null;
}
