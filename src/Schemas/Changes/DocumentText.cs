using System.Text.Json;
using System.Text.RegularExpressions;

namespace Millrace.Schemas.Changes;

/// <summary>The documents of MongoDB's change events: extended JSON in which NaN and the infinities are bare words.
/// </summary>
public static partial class DocumentText
{
    /// <summary>Above the 200 levels that MongoDB can store.</summary>
    private const int MaxDepth = 256;

    /// <exception cref="JsonException">The text is not JSON.</exception>
    public static JsonElement Parse(string json) => JsonElement.Parse(
        !json.Contains("NaN", StringComparison.Ordinal) && !json.Contains("Infinity", StringComparison.Ordinal) ? json
            : StringOrWord().Replace(json,
                found => found.Value[0] == '"' ? found.Value : $$"""{"$numberDouble": "{{found.Value}}"}"""),
        new JsonDocumentOptions { MaxDepth = MaxDepth });

    [GeneratedRegex("""
        "(?>[^"\\]+|\\.)*"|NaN|-?Infinity
        """)]
    private static partial Regex StringOrWord();
}
