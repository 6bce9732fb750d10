using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Millrace.Integration.Pairs.Shop;

internal enum ValueKind
{
    Text,
    Integer,
    Decimal,
    Float,
    Boolean,
    Date,

    /// <summary>With microseconds, and in UTC if it has a zone.</summary>
    Timestamp,
    Uuid,
    Json,
    Bytes,
    Integers,
}

/// <summary>Gives equal values one text, whichever product's client has printed them.</summary>
internal static class Values
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>A text that is no value of the kind stays as it is, so that a comparison shows it.</summary>
    public static string? Canonical(ValueKind kind, string? text)
    {
        try
        {
            return text is null or "BsonNull" ? null : Parse(kind, text);
        }
        catch (Exception error) when (error is FormatException or JsonException or OverflowException)
        {
            return text;
        }
    }

    public static string TextOf(DateTime time, ValueKind kind) =>
        time.ToString(kind == ValueKind.Date ? "yyyy-MM-dd" : "yyyy-MM-dd HH:mm:ss.ffffff", Invariant);

    public static DateTime TimeOf(string text) =>
        DateTimeOffset.Parse(text, Invariant, DateTimeStyles.AssumeUniversal).UtcDateTime;

    public static decimal NumberOf(string text) => decimal.Parse(text, NumberStyles.Float, Invariant);

    public static string TextOf(JsonNode? json) => json switch
    {
        JsonObject members => "{" + string.Join(',', members.OrderBy(it => it.Key, StringComparer.Ordinal)
            .Select(it => $"\"{it.Key}\":{TextOf(it.Value)}")) + "}",
        JsonArray items => $"[{string.Join(',', items.Select(TextOf))}]",
        _ => json?.ToJsonString() ?? "null",
    };

    private static string Parse(ValueKind kind, string text) => kind switch
    {
        ValueKind.Integer => long.TryParse(text, Invariant, out var number) && $"{number}" == text ? text : $"'{text}'",
        ValueKind.Decimal => NumberOf(text).ToString("0.##########", Invariant),
        ValueKind.Float => double.Parse(text, Invariant).ToString("R", Invariant),
        ValueKind.Boolean => text is "t" or "1" ? "True" : text is "f" or "0" ? "False" : $"{bool.Parse(text)}",
        ValueKind.Date or ValueKind.Timestamp => ParseTime(kind, text),
        ValueKind.Uuid => $"{Guid.Parse(text.Replace(@"\x", "", StringComparison.Ordinal))}",
        ValueKind.Json => TextOf(JsonNode.Parse(text)),
        ValueKind.Bytes =>
            text is ['\\', 'x', .. var hex] ? hex : Convert.ToHexStringLower(Convert.FromBase64String(text)),
        ValueKind.Integers => TextOf(JsonNode.Parse(text.Replace('{', '[').Replace('}', ']'))),
        _ => text,
    };

    /// <summary>MongoDB gets Debezium's numbers: days for a date, and microseconds for a timestamp.</summary>
    private static string ParseTime(ValueKind kind, string text)
    {
        var unit = kind == ValueKind.Date ? TimeSpan.TicksPerDay : TimeSpan.TicksPerMicrosecond;
        var time = long.TryParse(text, Invariant, out var count)
            ? DateTime.UnixEpoch.AddTicks(count * unit)
            : TimeOf(text);
        return TextOf(time, time.TimeOfDay == TimeSpan.Zero ? kind : ValueKind.Timestamp);
    }
}
