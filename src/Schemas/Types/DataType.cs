using System.Numerics;
using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Types;

/// <summary>
/// The logical type of a field or of a target's column, with the only accessors for times and numbers. A limit that is
/// null does not apply. An accessor throws <see cref="FormatException"/> or <see cref="OverflowException"/> for a value
/// that is not of the type. Immutable.
/// </summary>
public sealed record DataType(LogicalKind Kind)
{
    /// <summary>Debezium's numbers for infinite times are at least this far from zero.</summary>
    private const long InfiniteUnits = 9_223_372_036_825_200_000;
    private static readonly DataType Unknown = new(LogicalKind.String) { IsInferred = true };

    /// <summary>The width of an integer or a float.</summary>
    public int? Bits { get; init; }

    /// <summary>All digits of a decimal.</summary>
    public int? Precision { get; init; }

    /// <summary>The digits after the point of a decimal or of a time's seconds.</summary>
    public int? Scale { get; init; }

    /// <summary>The characters of text, or the bytes or bits of a binary type.</summary>
    public int? Length { get; init; }

    /// <summary>Whether a target pads text with spaces, so that trailing spaces are no part of a value.</summary>
    public bool IsPadded { get; init; }

    /// <summary>A target's smallest and largest integer, or <see cref="Temporal.Seconds"/>.</summary>
    public (long Min, long Max)? Range { get; init; }

    /// <summary>The type of a target's elements: those of an array or vector, or the numbers of a JSON document.
    /// </summary>
    public DataType? Element { get; init; }

    /// <summary>Whether a target takes infinite times, or decimals that are infinite or NaN.</summary>
    public bool HasInfinity { get; init; }

    /// <summary>Whether a timestamp is a point in time, rather than the reading of a local clock.</summary>
    public bool IsInstant { get; init; }

    /// <summary>Whether the type was guessed from one value, so that the field's next value may have another.</summary>
    public bool IsInferred { get; init; }

    /// <summary>Whether the type is a part of the value, as in a document, so that text of digits is no number.
    /// </summary>
    public bool KeepsKind { get; init; }

    /// <summary>The unit of a time that is a number; 0 for all other types.</summary>
    public long NanosPerUnit { get; init; }

    /// <summary>The column's type in the source database, in upper case, if the connector propagates it.</summary>
    public string? SourceType { get; init; }

    /// <summary>Tells Debezium's or a target's types of one kind apart, such as Point and Circle.</summary>
    public string? Subtype { get; init; }

    /// <summary>A target's own name of the type, for messages.</summary>
    public string? Label { get; init; }

    public bool IsNumeric => Kind is LogicalKind.Integer or LogicalKind.Float or LogicalKind.Decimal;

    public bool IsTemporal => Kind is >= LogicalKind.Date and <= LogicalKind.Interval;

    /// <summary>Whether this is Kafka Connect's own Date, Time or Timestamp, and none of Debezium's.</summary>
    public bool IsConnectTime => NanosPerUnit > 0 && Subtype is null;

    /// <summary>Whether a decimal is its unscaled value in bytes, which JSON has as Base64.</summary>
    internal bool IsUnscaledBytes { get; init; }

    /// <summary>The type of a schema. A value without one is treated like JSON without a schema.</summary>
    public static DataType Of(Schema? schema) => schema is null ? Unknown : schema.Logical;

    /// <summary>Reads a date, time or duration of any time.precision.mode, or ISO 8601 text.</summary>
    public Temporal ReadTemporal(Value value)
    {
        if (value.Kind == DataKind.Integer && NanosPerUnit > 0)
            return OfUnits(value.AsInt64);
        if (value.Struct is { } parts && IsTemporal && Kind != LogicalKind.Interval)
            return Temporal.OfParts(Kind, parts);
        if (value.Kind != DataKind.String || !Temporal.TryParse(value.Utf8.Span, out var time))
            throw new FormatException("the value is not a date or time in ISO 8601");
        if (!IsTemporal)
            return time;

        // Debezium's ISO types end in Z although they have no zone.
        var isLocal = Kind is LogicalKind.Date or LogicalKind.Time or LogicalKind.Timestamp;
        if (time.Infinity != 0 || (isLocal && time.OffsetSeconds == 0 && time.HasDate == (Kind != LogicalKind.Time)))
            return time with { Kind = Kind, OffsetSeconds = null };
        return time;
    }

