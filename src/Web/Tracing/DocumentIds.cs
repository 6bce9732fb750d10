using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Web.Tracing;

/// <summary>
/// The <see cref="KeyValues"/> of documents, whose ids have their types in extended JSON. As in a table's column _id,
/// an ObjectId is its digits, and a string has quotation marks only if it could be taken for another type. Pure.
/// </summary>
internal static class DocumentIds
{
    private const int ObjectIdDigits = 24, NanosPerMilli = 1_000_000;

    private static readonly DataType Number = new(LogicalKind.Decimal), Bytes = new(LogicalKind.Bytes);

    public static string Of(string text) => Typed(text) ?? text;

    /// <summary>Plain JSON shows strings, dates and bytes alike, and a user omits the quotation marks.</summary>
    public static string? OtherReadingOf(string text) => Typed(text) switch
    {
        not null => text is ['"', ..] ? null : JsonSerializer.Serialize(text),
        _ when Temporal.TryParse(Value.Of(text).Utf8.Span, out var time) && time.HasDate => OfDate(time),
        _ => ColumnValues.Of(Bytes, text) is var bytes && Base64.IsValid(bytes) ? OfBinary(bytes) : null,
    };

    /// <summary>Returns null if the text can only be a string.</summary>
    private static string? Typed(string text)
    {
        if (text.Length == ObjectIdDigits && text.All(char.IsAsciiHexDigit))
            return text.ToLowerInvariant();
        if (text is not (['"' or '{' or '-' or (>= '0' and <= '9'), ..] or "true" or "false" or "null"))
            return null;
        try
        {
            var id = DocumentText.Parse(text);
            return id.ValueKind == JsonValueKind.String && Typed($"{id}") is null ? $"{id}" : TextOf(id);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return null;
        }
    }

    /// <summary>MongoDB compares numbers of all types by their values, and members in their order.</summary>
    private static string TextOf(JsonElement id) => id.ValueKind switch
    {
        JsonValueKind.String => JsonSerializer.Serialize($"{id}"),
        JsonValueKind.Number => ColumnValues.Of(Number, $"{id}"),
        JsonValueKind.Array => $"[{string.Join(',', id.EnumerateArray().Select(TextOf))}]",
        JsonValueKind.Object => id.EnumerateObject().Select(Unwrapped).FirstOrDefault() ?? "{" + string.Join(',',
            id.EnumerateObject().Select(it => $"{JsonSerializer.Serialize(it.Name)}:{TextOf(it.Value)}")) + "}",
        _ => id.GetRawText(),
    };

    private static string? Unwrapped(JsonProperty first) => first.Name switch
    {
        "$oid" => $"{first.Value}".ToLowerInvariant(),
        "$numberInt" or "$numberLong" or "$numberDouble" or "$numberDecimal" =>
            ColumnValues.Of(Number, $"{first.Value}"),
        "$date" when Temporal.TryParse(Value.Of($"{first.Value}").Utf8.Span, out var time) => OfDate(time),
        "$binary" when first.Value.ValueKind == JsonValueKind.Object =>
            OfBinary($"{first.Value.GetProperty("base64")}"),
        "$binary" or "$uuid" => OfBinary(ColumnValues.Of(Bytes, $"{first.Value}")),
        _ => null,
    };

    private static string OfDate(Temporal time) =>
        string.Create(CultureInfo.InvariantCulture, $"{{\"$date\":{time.ToUtc().TotalNanos / NanosPerMilli}}}");

    private static string OfBinary(string base64) => $"{{\"$binary\":\"{base64}\"}}";
}
