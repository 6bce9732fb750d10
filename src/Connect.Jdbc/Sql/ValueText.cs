using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>
/// Turns a field's value into the text that a column's type parses: exact numbers, ISO 8601, hexadecimal bytes, JSON
/// and PostgreSQL's literals. A value that would change throws <see cref="ConversionException"/>, unless its loss is
/// allowed.
/// </summary>
/// <param name="zone">The zone in which an instant is written to a column without one.</param>
internal sealed class ValueText(SqlDialect dialect, TimeZoneInfo zone, Loss allowed)
{
    public string? Of(Schema schema, Value value, DataType to)
    {
        if (value.IsNull)
            return null;
        var from = schema.Logical;
        if (value.Verbatim is { } verbatim)
            return CheckedVerbatim(from, verbatim, to);
        var text = to.Kind switch
        {
            LogicalKind.Integer or LogicalKind.Decimal or LogicalKind.Float => NumberText(from, value, to),
            _ when to.IsTemporal => TimeText(from, value, to),
            LogicalKind.Bytes => Convert.ToHexString(Bytes(schema, value, to).Span),
            _ => Checked(schema, value, to, OtherText(schema, value, to)),
        };
        if (to.Subtype is not null)
            Require(from, to, dialect.LossOf(from, value, to));
        return dialect.Adjust(to, text);
    }

    /// <summary>Whether a column parses the text that a source database has for a field.</summary>
    private static bool IsSourceType(DataType from, DataType to) => from.Kind == to.Kind || to.Kind == LogicalKind.Other
        || (from.Kind, to.Kind) is (LogicalKind.Duration, LogicalKind.Interval)
        || to is { Kind: LogicalKind.String, Length: null };

    /// <summary>The column may have fewer digits than the source's, also in the elements of an array.</summary>
    private string CheckedVerbatim(DataType from, string text, DataType to)
    {
        if (!IsSourceType(from, to))
            throw new FormatException($"a value of type {from} does not fit type {to}: {Value.VerbatimProblem}");
        var limited = to.Kind == LogicalKind.Array ? to.Element : to;
        if (limited is not ({ IsNumeric: true } or { IsTemporal: true }))
            return text;
        foreach (var item in text.Split(['{', '}', ',', '"'], StringSplitOptions.RemoveEmptyEntries))
            Require(from, to, Fit.Check(DataType.Of(null), Value.Of(item), limited)
                & (Loss.Rounding | Loss.Truncation | Loss.TimeZone));
        return text;
    }

    private void Require(DataType from, DataType to, Loss loss)
    {
        if ((loss & ~allowed) is var refused and not Loss.None)
            throw new ConversionException(from, to, refused);
    }

    private string NumberText(DataType from, Value value, DataType to)
    {
        if (from.Kind == LogicalKind.Decimal && to.Kind == LogicalKind.Decimal)
        {
            var exact = from.ReadNumber(value);
            Require(from, to, Fit.Check(exact, to));
            return exact.ToString();
        }
        Fit.Require(from, value, to, allowed);
        if (value.Kind == DataKind.Boolean)
            return value.AsBoolean ? "1" : "0";
        if (value.Kind == DataKind.Integer || (value.Kind == DataKind.Number && to.Kind == LogicalKind.Float))
            return value.Text!;
        var number = from.ReadNumber(value);
        return to.Kind == LogicalKind.Integer ? number.At(0).ToString(CultureInfo.InvariantCulture)
            : to.Kind == LogicalKind.Float && number.Special is null ? from.Text(value)! : number.ToString();
    }

    private string TimeText(DataType from, Value value, DataType to)
    {
        if (value.Kind is DataKind.Integer or DataKind.Number && !from.IsTemporal)
            throw new FormatException($"a value of type {from} does not fit type {to}: it is a number without a "
                + "logical type, so its unit is unknown. Read the topic with schemas, or use TimestampConverter");
        if (to.Kind == LogicalKind.Interval)
            return IntervalText(from, value, to);
        if (!from.IsTemporal && Fit.Check(from, value, to) is var loss and (Loss.Guess or Loss.Mismatch))
        {
            Require(from, to, loss);
            return value.Text!;
        }
        var time = from.ReadTemporal(value);
        if (from.IsInstant && time.Infinity == 0 && to.Kind is LogicalKind.Date or LogicalKind.Timestamp)
            time = InZone(time.ToUtc());
        Require(from, to, Fit.Check(time, to));
        if (time.Infinity != 0 && !to.HasInfinity)
            time = to.Range is var (min, max) ? new Temporal(to.Kind, time.Infinity < 0 ? min : max, 0, null)
                : throw new ConversionException(from, to, Loss.Mismatch);
        var isZoned = to.Kind is LogicalKind.ZonedTime or LogicalKind.ZonedTimestamp;
        time = time with { Kind = to.Kind, OffsetSeconds = isZoned ? time.OffsetSeconds ?? 0 : null };
        return (to.Kind == LogicalKind.ZonedTimestamp ? time.ToUtc() : time).ToString();
    }

    private string IntervalText(DataType from, Value value, DataType to)
    {
        // Text such as "1 day" has only one reading, which the database knows.
        var loss = Fit.Check(from, value, to);
        Require(from, to, from.IsTemporal ? loss : loss & ~Loss.Guess);
        return from.Kind == LogicalKind.Interval ? from.ReadInterval(value).ToString()
            : from.IsTemporal ? from.ReadTemporal(value).ToString() : value.Text!;
    }

