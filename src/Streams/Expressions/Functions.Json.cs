using System.Text.Json;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static Overload[] JsonFunctions()
    {
        var json = SqlType.Json;
        var text = SqlType.Text;
        var path = SqlType.ArrayOf(SqlType.Text);
        return
        [
            Of("->", json, text, json, Member),
            Of("->", json, SqlType.Integer, json, Member),
            Of("->>", json, text, text, (a, key) => Unquoted(Member(a, key))),
            Of("->>", json, SqlType.Integer, text, (a, index) => Unquoted(Member(a, index))),
            Of("#>", json, path, json, (a, keys) => keys.Items.Aggregate(a, Step)),
            Of("#>>", json, path, text, (a, keys) => Unquoted(keys.Items.Aggregate(a, Step))),
            Of("@>", json, json, SqlType.Boolean, Contains),
            Of("<@", json, json, SqlType.Boolean, (a, b) => Contains(b, a)),
            Of("?", json, text, SqlType.Boolean, (a, key) => a.Bytes[0] == '{'
                ? Datum.Of(!Member(a, key).IsNull) : Contains(a, JsonValues.ToJson(key, text))),
            Of("jsonb_array_length json_array_length", json, SqlType.Integer, a => a.Bytes[0] == '['
                ? Datum.Of(Length(a)) : throw Invalid("cannot get array length of a non-array")),
            Of("jsonb_typeof json_typeof", json, text, a => Datum.Of((char)a.Bytes[0] switch
            {
                '{' => "object",
                '[' => "array",
                '"' => "string",
                't' or 'f' => "boolean",
                'n' => "null",
                _ => "number",
            })),
        ];

        static Datum Step(Datum value, Datum key) => value.IsNull || key.IsNull ? default
            : Member(value, value.Bytes[0] == '[' && int.TryParse(key.Bytes, out var index) ? Datum.Of(index) : key);

        static Datum Unquoted(Datum value) => value.IsNull ? value : JsonValues.Read(value.Bytes, SqlType.Text);
    }

    /// <summary>Writes timestamps in ISO 8601, as PostgreSQL does. In a topic they have Flink's form.</summary>
    private static Datum ToJsonb(Datum value, SqlType type) => type.Kind switch
    {
        TypeKind.Timestamp or TypeKind.TimestampTz => Datum.Of(
            $"\"{Times.FormatTimestamp(value.Long).Replace(' ', 'T')}"
            + (type.Kind == TypeKind.Timestamp ? "\"" : "+00:00\"")),
        TypeKind.Array when type.Element!.IsTimestamp => ToJsonb(
            Datum.Of(Array.ConvertAll(value.Items, it => it.IsNull ? it : ToJsonb(it, type.Element))),
            SqlType.ArrayOf(SqlType.Json)),
        _ => JsonValues.Normalize(JsonValues.ToJson(value, type).Bytes),
    };

    /// <summary>At the top level only, an array also contains each of its scalars.</summary>
    private static Datum Contains(Datum whole, Datum part)
    {
        var options = new JsonDocumentOptions { MaxDepth = 2 * Syntax.Limits.Depth };
        var a = JsonElement.Parse(whole.Bytes, options);
        var b = JsonElement.Parse(part.Bytes, options);
        return Datum.Of(a.ValueKind == JsonValueKind.Array && part.Bytes[0] is not ((byte)'[' or (byte)'{')
            ? a.EnumerateArray().Any(item => Has(item, b)) : Has(a, b));

        static bool Has(JsonElement a, JsonElement b) => a.ValueKind == b.ValueKind && b.ValueKind switch
        {
            JsonValueKind.Object =>
                b.EnumerateObject().All(it => a.TryGetProperty(it.Name, out var value) && Has(value, it.Value)),
            JsonValueKind.Array => b.EnumerateArray().All(it => a.EnumerateArray().Any(item => Has(item, it))),
            JsonValueKind.Number => Numeric.TryParse(a.GetRawText(), out var x)
                && Numeric.TryParse(b.GetRawText(), out var y) && Numeric.Compare(x, y) == 0,
            _ => JsonElement.DeepEquals(a, b),
        };
    }

    private static int Length(Datum array) =>
        JsonValues.Read(array.Bytes, SqlType.ArrayOf(SqlType.Json)).Items.Length;

    /// <summary>Returns an object's member by its name, or an array's element by its index.</summary>
    private static Datum Member(Datum json, Datum key)
    {
        var isIndex = key.Kind == DatumKind.Long;
        if (json.Bytes[0] != (isIndex ? '[' : '{'))
            return default;
        var index = isIndex && key.Long < 0 ? Length(json) + key.Long : key.Long;
        var reader = new Utf8JsonReader(json.Bytes, new JsonReaderOptions { MaxDepth = int.MaxValue });
        reader.Read();
        while (reader.Read() && reader.CurrentDepth > 0)
        {
            var isWanted = isIndex ? index-- == 0 : reader.ValueTextEquals(key.Bytes);
            _ = isIndex || reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (isWanted)
                return Datum.Of(json.Bytes[start..(int)reader.BytesConsumed]);
        }
        return default;
    }
}
