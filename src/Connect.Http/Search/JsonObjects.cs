using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Turns the text of a JSON column into an object that a flat field always takes, and from which it can be restored.
/// </summary>
internal static class JsonObjects
{
    /// <summary>The only member of the object for JSON that is no object.</summary>
    public const string Wrapped = "_json";

    /// <summary>The only member of the object for JSON that no server indexes. It has the text in pieces.</summary>
    public const string Pieces = "_json_text";

    /// <summary>A term has the value and its path, and Lucene takes 32,766 bytes.</summary>
    private const int MaxTermBytes = 32_000;

    /// <summary>Elasticsearch takes 20 levels, with the field itself and a wrapper.</summary>
    private const int MaxDepth = 18;
    private const int MaxDigits = 999;

    public static Value Of(Value text)
    {
        if (Parse(text) is not { } json || !IsIndexable(json, 0, 0))
            return Wrap(Pieces, Value.OfItems([.. Split(text.Utf8)]));
        var isPlain = json.Kind == DataKind.Map && json.Entries is not [{ Key.Text: Wrapped or Pieces }];
        return isPlain ? json : Wrap(Wrapped, json);
    }

    private static Value Wrap(string name, Value value) => Value.OfEntries([new(Value.Of(name), value)]);

    private static Value? Parse(Value text)
    {
        try
        {
            var reader = new Utf8JsonReader(text.Utf8.Span);
            reader.Read();
            var json = Value.Read(text.Utf8, ref reader);
            return reader.Read() ? null : json;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null; // It is too deep, or has half a surrogate pair.
        }
    }

    private static bool IsIndexable(Value json, int depth, int pathBytes) => depth <= MaxDepth
        && pathBytes < MaxTermBytes - MaxDigits && json.Kind switch
        {
            DataKind.String => pathBytes + json.Utf8.Length <= MaxTermBytes,
            DataKind.Number => json.Utf8.Length <= MaxDigits,
            DataKind.Array => json.Items.All(item => IsIndexable(item, depth + 1, pathBytes)),
            DataKind.Map => json.Entries.DistinctBy(member => member.Key).Count() == json.Entries.Count
                && json.Entries.All(member => !member.Key.Utf8.Span.Contains((byte)0)
                    && IsIndexable(member.Value, depth + 1, pathBytes + member.Key.Utf8.Length + 1)),
            _ => true,
        };

    private static IEnumerable<Value> Split(ReadOnlyMemory<byte> text)
    {
        while (!text.IsEmpty)
        {
            // A piece does not end within a character.
            var end = Math.Min(text.Length, MaxTermBytes);
            while (end < text.Length && (text.Span[end] & 0xC0) == 0x80)
                end++;
            yield return Value.OfUtf8(text[..end]);
            text = text[end..];
        }
    }
}
