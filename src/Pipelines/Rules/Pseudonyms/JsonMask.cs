using System.Runtime.InteropServices;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Writes "***" in the place of what some paths name in a document. A path passes through arrays.
/// Immutable.</summary>
/// <param name="paths">Such as $.a.b, between spaces.</param>
internal sealed class JsonMask(string paths)
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 256 };

    private readonly List<string[]> _paths = [.. paths.Split(' ').Select(path => path.Split('.')[1..])];

    /// <param name="isFillerPossible">Whether a text that is no JSON stands for a value that was not sent.</param>
    /// <exception cref="FormatException">The text is not JSON, or is nested too deeply.</exception>
    public Value Apply(ReadOnlyMemory<byte> document, bool isFillerPossible = false)
    {
        try
        {
            using var json = JsonDocument.Parse(document, Options);
            var output = new JsonOutput();
            Write(json.RootElement, _paths, depth: 0, output);
            return Value.OfUtf8(output.Since(0));
        }
        catch (JsonException)
        {
            // The cause would quote the document.
            return isFillerPossible ? Value.Of("{}") : throw new FormatException("The text is not JSON.");
        }
    }

    /// <param name="open">The paths whose first steps lead to this value.</param>
    private static void Write(JsonElement value, List<string[]> open, int depth, JsonOutput output)
    {
        var count = 0;
        if (open.Exists(path => path.Length == depth))
        {
            output.String("***");
        }
        else if (open.Count > 0 && value.ValueKind == JsonValueKind.Array)
        {
            output.Raw((byte)'[');
            foreach (var item in value.EnumerateArray())
            {
                output.Raw(count++ == 0 ? ""u8 : ", "u8);
                Write(item, open, depth, output);
            }
            output.Raw((byte)']');
        }
        else if (open.Count > 0 && value.ValueKind == JsonValueKind.Object)
        {
            output.Raw((byte)'{');
            foreach (var member in value.EnumerateObject())
            {
                output.Raw(count++ == 0 ? ""u8 : ", "u8);
                output.String(member.Name);
                output.Raw(": "u8);
                var inner = open.FindAll(path => path[depth] == "*" || member.NameEquals(path[depth]));
                Write(member.Value, inner, depth + 1, output);
            }
            output.Raw((byte)'}');
        }
        else
        {
            output.Raw(JsonMarshal.GetRawUtf8Value(value));
        }
    }
}
