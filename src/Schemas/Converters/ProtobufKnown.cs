using System.Numerics;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>A message of Google or Confluent that stands for one value, such as a timestamp or a decimal.</summary>
/// <param name="Schema">The value's type.</param>
/// <param name="Raise">Makes the value of the message's fields.</param>
/// <param name="Lower">Makes the fields of the value.</param>
internal sealed record ProtobufKnown(Schema Schema, Func<Value[], Value> Raise, Func<Value, Value[]> Lower)
{
    private static readonly Schema VariableScale = Schema.Struct("io.debezium.data.VariableScaleDecimal", 1,
        new Field("scale", Schema.Int32), new Field("value", Schema.Bytes));

    /// <summary>The nanoseconds in one unit of a time, whose last field has the nanoseconds; 1 for other types.
    /// </summary>
    public long Unit { get; private init; } = 1;

    /// <param name="message">The message's full name.</param>
    /// <param name="parameters">The options of the field that has this type.</param>
    /// <param name="hasNanos">Whether a time counts nanoseconds instead of microseconds.</param>
    /// <returns>Null for any other message.</returns>
    public static ProtobufKnown? Of(string message, IReadOnlyDictionary<string, string> parameters, bool hasNanos)
    {
        var unit = TimeUnits.Debezium + (hasNanos && !parameters.ContainsKey("connect.name") ? "Nano" : "Micro");
        var isKafkas = parameters.GetValueOrDefault("connect.name") is LogicalTypes.Time or LogicalTypes.Timestamp;
        return message switch
        {
            ".confluent.type.Decimal" => Decimal(Number("scale"), Number("precision")),
            ".google.type.Date" => new(Schema.Int32.Named(LogicalTypes.Date),
                date => Value.Of(checked((int)Gregorian.DayOf(date[0].AsInt64, date[1].AsInt64, date[2].AsInt64))),
                value => Gregorian.DateOf(value.AsInt64) is var (year, month, day) ? Numbers(year, month, day) : []),
            ".google.type.TimeOfDay" => TimeOfDay(isKafkas ? Schema.Int32.Named(LogicalTypes.Time)
                : Schema.Int64.Named(unit + "Time")),
            ".google.protobuf.Timestamp" => Seconds(
                Schema.Int64.Named(isKafkas ? LogicalTypes.Timestamp : unit + "Timestamp")),
            ".google.protobuf.Duration" => Seconds(Schema.Int64.Named(unit + "Duration")),
            _ => null,
        };

        int? Number(string name) => int.TryParse(parameters.GetValueOrDefault(name), out var number) ? number : null;
    }

    private static Value[] Numbers(params long[] numbers) => Array.ConvertAll(numbers, Value.Of);

    private static ProtobufKnown Decimal(int? scale, int? precision)
    {
        if (scale is not { } known)
            return new(VariableScale, parts => Value.Of(new Struct(VariableScale, [parts[2], parts[0]])),
                value => [value.Struct!.Values[1], default, value.Struct.Values[0]]);
        var schema = LogicalTypes.Decimal(known, precision);
        return new(schema, parts => parts[2].AsInt64 == known && !parts[0].AsBytes.IsEmpty ? parts[0]
                : Coercion.Rescaled(
                    schema, VariableScale.Logical.ReadNumber(Value.Of(new Struct(VariableScale,
                        [parts[2], parts[0]])))),
            value => [value, Value.Of(Digits(value)), Value.Of(known)]);

        static int Digits(Value unscaled) => BigInteger.Abs(new BigInteger(unscaled.AsBytes.Span, isBigEndian: true))
            .ToString(System.Globalization.CultureInfo.InvariantCulture).Length;
    }

    private static ProtobufKnown TimeOfDay(Schema schema)
    {
        var (unit, perSecond) = (schema.Logical.NanosPerUnit, Temporal.NanosPerSecond / schema.Logical.NanosPerUnit);
        return new(schema, time => Value.Of(checked(
                (time[0].AsInt64 * 3600 + time[1].AsInt64 * 60 + time[2].AsInt64) * perSecond
                    + time[3].AsInt64 / unit)),
            value => Math.DivRem(value.AsInt64, perSecond) is var (seconds, rest)
                ? Numbers(seconds / 3600, seconds / 60 % 60, seconds % 60, rest * unit) : [])
        { Unit = unit };
    }

    /// <summary>The nanoseconds of a timestamp count forward, and those of a duration have its sign.</summary>
    private static ProtobufKnown Seconds(Schema schema)
    {
        var (unit, perSecond) = (schema.Logical.NanosPerUnit, Temporal.NanosPerSecond / schema.Logical.NanosPerUnit);
        var isDuration = schema.Logical.Kind == LogicalKind.Duration;
        return new(schema,
            time => Value.Of(checked((long)((Int128)time[0].AsInt64 * perSecond + time[1].AsInt64 / unit))),
            value => Math.DivRem(value.AsInt64, perSecond) is var (seconds, rest) && rest < 0 && !isDuration
                ? Numbers(seconds - 1, (rest + perSecond) * unit) : Numbers(seconds, rest * unit))
        { Unit = unit };
    }
}
