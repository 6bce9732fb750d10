using System.Text.Json;
using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;
using YamlDotNet.Serialization;

namespace Millrace.Commands.Answers;

/// <summary>Writes a JSON document as YAML, keeping the exact digits of numbers.</summary>
internal static class YamlText
{
    private static readonly ISerializer Serializer = new SerializerBuilder().DisableAliases().Build();
    private static readonly string[] Words = ["null", "true", "false", "yes", "no", "y", "n", "on", "off"];

    public static void Write(TextWriter output, JsonNode? document) =>
        output.Write(TerminalText.Lines(Serializer.Serialize(Node(JsonSerializer.SerializeToElement(document)))));

    private static YamlNode Node(JsonElement value) => value.ValueKind switch
    {
        // YAML keys must be unique. The last duplicate wins, as in most JSON parsers.
        JsonValueKind.Object => new YamlMappingNode(value.EnumerateObject().GroupBy(field => field.Name)
            .Select(same => new KeyValuePair<YamlNode, YamlNode>(Text(same.Key), Node(same.Last().Value)))),
        JsonValueKind.Array => new YamlSequenceNode(value.EnumerateArray().Select(Node)),
        JsonValueKind.String => Text(value.GetString()!),
        _ => new YamlScalarNode(value.GetRawText()),
    };

    /// <summary>Quotes any string that a parser, including YAML 1.1, might read as a number, time or boolean.</summary>
    private static YamlScalarNode Text(string text) => new(text)
    {
        Style = text is [var first, ..] && (char.IsLetter(first) || first == '/') && TerminalText.IsSafe(text)
            && !Words.Contains(text, StringComparer.OrdinalIgnoreCase) ? ScalarStyle.Any : ScalarStyle.DoubleQuoted,
    };
}
