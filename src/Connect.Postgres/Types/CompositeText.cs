using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Postgres.Types;

/// <summary>Composite types in PostgreSQL's text form, <c>(1,"a ""b""",)</c>, as structs of their attributes.</summary>
internal static class CompositeText
{
    public static ColumnType TypeOf(string name, IReadOnlyList<(string Name, ColumnType Type)> attributes)
    {
        var schema = new Schema("struct")
        {
            Name = name,
            Fields = [.. attributes.Select(a => new Field(a.Name, a.Type.Schema.AsOptional()))],
        };
        var names = attributes.Select(a => Encoding.UTF8.GetBytes(Member(a.Name))).ToArray();
        var zero = new Struct(schema, new Value[attributes.Count]).ToString();
        return new ColumnType(schema, (text, output) => Write(text, names, attributes, output), zero,
            Placeholder(attributes), HasDefaults: false)
        {
            Attributes = attributes.Count,
            CountAttributes = attributes.Count > 0 ? Count : null,
        };
    }

    /// <summary>Counts the attributes of a value.</summary>
    public static int Count(ReadOnlySpan<byte> text)
    {
        var (count, quoted) = (1, false);
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] == '\\')
                at++;
            else if (text[at] == '"')
                quoted = !quoted;
            else if (text[at] == ',' && !quoted)
                count++;
        }
        return count;
    }

    private static void Write(ReadOnlySpan<byte> text, byte[][] names,
        IReadOnlyList<(string Name, ColumnType Type)> attributes, JsonOutput output)
    {
        var at = 1;
        for (var i = 0; i < names.Length; i++)
        {
            output.Raw(i == 0 ? (byte)'{' : (byte)',');
            output.Raw(names[i]);
            if (Next(text, ref at, out var value))
                attributes[i].Type.Write(value, output);
            else
                output.Null();
        }
        output.Raw(names.Length == 0 ? "{}"u8 : "}"u8);
    }

    /// <summary>
    /// Reads the next attribute and its delimiter. Returns false for NULL, which is empty, and for an attribute that
    /// was added to the type later.
    /// </summary>
    private static bool Next(ReadOnlySpan<byte> text, ref int at, out ReadOnlySpan<byte> value)
    {
        value = default;
        if (at == text.Length)
            return false;
        var end = text[at..].IndexOfAny(",)\""u8);
        if (end < 0)
            throw new FormatException($"'{Encoding.UTF8.GetString(text)}' is not a composite value");
        if (text[at + end] != '"')
        {
            value = text.Slice(at, end);
            at += end + 1;
            return end > 0;
        }
        var unquoted = new byte[text.Length - at];
        var length = 0;
        var quoted = false;
        for (; quoted || text[at] is not ((byte)',' or (byte)')'); at++)
        {
            var isMark = text[at] == '"';
            var isDoubled = quoted && isMark && text[at + 1] == '"';
            if (isMark && !isDoubled)
            {
                quoted = !quoted;
                continue;
            }
            if (isDoubled || text[at] == '\\')
                at++;
            unquoted[length++] = text[at];
        }
        at++;
        value = unquoted.AsSpan(0, length);
        return true;
    }

    private static byte[] Placeholder(IReadOnlyList<(string Name, ColumnType Type)> attributes) =>
        Encoding.UTF8.GetBytes($"{{{string.Join(',', attributes.Select(a =>
            Member(a.Name) + Encoding.UTF8.GetString(a.Type.Placeholder)))}}}");

    private static string Member(string name)
    {
        var output = new JsonOutput();
        output.String(name);
        return Encoding.UTF8.GetString(output.Written) + ":";
    }
}
