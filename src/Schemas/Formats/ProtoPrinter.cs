using System.Text;

namespace Millrace.Schemas.Formats;

/// <summary>Prints a .proto file in the layout that Confluent's registry stores.</summary>
/// <param name="qualify">
/// For the normalised form, returns a type's full name given its scope and its name. Null keeps names and order.
/// </param>
internal sealed class ProtoPrinter(Func<string, string, string>? qualify)
{
    /// <summary>The order of imports. protoc wants those for options last.</summary>
    private static readonly List<string> Modifiers = ["", "public", "weak", "option"];

    private readonly StringBuilder _text = new();
    private int _depth;

    private bool Normalizes => qualify is not null;

    public string Print(ProtoNode file)
    {
        foreach (var syntax in file.All("syntax").Where(syntax => !Normalizes || syntax.Name != "\"proto2\""))
            Line($"syntax = {syntax.Name};");
        foreach (var edition in file.All("edition"))
            Line($"edition = {edition.Name};");
        var scope = "";
        foreach (var package in file.All("package"))
        {
            Line($"package {package.Name};");
            scope = $".{package.Name}";
        }

        Section(ByName(file.All("import"), import => import.Name).OrderBy(import => Modifiers.IndexOf(import.Label)),
            import => Line($"import {import.Labelled(import.Name)};"));
        Section(ByName(file.Options, option => option.Name), Statement);
        Section(file.All("message").Concat(file.All("enum")), type => Block(type, scope));
        Section(file.All("extend"), extend => Block(extend, scope));
        Section(file.All("service"), service => Block(service, scope));
        return _text.ToString();
    }

    /// <summary>Replaces the entry messages of a compiled descriptor by the map fields that they stand for.</summary>
    private static ProtoNode WithMaps(ProtoNode message)
    {
        var entries = message.All("message")
            .Where(entry => entry.Options.Contains(new("map_entry", "true")) && entry.All("field").Count() == 2)
            .DistinctBy(entry => entry.Name).ToDictionary(entry => entry.Name);
        var used = new HashSet<string>();
        List<ProtoNode> children = [.. message.Children.Select(child =>
            child is { Kind: "field", Label: "repeated", Types: [var type] }
            && entries.TryGetValue(type[(type.LastIndexOf('.') + 1)..], out var entry) && used.Add(entry.Name)
                ? child with { Label = "", Types = KeyAndValue(entry) }
                : child)];
        children.RemoveAll(child => child.Kind == "message" && used.Contains(child.Name));
        return message with { Children = children };

        static string[] KeyAndValue(ProtoNode entry) =>
            [.. entry.All("field").OrderBy(field => field.Number).Select(field => field.Types[0])];
    }

    private void Block(ProtoNode node, string scope)
    {
        node = Normalizes && node.Kind == "message" ? WithMaps(node) : node;
        Indent().Append(node.Kind switch
        {
            "group" => node.Labelled($"group {node.Name} = {node.Number} {{"),
            "extend" => $"extend {Type(scope, node.Name)} {{",
            _ => node.Labelled($"{node.Kind} {node.Name} {{"),
        });
        scope = node.Kind is "message" or "group" ? $"{scope}.{node.Name}" : scope;
        var start = _text.Length;
        _depth++;
        Section(Ranges(node, "reserved"), Line);
        Section(ByName(node.Options, option => option.Name), Statement);
        Section(ByNumber(node.All("constant")), field => Field(field, scope), isSeparate: node.Options.Count == 0);
        Section(ByNumber(node.All("field")), field => Field(field, scope));
        Section(node.All("oneof").OrderBy(oneof => Normalizes ? oneof.Children.Min(f => (long?)f.Number) : 0), Nested);
        Section(ByNumber(node.All("group")), Nested);
        Section(Ranges(node, "extensions"), Line);
        Section(node.All("message").Concat(node.All("enum")), Nested);
        Section(node.All("extend"), Nested);
        Section(node.All("rpc"), method => Method(method, scope));
        _depth--;
        (_text.Length == start ? _text : Indent()).Append("}\n");

        void Nested(ProtoNode child) => Block(child, scope);
    }

    private IEnumerable<string> Ranges(ProtoNode node, string kind) => Normalizes || kind == "extensions"
        ? ByNumber(node.All(kind).SelectMany(ranges => ranges.Children)).Select(range => $"{kind} {range.Name};")
        : node.All(kind).Select(ranges => $"{kind} {string.Join(", ", ranges.Children.Select(range => range.Name))};");

    private void Field(ProtoNode field, string scope)
    {
        var type = field.Types switch
        {
            [var key, var value] => $"map<{key}, {Type(scope, value)}> ",
            [var only] => $"{Type(scope, only)} ",
            _ => "",
        };
        Indent().Append(field.Labelled($"{type}{field.Name} = {field.Number}"));
        List<ProtoOption> options = [.. ByName(
            field.Options.OrderBy(option => option.Name switch { "default" => 1, "json_name" => 2, _ => 0 }),
            option => option.Name)];
        if (options is [var single])
            Value(single, " = ", _text.Append(" [")).Append(']');
        else if (options.Count > 1)
            Parts(options, " = ", _text.Append(" [")).Append(']');
        _text.Append(";\n");
    }

    private void Method(ProtoNode method, string scope)
    {
        var types = Array.ConvertAll(method.Types,
            type => type.Split(' ') is [_, var streamed] ? $"stream {Type(scope, streamed)}" : Type(scope, type));
        Indent().Append($"rpc {method.Name} ({types[0]}) returns ({types[1]})");
        if (method.Options.Count > 0)
        {
            _text.Append(" {");
            _depth++;
            Section(ByName(method.Options, option => option.Name), Statement);
            _depth--;
            Indent().Append('}');
        }

        _text.Append(";\n");
    }

    private void Statement(ProtoOption option) => Value(option, " = ", Indent().Append("option ")).Append(";\n");

    private StringBuilder Value(ProtoOption option, string equals, StringBuilder text)
    {
        text.Append(option.Name).Append(option.Name.Length == 0 ? "" : equals).Append(option.Text);
        return option.Parts is null ? text
            : Parts([.. ByName(option.Parts, part => part.Name)], ": ", text).Append(option.Text == "{" ? '}' : ']');
    }

    private StringBuilder Parts(List<ProtoOption> parts, string equals, StringBuilder text)
    {
        text.Append('\n');
        _depth++;
        foreach (var (i, part) in parts.Index())
            Value(part, equals, Indent()).Append(i < parts.Count - 1 ? ",\n" : "\n");
        _depth--;
        return Indent();
    }

    /// <summary>Ends the block's first line or leaves an empty one, which is indented as the block is.</summary>
    private void Section<T>(IEnumerable<T> items, Action<T> print, bool isSeparate = true)
    {
        foreach (var (i, item) in items.Index())
        {
            if (i == 0 && isSeparate)
                _text.Append(' ', _depth > 1 && _text[^1] == '\n' ? 2 * (_depth - 1) : 0).Append('\n');
            print(item);
        }
    }

    private string Type(string scope, string name) => qualify?.Invoke(scope, name) ?? name;

    private IEnumerable<T> ByName<T>(IEnumerable<T> items, Func<T, string> name) =>
        Normalizes ? items.OrderBy(name, StringComparer.Ordinal) : items;

    private IEnumerable<ProtoNode> ByNumber(IEnumerable<ProtoNode> nodes) =>
        Normalizes ? ByName(nodes, node => node.Name).OrderBy(node => node.Number) : nodes;

    private StringBuilder Indent() => _text.Append(' ', 2 * _depth);

    private void Line(string line) => Indent().Append(line).Append('\n');
}
