using System.Text;
using System.Text.Json;

namespace Millrace.Connect.Config;

/// <summary>
/// Lines and columns of a JSON text, and its syntax errors in a user's terms. The parser's own messages quote the
/// text, which may be a password, and count lines from 0.
/// </summary>
internal sealed class JsonPlaces
{
    private readonly byte[] _utf8;
    private readonly string? _path;
    private readonly List<long> _lineStarts = [0];

    public JsonPlaces(byte[] utf8, string? path)
    {
        (_utf8, _path) = (utf8, path);
        for (var at = 0; at < utf8.Length; at++)
        {
            if (utf8[at] == '\n' || (utf8[at] == '\r' && !utf8.AsSpan(at).StartsWith("\r\n"u8)))
                _lineStarts.Add(at + 1);
        }
    }

    public int LineOf(long offset)
    {
        var found = _lineStarts.BinarySearch(offset);
        return found >= 0 ? found + 1 : ~found;
    }

    public string Name(int line) => _path is null ? $"line {line}" : $"{_path}:{line}";

    public ConfigException Error(long offset, string problem)
    {
        var line = LineOf(offset);
        var column = Encoding.UTF8.GetCharCount(_utf8.AsSpan((int)_lineStarts[line - 1]..(int)offset)) + 1;
        return new ConfigException($"{Name(line)}{(_path is null ? ", column " : ":")}{column}", null, problem);
    }

    public ConfigException Explain(JsonException syntax, int maxDepth)
    {
        var start = 0;
        for (var line = 0; line < syntax.LineNumber; line++)
            start = Array.IndexOf(_utf8, (byte)'\n', start) + 1;
        var offset = (int)Math.Min(start + (syntax.BytePositionInLine ?? 0), _utf8.Length);
        return Error(offset, $"invalid JSON: {Cause(offset, maxDepth)}");
    }

    private string Cause(int offset, int maxDepth)
    {
        var (isInText, previous, depth) = StateAt(offset);
        var rest = _utf8.AsSpan(offset).TrimStart(isInText ? [] : " \t\r\n"u8);
        if (isInText)
        {
            return rest switch
            {
                [] or [(byte)'\r' or (byte)'\n', ..] => "the closing \" is missing; write \\n for a line break",
                [< 0x20, ..] => "text contains a control character; write \\t for a tab",
                _ => "a backslash starts an escape here; write \\\\ for a backslash",
            };
        }

        var next = rest.IsEmpty ? '\0' : (char)rest[0];
        return (previous, next) switch
        {
            ('\0', _) when rest.IsEmpty => "the text is empty; write a JSON object, {...}",
            (_, '/' or '#') => "JSON has no comments; remove this one",
            ('\0', _) => "a JSON object must start with {",
            _ when depth == 0 => "more text follows the closing bracket; give one connector",
            _ when rest.IsEmpty || rest.SequenceEqual(","u8) => "the text ends before the closing }",
            (_, '{' or '[') when depth >= maxDepth => $"objects and arrays are nested more than {maxDepth} deep",
            (_, '\'') => "names and text need straight double quotes, \"",
            (_, >= '\u0080') => "a typographic quote or space is here; write a straight \" or a plain space",
            (',', '}' or ']') => "a comma precedes the closing bracket; remove it",
            ('"', _) => "a comma, colon or closing bracket is missing; write \\\" for a quotation mark in text",
            ('{' or '[' or ',' or ':', _) => "a name or value is missing; names and text need double quotes",
            _ => "a comma is missing, or text lacks its double quotes",
        };
    }

    /// <summary>Whether the offset is inside quotes, the last character outside them, and the nesting.</summary>
    private (bool IsInText, char Previous, int Depth) StateAt(int offset)
    {
        var (isInText, previous, depth) = (false, '\0', 0);
        for (var at = 0; at < offset; at++)
        {
            var c = (char)_utf8[at];
            if (c == '"')
                isInText = !isInText;
            if (isInText)
            {
                at += c == '\\' ? 1 : 0;
            }
            else if (c > ' ')
            {
                previous = c;
                depth += c switch { '{' or '[' => 1, '}' or ']' => -1, _ => 0 };
            }
        }

        return (isInText, previous, depth);
    }
}
