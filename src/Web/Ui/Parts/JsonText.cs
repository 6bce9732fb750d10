using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Millrace.Web.Ui.Parts;

/// <summary>Formats JSON for display. Numbers keep their original digits.</summary>
internal static partial class JsonText
{
    private const int MaxColouredLength = 50_000;

    private static readonly JsonWriterOptions Indented = new()
    {
        Indented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Returns the JSON indented, or unchanged if it is invalid.</summary>
    public static string Lines(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            using var stream = new MemoryStream();
            using (var writer = new Utf8JsonWriter(stream, Indented))
                document.RootElement.WriteTo(writer);
            return Encoding.UTF8.GetString(stream.GetBuffer(), 0, (int)stream.Length);
        }
        catch (JsonException)
        {
            return json;
        }
    }

    /// <summary>Splits JSON into tokens for highlighting. The kind is "name", "text", "value" or null.</summary>
    public static IEnumerable<(string Text, string? Kind)> Coloured(string json)
    {
        var end = 0;
        if (json.Length <= MaxColouredLength)
        {
            foreach (Match match in Token().Matches(json))
            {
                yield return (json[end..match.Index], null);
                end = match.Index + match.Length;
                yield return (match.Value, match.Value[0] != '"' ? "value" : match.Value[^1] == ':' ? "name" : "text");
            }
        }

        yield return (json[end..], null);
    }

    [GeneratedRegex("""
        "(?:[^"\\]|\\.)*"(?:\s*:)?|-?\d[\d.eE+-]*|\b(?:true|false|null)\b
        """)]
    private static partial Regex Token();
}
