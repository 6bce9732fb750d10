using System.Globalization;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Maps between SQL's types and the logical types of records.</summary>
internal static class LogicalMapping
{
    /// <summary>The type of a column that is inferred from a field.</summary>
    public static SqlType TypeOf(Schema schema) => schema.Logical switch
    {
        { Kind: LogicalKind.Boolean } => SqlType.Boolean,
        { Kind: LogicalKind.Integer, Bits: <= 16 } => SqlType.SmallInt,
        { Kind: LogicalKind.Integer, Bits: 32 } => SqlType.Integer,
        { Kind: LogicalKind.Integer } => SqlType.BigInt,
        { Kind: LogicalKind.Float, Bits: 32 } => SqlType.Real,
        { Kind: LogicalKind.Float } => SqlType.Double,
        { Kind: LogicalKind.Decimal } => SqlType.Numeric,
        { Kind: LogicalKind.Bytes } => SqlType.Bytea,
        { Kind: LogicalKind.Date } => SqlType.Date,
        { Kind: LogicalKind.Time } => SqlType.Time,
        { Kind: LogicalKind.Timestamp } => SqlType.Timestamp,
        { Kind: LogicalKind.ZonedTimestamp } => SqlType.TimestampTz,
        { Kind: LogicalKind.Duration or LogicalKind.Interval } => SqlType.Interval,
        { Kind: LogicalKind.ZonedTime or LogicalKind.Bits } => SqlType.Text,
        { Kind: LogicalKind.Uuid } => SqlType.Uuid,
        { Kind: LogicalKind.Json } => SqlType.Json,
        _ when SchemaTypes.LabelsOf(schema) is { } labels => SqlType.Enum(labels),
        _ when schema.Items is { } items => SqlType.ArrayOf(TypeOf(items)),
        _ when schema.Values is { } values => SqlType.MapOf(TypeOf(values)),
        _ when schema.Fields is { } fields => fields.Count > 0 ? SqlType.StructOf(FieldsOf(schema)) : SqlType.Json,
        _ => SqlType.Text,
    };

    /// <summary>Whether a field comes from a column of type character(n).</summary>
    public static bool IsPadded(DataType field) => field.SourceType is "BPCHAR" or "CHAR" or "NCHAR";

    /// <summary>The schema of a relation's rows within that of its values.</summary>
    public static Schema? RowOf(Relation relation, Schema? value) =>
        relation.IsDebezium && value?.IndexOf("after") is >= 0 and var after ? value.Fields![after].Schema : value;

    public static IEnumerable<SqlField> FieldsOf(Schema schema) =>
        (schema.Fields ?? []).Select(field => new SqlField(field.Name, TypeOf(field.Schema)));

    /// <summary>A column as the target of <see cref="Fit"/>.</summary>
    public static DataType TargetOf(SqlType type)
    {
        const long FirstSecond = -62_135_596_800, LastSecond = 253_402_300_799; // the years 1 to 9999
        var digits = type.Precision ?? 6;
        DataType target = type.Kind switch
        {
            TypeKind.Boolean => new(LogicalKind.Boolean),
            TypeKind.SmallInt => new(LogicalKind.Integer) { Bits = 16 },
            TypeKind.Integer => new(LogicalKind.Integer) { Bits = 32 },
            TypeKind.BigInt => new(LogicalKind.Integer) { Bits = 64 },
            TypeKind.Numeric => new(LogicalKind.Decimal) { Precision = type.Precision, Scale = type.Scale },
            TypeKind.Real => new(LogicalKind.Float) { Bits = 32 },
            TypeKind.Double => new(LogicalKind.Float) { Bits = 64 },
            TypeKind.Text => new(LogicalKind.String) { Length = type.Precision },
            TypeKind.Bytea => new(LogicalKind.Bytes),
            TypeKind.Time => new(LogicalKind.Time) { Scale = digits, Range = (0, Temporal.SecondsPerDay) },
            TypeKind.Interval => new(LogicalKind.Interval) { Scale = digits },
            TypeKind.Date => new(LogicalKind.Date) { Range = (FirstSecond, LastSecond) },
            TypeKind.Timestamp => new(LogicalKind.Timestamp) { Scale = digits, Range = (FirstSecond, LastSecond) },
            TypeKind.TimestampTz =>
                new(LogicalKind.ZonedTimestamp) { Scale = digits, Range = (FirstSecond, LastSecond) },
            _ => new(LogicalKind.Other),
        };
        return target with { Label = $"{type}", HasInfinity = type.IsTimestamp || type.Kind == TypeKind.Date };
    }

    /// <summary>The schema of a record with these fields, in Debezium's types.</summary>
    /// <param name="name">Also begins the names of the structs in it, which Avro wants to be distinct.</param>
    public static Schema SchemaOf(string name, IEnumerable<SqlField> fields) => Schema.Struct(name, null,
        [.. fields.Select((field, i) => new Field(field.Name, SchemaOf(field.Type, $"{name}_{i + 1}")))]);

    public static Schema Decimal(int scale, int? precision) =>
        Schema.Bytes.Named("org.apache.kafka.connect.data.Decimal", 1,
        [
            ("scale", scale.ToString(CultureInfo.InvariantCulture)),
            .. precision is { } digits ? [("connect.decimal.precision", digits.ToString(CultureInfo.InvariantCulture))]
                : Array.Empty<(string, string)>(),
        ]);

    /// <param name="name">A type of the package io.debezium.time.</param>
    public static Schema Time(Schema physical, string name) => physical.Named($"io.debezium.time.{name}");

    private static Schema SchemaOf(SqlType type, string name) => (type.Kind switch
    {
        TypeKind.Boolean => Schema.Boolean,
        TypeKind.SmallInt => Schema.Int16,
        TypeKind.Integer => Schema.Int32,
        TypeKind.BigInt => Schema.Int64,
        TypeKind.Numeric when type.Scale is { } scale => Decimal(scale, type.Precision),
        TypeKind.Numeric => Schema.Struct(
            "io.debezium.data.VariableScaleDecimal", 1, new("scale", Schema.Int32), new("value", Schema.Bytes)),
        TypeKind.Real => Schema.Float,
        TypeKind.Double => Schema.Double,
        TypeKind.Bytea => Schema.Bytes,
        TypeKind.Uuid => Schema.String.Named("io.debezium.data.Uuid"),
        TypeKind.Json => Schema.String.Named("io.debezium.data.Json"),
        TypeKind.Time => Time(Schema.Int64, "MicroTime"),
        TypeKind.Interval => Time(Schema.Int64, "MicroDuration"),
        TypeKind.Date => Time(Schema.Int32, "Date"),
        TypeKind.Timestamp => Time(Schema.Int64, "MicroTimestamp"),
        TypeKind.TimestampTz => Time(Schema.String, "ZonedTimestamp"),
        TypeKind.Array when type is { Dimensions: { } length, Element.Kind: TypeKind.Real } =>
            SchemaTypes.VectorOf(length),
        TypeKind.Array => Schema.ArrayOf(SchemaOf(type.Element!, name)),
        TypeKind.Map => Schema.MapOf(Schema.String, SchemaOf(type.Element!, name)),
        TypeKind.Struct => SchemaOf(name, type.Fields),
        _ => Schema.String,
    }).AsOptional();
}
