using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>In ksqlDB's JSON and delimited text a date is a number of days, and a time one of milliseconds.</summary>
internal static class KsqlValues
{
    public static SqlType StoredType(SqlType type) => type.Kind switch
    {
        TypeKind.Date or TypeKind.Time or TypeKind.Timestamp or TypeKind.TimestampTz => SqlType.BigInt,
        TypeKind.Array or TypeKind.Map => type with { Element = StoredType(type.Element!) },
        TypeKind.Struct => SqlType.StructOf(type.Fields.Select(it => new SqlField(it.Name, StoredType(it.Type)))),
        _ => type,
    };

    /// <summary>The type with the names that its structs' fields have in records.</summary>
    public static SqlType Renamed(SqlType type, RecordLayout layout) => type.Kind switch
    {
        TypeKind.Array or TypeKind.Map => type with { Element = Renamed(type.Element!, layout) },
        TypeKind.Struct => SqlType.StructOf(
            type.Fields.Select(field => new SqlField(layout.FieldOf(field.Name), Renamed(field.Type, layout)))),
        _ => type,
    };

    public static Datum Store(Datum value, SqlType type) =>
        Convert(value, type, static time => Times.Floor(Times.Checked(time), Times.Millisecond) / Times.Millisecond);

    /// <exception cref="SqlException">A time is out of range.</exception>
    public static Datum Load(Datum value, SqlType type) =>
        Convert(value, type, static millis => Times.Checked((Int128)millis * Times.Millisecond));

    private static Datum Convert(Datum value, SqlType type, Func<long, long> convert)
    {
        if (value.IsNull)
            return value;
        if (type.Kind == TypeKind.Date)
            return Datum.Of(Times.Checked((Int128)value.Long * Times.Day) / Times.Day);
        if (type.Kind == TypeKind.Time || type.IsTimestamp)
            return Datum.Of(convert(value.Long));
        if (type.Kind is not (TypeKind.Array or TypeKind.Map or TypeKind.Struct))
            return value;
        var items = (Datum[])value.Items.Clone();
        for (var i = 0; i < items.Length; i++)
        {
            if (type.Kind != TypeKind.Map || i % 2 == 1)
                items[i] = Convert(items[i], type.Element ?? type.Fields[i].Type, convert);
        }
        return Datum.Of(items);
    }
}
