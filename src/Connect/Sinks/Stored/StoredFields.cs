using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>Turns a stored value back into a record's field, so that it can be written to another row. Pure.</summary>
internal static class StoredFields
{
    private static readonly DataType Printed = new(LogicalKind.String);

    public static bool CanRead(Schema schema) => schema switch
    {
        { Items: { } items } => CanRead(items),
        { Type: "struct" or "map" } => schema.Logical.Kind == LogicalKind.Decimal,
        _ => schema.Logical.Kind is not (LogicalKind.Bits or LogicalKind.Duration),
    };

    /// <summary>
    /// Returns a value that <see cref="StoredEquality"/> finds equal. Failing that, it returns the stored text
    /// verbatim, which a sink writes as it is or refuses.
    /// </summary>
    public static Value Read(Schema schema, StoredValue? stored)
    {
        if (stored is null || stored.Value.IsUnchanged)
            return default;
        if (IsFieldAlready(schema, stored.Value))
            return stored.Value;
        return TryConvert(schema, stored) is { } value && StoredEquality.AreEqual(schema, value, stored) ? value
            : Value.OfVerbatim(Encoding.UTF8.GetBytes(stored.Text));
    }

    private static bool IsFieldAlready(Schema schema, Value stored) => (schema.Type, stored.Kind) switch
    {
        (_, DataKind.Null) => true,
        ("boolean", DataKind.Boolean) => true,
        ("string", DataKind.String) => schema.Logical.Kind == LogicalKind.String,
        (_, DataKind.Integer) => schema.Logical.Kind == LogicalKind.Integer,
        _ => false,
    };

    private static Value? TryConvert(Schema schema, StoredValue stored)
    {
        try
        {
            return Convert(schema, stored);
        }
        catch (Exception e) when (e is FormatException or OverflowException or JsonException or ArgumentException)
        {
            return null;
        }
    }

    private static Value Convert(Schema schema, StoredValue stored) => schema.Logical switch
    {
        _ when stored.Value.IsNull => default,
        _ when schema.Items is { } items => Value.OfItems(
            [.. StoredContainers.Items(stored).Select(item => Convert(items, StoredValue.Of(item)))]),
        _ when stored.IsContainer => throw new FormatException("the array has further dimensions"),
        { Kind: LogicalKind.Boolean } => Value.Of(stored.Text is "true" or "t" or "1"),
        { Kind: LogicalKind.Integer } => Value.Of(long.Parse(stored.Text, CultureInfo.InvariantCulture)),
        { Kind: LogicalKind.Float, Bits: 32 } => Value.OfFloat(float.Parse(stored.Text, CultureInfo.InvariantCulture)),
        { Kind: LogicalKind.Float } => Value.OfDouble(double.Parse(stored.Text, CultureInfo.InvariantCulture)),
        { Kind: LogicalKind.Bytes } => Value.OfBytes(StoredEquality.BytesOf(stored.Value)),
        { Kind: LogicalKind.Decimal } when schema.Type != "string" => DecimalOf(schema, ExactNumber.Parse(stored.Text)),
        { IsTemporal: true, Kind: not LogicalKind.Interval } type => TimeOf(type, stored.Text),
        _ => Value.Of(stored.Text),
    };

    private static Value DecimalOf(Schema schema, ExactNumber number)
    {
        if (schema.Fields is not { } fields)
            return BytesOf(number.At(schema.Logical.Scale ?? 0));
        var parts = fields.Select(it => it.Name == "scale" ? Value.Of(number.Scale) : BytesOf(number.Unscaled));
        return Value.Of(new Struct(schema, parts.ToArray()));

        static Value BytesOf(BigInteger unscaled) => Value.OfBytes(unscaled.ToByteArray(isBigEndian: true));
    }

    private static Value TimeOf(DataType type, string text)
    {
        var isCounted = type.NanosPerUnit > 0;
        if (isCounted && long.TryParse(text, CultureInfo.InvariantCulture, out var units))
            return Value.Of(units);
        var time = Printed.ReadTemporal(Value.Of(StoredTimes.WithoutEra(text)));
        if (time.Infinity != 0)
            return isCounted ? Value.Of(Temporal.InfiniteUnits(type.Kind, time.Infinity)) : Value.Of(text);
        if (isCounted)
            return Value.Of(checked((long)(time.ToUtc().TotalNanos / type.NanosPerUnit)));
        var spelled = type.IsInstant ? time.ToUtc() with { Kind = type.Kind, OffsetSeconds = 0 } : time;
        return Value.Of(spelled.ToString());
    }
}
