using System.Text.Json;
using Millrace.Schemas.Json;

namespace Millrace.Streams.Values;

/// <summary>Takes jsonb values apart and puts them together. All are in the form of <see cref="JsonValues.Normalize"/>.
/// </summary>
internal static class Jsonb
{
    /// <summary>The depth to which a record's JSON is read.</summary>
    private const int MaxDepth = 64;

    private static readonly Comparer<Datum> KeyOrder = Comparer<Datum>.Create((a, b) =>
        a.Bytes.Length != b.Bytes.Length ? a.Bytes.Length - b.Bytes.Length : Datum.Compare(a, b));

    public static Datum Null => Datum.Of("null"u8);

    public static bool IsObject(Datum json) => json.Bytes[0] == '{';

    public static bool IsArray(Datum json) => json.Bytes[0] == '[';

    public static bool IsScalar(Datum json) => !IsObject(json) && !IsArray(json);

    public static bool IsNull(Datum json) => json.Bytes[0] == 'n';

    public static string TypeOf(Datum json) => (char)json.Bytes[0] switch
    {
        '{' => "object",
        '[' => "array",
        '"' => "string",
        't' or 'f' => "boolean",
        'n' => "null",
        _ => "number",
    };

    /// <summary>A string without its quotes, NULL for null, and any other value as it is.</summary>
    public static Datum AsText(Datum json) => json.IsNull || IsNull(json) ? default
        : json.Bytes[0] == '"' ? JsonValues.Read(json.Bytes, SqlType.Text) : json;

    /// <summary>The members of an object, or with keys that are NULL the elements of an array.</summary>
    public static List<(Datum Key, Datum Value)> Members(Datum json)
    {
        var members = new List<(Datum, Datum)>();
        var reader = new Utf8JsonReader(json.Bytes, new JsonReaderOptions { MaxDepth = int.MaxValue });
        reader.Read();
        while (reader.Read() && reader.CurrentDepth > 0)
        {
            var key = reader.TokenType == JsonTokenType.PropertyName ? Datum.Of(reader.GetString()) : default;
            _ = key.IsNull || reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            members.Add((key, Datum.Of(json.Bytes[start..(int)reader.BytesConsumed])));
        }
        return members;
    }

    public static List<Datum> Elements(Datum json) => Members(json).ConvertAll(member => member.Value);

    /// <summary>A NULL among the values becomes null.</summary>
    public static Datum ArrayOf(IEnumerable<Datum> values) =>
        Written('[', values.Select(value => (default(Datum), value)), ']');

    /// <summary>The last of the members with one key remains.</summary>
    public static Datum ObjectOf(IEnumerable<(Datum Key, Datum Value)> members)
    {
        var sorted = new SortedDictionary<Datum, Datum>(KeyOrder);
        foreach (var (key, value) in members)
            sorted[key.IsNull ? throw new SqlException(SqlState.InvalidParameter, "a key must not be null") : key] =
                value;
        return Written('{', sorted.Select(it => (it.Key, it.Value)), '}');
    }

    private static Datum Written(char open, IEnumerable<(Datum Key, Datum Value)> members, char close)
    {
        var output = new JsonOutput();
        output.Raw((byte)open);
        foreach (var (key, value) in members)
        {
            output.Raw(output.Length > 1 ? ", " : "");
            if (!key.IsNull)
            {
                JsonValues.WriteNormal(key.Text, output);
                output.Raw(": ");
            }
            output.Raw(value.IsNull ? "null"u8 : value.Bytes);
        }
        output.Raw((byte)close);
        RequireReadable(output.Written);
        return Datum.Of(output.Written);
    }

    /// <summary>A deeper value could be written to a view's topic, but not read from it.</summary>
    private static void RequireReadable(ReadOnlySpan<byte> json)
    {
        if (json.Count((byte)'[') + json.Count((byte)'{') <= MaxDepth)
            return;
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = int.MaxValue });
        while (reader.Read())
        {
            if (reader.CurrentDepth >= MaxDepth)
                throw new SqlException(SqlState.TooComplex, $"a jsonb value has more than {MaxDepth} levels");
        }
    }
}
