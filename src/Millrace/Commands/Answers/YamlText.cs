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

    /// <param name="hasBlocks">Whether a text of several printable lines is written as those lines.</param>
    public static void Write(TextWriter output, JsonNode? document, bool hasBlocks = false)
    {
        var root = Node(JsonSerializer.SerializeToElement(document));
        foreach (var text in hasBlocks ? root.AllNodes.OfType<YamlScalarNode>() : [])
        {
            if (IsBlock(text.Value ?? ""))
                text.Style = ScalarStyle.Literal;
        }

        output.Write(TerminalText.Lines(Serializer.Serialize(root)));
    }

    /// <summary>White space at either end needs a block's indicators, which the parser does not always read.</summary>
    private static bool IsBlock(string text) => text.Split('\n') is [[var first, ..], .., [.., not ' ']] lines
        && char.IsLetter(first) && lines.All(line => TerminalText.IsSafe(line) && !line.Any(char.IsSurrogate));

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
