using System.Globalization;
using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Warehouses;

/// <summary>
/// Turns a value that is not null into the text of a column's type. A warehouse reports a bad value late and without
/// its row, so whatever it would refuse or round throws <see cref="FormatException"/> here. Immutable.
/// </summary>
internal sealed class Cells(Loss allowed)
{
    /// <summary>The seconds of the years 1 to 9999.</summary>
    private static readonly (long Min, long Max) Years = (-62_135_596_800, 253_402_300_799);

    public static DataType Double { get; } = new(LogicalKind.Float) { Bits = 64 };

    public static Schema JsonNumber { get; } = Schema.Double with { IsInferred = true };

    /// <param name="digits">The digits of a second's fraction that the column keeps.</param>
    public static DataType TimeType(LogicalKind kind, int digits) => new(kind)
    {
        Scale = digits,
        Range = kind == LogicalKind.Time ? (0, Temporal.SecondsPerDay - 1) : Years,
    };

    /// <summary>Whether an exception of a conversion means that the record cannot be written.</summary>
    public static bool IsRefusal(Exception error) => error is FormatException or OverflowException or JsonException;

    public static Task RejectAsync(SinkBatch batch, SinkRecord record, Exception refusal) =>
        batch.RejectAsync(record, (refusal as FieldException)?.Field, refusal.Message);

    /// <summary>A float is a JSON number, NaN, inf or -inf; bytes are Base64; times are in ISO 8601.</summary>
    public string Text(Schema? schema, Value value, DataType to)
    {
        var from = DataType.Of(schema);
        if (to.Kind == LogicalKind.String)
        {
            var text = Logical.Text(schema, value)!;
            if (text.Length > to.Length)
                Fit.Require(from, value.Kind < DataKind.Array ? value : Value.Of(text), to);
            return text;
        }
        TypedTargets.Require(from, value, to, allowed);
        try
        {
            return to.Kind switch
            {
                LogicalKind.Integer or LogicalKind.Decimal => Number(from, value, to.Scale ?? 0),
                LogicalKind.Float => Float(from, value),
                LogicalKind.Boolean => bool.Parse(value.Text!) ? "true" : "false",
                LogicalKind.Bytes => Base64(TypedTargets.ReadBytes(from, value), to),
                _ => Time(TypedTargets.ReadTime(from, value, to, allowed), to),
            };
        }
        catch (Exception e) when (e is OverflowException or FormatException and not ConversionException)
        {
            // The messages of .NET's parsers quote the value, which may be secret.
            throw new ConversionException(from, to, e is OverflowException ? Loss.Overflow : Loss.Mismatch);
        }
    }

    /// <summary>Checks a number that a warehouse stores as a double in a JSON document.</summary>
    public void RequireDouble(Schema? schema, Value number) =>
        Fit.Require(DataType.Of(schema), number, Double, allowed);

    private static string Number(DataType from, Value value, int scale)
    {
        if (value.Kind == DataKind.Integer)
            return value.Text!;
        var number = from.ReadNumber(value);
        scale = Math.Clamp(number.Scale, 0, scale);
        var text = new ExactNumber(number.At(scale), scale).ToString();
        return scale == 0 ? text : text.TrimEnd('0').TrimEnd('.');
    }

    private static string Float(DataType from, Value value)
    {
        var number = from.Kind == LogicalKind.Decimal || value.Kind == DataKind.String
            ? double.Parse(from.ReadNumber(value).ToString(), CultureInfo.InvariantCulture) : value.AsDouble;
        return double.IsInfinity(number) ? (number > 0 ? "inf" : "-inf")
            : number.ToString("R", CultureInfo.InvariantCulture);
    }

    private static string Base64(ReadOnlyMemory<byte> bytes, DataType to) =>
        bytes.Length > to.Length ? throw new OverflowException() : Convert.ToBase64String(bytes.Span);

    /// <summary>An infinite time becomes the column's first or last. One without an offset is in UTC.</summary>
    private static string Time(Temporal time, DataType to)
    {
        if (time.Infinity != 0)
        {
            time = time.Infinity < 0 ? new Temporal(to.Kind, to.Range!.Value.Min, 0, null)
                : new Temporal(to.Kind, to.Range!.Value.Max, (int)Temporal.NanosPerSecond - 1, null);
        }
        if (to.Kind == LogicalKind.ZonedTimestamp && time.OffsetSeconds % 60 != 0)
            time = time.ToUtc();
        var unit = (int)ExactNumber.PowerOfTen(9 - (to.Scale ?? 0));
        var offset = to.Kind == LogicalKind.ZonedTimestamp ? time.OffsetSeconds ?? 0 : (int?)null;
        return new Temporal(to.Kind, time.Seconds, time.Nanos - time.Nanos % unit, offset).ToString()
            .Replace("Z", "+00:00", StringComparison.Ordinal);
    }
}