    /// <summary>The local time of an instant in UTC. Years that .NET lacks have the offset of its nearest.</summary>
    private Temporal InZone(Temporal utc)
    {
        var (min, max) = SqlDialect.FourDigitYears;
        var offset = zone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(utc.Seconds, min, max)));
        return utc with { Seconds = utc.Seconds + (long)offset.TotalSeconds, OffsetSeconds = null };
    }

    /// <summary>With a guess, JSON without a schema has Base64, and any other text is its own bytes.</summary>
    private ReadOnlyMemory<byte> Bytes(Schema schema, Value value, DataType to)
    {
        var from = schema.Logical;
        Fit.Require(from, value, to, allowed);
        return from.Kind switch
        {
            LogicalKind.Bytes => value.AsBytes,
            LogicalKind.Bits => value.AsBytes.ToArray().Reverse().ToArray(), // the event's bytes are little-endian
            LogicalKind.Geometry or LogicalKind.Shape when value.Struct is { } shape => shape["wkb"].AsBytes,
            LogicalKind.String when from.IsInferred => value.AsBytes,
            _ => Encoding.UTF8.GetBytes(Logical.Text(schema, value)!),
        };
    }

    private string OtherText(Schema schema, Value value, DataType to) => (schema.Logical.Kind, to.Kind) switch
    {
        (LogicalKind.Json or LogicalKind.Map or LogicalKind.Struct, LogicalKind.Map) =>
            Literals.Hstore(Value.OfJson(Logical.Text(schema, value)!)),
        (LogicalKind.Boolean, not (LogicalKind.String or LogicalKind.Json)) => value.AsBoolean ? "1" : "0",
        (LogicalKind.Integer, LogicalKind.Bits) => Convert.ToString(value.AsInt64, 2),
        (LogicalKind.String, LogicalKind.Json) when schema.IsInferred && !IsJson(value) =>
            Encoding.UTF8.GetString(value.ToJson()),
        (LogicalKind.Bits, _) => Literals.Bits(value, schema.Logical.Length),
        (LogicalKind.Date or LogicalKind.Time or LogicalKind.Timestamp or LogicalKind.Duration, _) =>
            schema.Logical.ReadTemporal(value) is var time && time.Infinity == 0 && value.Kind == DataKind.String
                ? value.Text!.TrimEnd('Z') : time.ToString(),
        (LogicalKind.ZonedTime or LogicalKind.ZonedTimestamp or LogicalKind.Interval, _) => schema.Logical.Text(value)!,
        (LogicalKind.Geometry or LogicalKind.Shape, not LogicalKind.Json) => Shapes.Text(
            value.Struct ?? throw new FormatException("the value is not a geometry"), to.Kind == LogicalKind.Geometry),
        (LogicalKind.Vector, not LogicalKind.Json) when value.Struct is { } sparse => Literals.SparseVector(sparse),
        (LogicalKind.Array or LogicalKind.Vector, LogicalKind.Array) => ArrayText(schema, value, to.Element),
        (LogicalKind.Struct, LogicalKind.Struct) => "(" + string.Join(',', value.Struct!.Schema.Fields!.Zip(
            value.Struct.Values, (field, member) => member.IsNull ? "" : Member(field.Schema, member, null))) + ")",
        _ => Logical.Text(schema, value)!,
    };

    /// <summary>Checks the limits of the types for which <see cref="OtherText"/> has made a text.</summary>
    private string Checked(Schema schema, Value value, DataType to, string text)
    {
        var from = schema.Logical;
        if (to.Kind == LogicalKind.Boolean)
            Fit.Require(from, value, to, allowed);
        else if (to.Kind == LogicalKind.String && text.Length > to.Length)
            Require(from, to, Fit.Check(DataType.Of(null), Value.Of(dialect.Adjust(to, text)), to));
        else if (to is { Kind: LogicalKind.Json, Element: { } number })
            Require(from, to, JsonNumbers.LossOf(text, number));
        else if (to is { Kind: not (LogicalKind.Json or LogicalKind.Array), Element: { } element }
            && value.Kind == DataKind.Array && (from.Kind != LogicalKind.Vector || element.Bits < 32))
            foreach (var item in value.Items)
                Require(from, to, Fit.Check(DataType.Of(schema.Items), item, element));
        return text;
    }

    private static bool IsJson(Value text)
    {
        try
        {
            JsonDocument.Parse(text.Utf8).Dispose();
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private string ArrayText(Schema schema, Value array, DataType? element)
    {
        var items = array.Items.Select(item => item.Kind switch
        {
            DataKind.Null => "NULL",
            DataKind.Array when element is not ({ Kind: LogicalKind.Json } or { Element: not null }) =>
                ArrayText(schema.Items ?? schema, item, element),
            _ => Member(schema.Items ?? Schema.String, item, element),
        });
        var delimiter = element switch { { Label: "box" } => ';', { Kind: LogicalKind.Geometry } => ':', _ => ',' };
        return "{" + string.Join(delimiter, items) + "}";
    }

    /// <summary>An element of an array or a composite. If its type is unknown, it is taken to be of its own kind.
    /// </summary>
    private string Member(Schema schema, Value value, DataType? to) => Literals.Quoted(Of(schema, value,
        to is { Kind: not LogicalKind.Other } or { Element: not null } ? to : schema.Logical.Kind switch
        {
            LogicalKind.Integer or LogicalKind.Float => new DataType(LogicalKind.Other),
            LogicalKind.Duration => new DataType(LogicalKind.Interval) { HasInfinity = true },
            var kind => new DataType(kind) { HasInfinity = true },
        })!);
}
