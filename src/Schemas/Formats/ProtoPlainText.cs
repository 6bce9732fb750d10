using System.Globalization;
using System.Text;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Writes an outline in the part of the language that the Protobuf library parses, which is narrower than protoc's.
/// Each declaration gets one line, so that the library's errors can be traced to the user's text.
/// </summary>
internal sealed class ProtoPlainText
{
    private readonly StringBuilder _text = new();
    private readonly List<int> _offsets = [];

    public ProtoPlainText(ProtoNode file)
    {
        var versions = file.Children.ToLookup(child => child.Kind is "syntax" or "edition");
        foreach (var version in versions[true])
            Write(version);
        WriteBody(file with { Children = [.. versions[false]] });
    }

    /// <summary>Returns where the declaration of a line, counted from 1, begins in the user's text.</summary>
    public int OffsetOf(int line) => _offsets.ElementAtOrDefault(line - 1);

    public override string ToString() => _text.ToString();

    private static string Bracketed(List<ProtoOption> options) =>
        Assignments(options).ToList() is [_, ..] all ? $" [{string.Join(", ", all)}]" : "";

    /// <summary>The library knows features only by their dotted names.</summary>
    private static IEnumerable<string> Assignments(List<ProtoOption> options) => options
        .SelectMany(option => option is { Name: "features", Parts: { } features }
            ? features.Select(it => it with { Name = $"features.{it.Name.Replace('[', '(').Replace(']', ')')}" })
            : [option])
        .Select(option => $"{option.Name} = {ValueOf(option)}");

    /// <summary>Leaves out the members that are named by a type's URL, which the library has no syntax for.</summary>
    private static string ValueOf(ProtoOption option) => option.Text switch
    {
        "{" => $"{{{string.Join(", ", option.Parts!.Where(part => !part.Name.Contains('/'))
            .Select(part => $"{part.Name}: {ValueOf(part)}"))}}}",
        "[" => $"[{string.Join(", ", option.Parts!.Select(ValueOf))}]",
        ['"', ..] => option.Text,
        ['-', .. var magnitude] => $"-{Unsigned(magnitude)}",
        _ => Unsigned(option.Text),
    };

    private static string Unsigned(string word)
    {
        if (word is ['0', 'x' or 'X', .. var digits]
            && ulong.TryParse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number))
            return $"{number}";
        var isOctal = word is ['0', _, ..] && word.Length <= 22 && !word.AsSpan().ContainsAnyExceptInRange('0', '7');
        return isOctal ? $"{Convert.ToUInt64(word, 8)}" : word.Replace("+", "", StringComparison.Ordinal);
    }

    /// <summary>The library takes a type named map for the keyword, and ignores case when it resolves a name.</summary>
    private static string TypeOf(ProtoNode field) => field.Types switch
    {
        [var key, var value] => $"map<{key}, {value}>",
        ["map"] => "Map",
        _ => field.Types[0],
    };

    private void Write(ProtoNode node)
    {
        switch (node.Kind)
        {
            case "syntax" or "edition":
                Line(node, $"{node.Kind} = {node.Name};");
                break;
            case "package" or "import":
                Line(node, $"{node.Kind} {(node.Label == "weak" ? node.Name : node.Labelled(node.Name))};");
                break;
            case "field":
                Line(node, node.Labelled($"{TypeOf(node)} {node.Name} = {node.Number}{Bracketed(node.Options)};"));
                break;
            case "constant":
                Line(node, $"{node.Name} = {node.Number}{Bracketed(node.Options)};");
                break;
            case "reserved" or "extensions":
                // The library takes an enum's negative range for a name.
                foreach (var range in node.Children.Where(range => range.Number >= 0))
                    Line(node, $"{node.Kind} {range.Name};");
                break;
            case "rpc" when node.Options.Count == 0:
                Line(node, $"rpc {node.Name} ({node.Types[0]}) returns ({node.Types[1]});");
                break;
            default:
                Line(node, node.Kind switch
                {
                    "rpc" => $"rpc {node.Name} ({node.Types[0]}) returns ({node.Types[1]}) {{",
                    "group" => node.Labelled($"group {node.Name} = {node.Number} {{"),
                    _ => node.Labelled($"{node.Kind} {node.Name} {{"),
                });
                WriteBody(node);
                Line(node, "}");
                break;
        }
    }

    private void WriteBody(ProtoNode node)
    {
        foreach (var assignment in Assignments(node.Options))
            Line(node, $"option {assignment};");
        node.Children.ForEach(Write);
    }

    private void Line(ProtoNode node, string line)
    {
        _text.Append(line).Append('\n');
        _offsets.Add(node.Offset);
    }
}