    /// <summary>Reads an interval of any interval.handling.mode, a duration or a time.</summary>
    public Interval ReadInterval(Value value)
    {
        if (value.Struct is { } parts && Kind == LogicalKind.Interval)
            return Interval.OfParts(parts);
        if (value.Kind == DataKind.String && value.Utf8.Span is [(byte)'P', ..] or [(byte)'-', (byte)'P', ..])
            return Interval.Parse(value.Text!);
        var time = ReadTemporal(value);
        if (time.Infinity != 0)
            return Interval.Infinite(time.Infinity);
        return time is { HasDate: false, OffsetSeconds: null } ? new Interval(0, 0, time.TotalNanos)
            : throw new FormatException("the value is not an interval");
    }

    /// <summary>Reads a decimal of any decimal.handling.mode, or any other number, with all its digits.</summary>
    public ExactNumber ReadNumber(Value value)
    {
        if (value.Kind == DataKind.Integer)
            return new ExactNumber(value.AsInt64, 0);
        if (value.Struct is { } parts)
            return ExactNumber.Of(Unscaled(parts["value"]), checked((int)parts["scale"].AsInt64));
        if (IsUnscaledBytes && value.Kind != DataKind.Number)
            return ExactNumber.Of(Unscaled(value), Scale ?? throw new FormatException("the decimal has no scale"));
        return ExactNumber.Parse(value.Text ?? "null");

        static BigInteger Unscaled(Value bytes) => new(bytes.AsBytes.Span, isBigEndian: true);
    }

    /// <summary>
    /// A scalar as people write it: decimals with all digits, times in ISO 8601, bytes as Base64; null for null. Text
    /// stays as it is, and so does the number of a duration.
    /// </summary>
    public string? Text(Value value) => !IsEncoded(value) ? value.Text : Kind switch
    {
        LogicalKind.Decimal => ReadNumber(value).ToString(),
        LogicalKind.Interval => ReadInterval(value).ToString(),
        _ => ReadTemporal(value).ToString(),
    };

    /// <summary>Whether a reader without the schema needs <see cref="Text"/> to understand the value.</summary>
    public bool IsEncoded(Value value) => !value.IsNull && (Kind == LogicalKind.Decimal
        ? IsUnscaledBytes || value.Kind != DataKind.String
        : IsTemporal && Kind != LogicalKind.Duration && value.Kind != DataKind.String);

    /// <summary>Whether this target type is of the same kind as another, and holds each of its values.</summary>
    public bool Covers(DataType other) => Kind == other.Kind && !(Bits < other.Bits)
        && (Length is null || Length >= other.Length) && (Scale is null || Scale >= other.Scale)
        && (Precision is null || Precision - Scale >= other.Precision - other.Scale)
        && (Element is null || (other.Element is not null && Element.Covers(other.Element)));

    public override string ToString() => Label ?? Kind switch
    {
        LogicalKind.Integer when Bits is { } bits => $"int{bits}",
        LogicalKind.Float when IsInferred => "number",
        LogicalKind.Float => Bits == 32 ? "float" : "double",
        LogicalKind.Decimal when Precision is { } digits => $"decimal({digits},{Scale ?? 0})",
        _ => JsonNamingPolicy.SnakeCaseLower.ConvertName(Kind.ToString()).Replace('_', ' ')
            + (IsTemporal && Scale is { } digits ? $"({digits})" : ""),
    };

    private Temporal OfUnits(long units)
    {
        if (Kind == LogicalKind.Date)
            return Temporal.OfDays(units);
        if (units is >= InfiniteUnits or <= -InfiniteUnits)
            return Temporal.Infinite(Kind, Math.Sign(units));
        var perSecond = Temporal.NanosPerSecond / NanosPerUnit;
        var seconds = Gregorian.Floor(units, perSecond);
        return new Temporal(Kind, seconds, (int)((units - seconds * perSecond) * NanosPerUnit), null);
    }
}
