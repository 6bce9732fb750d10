using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Configuration;
using Millrace.Web.Manifests;
using YamlDotNet.Core;
using static Millrace.Configuration.YamlTree;

namespace Millrace.Commands.Manifests;

/// <summary>An error with its place in the file.</summary>
internal sealed record FileError(string File, int Line, int Column, string Message)
{
    public override string ToString() => $"{File}:{Line}:{Column}: {Message}";
}

/// <summary>
/// The YAML file of plan and apply, as JSON with the place of each value. All scalars stay text, so that only their
/// keys decide what <c>no</c> or <c>007</c> means.
/// </summary>
internal sealed class ManifestFile
{
    private readonly string _path;
    private readonly string[] _lines;
    private readonly YamlTree _tree;
    private readonly List<FileError> _errors = [];
    private readonly Located _root = new(new(1, 1), Text: null);

    public ManifestFile(string path, string text)
    {
        _path = path;
        _lines = JavaProperties.Lines(text);
        _tree = new YamlTree(text, Fatal);
        try
        {
            var root = _tree.Read();
            AddMembers(Json, root as Mapping ?? throw Fatal(root?.At ?? _root.At,
                "must have keys such as pipelines, views and topics; 'millrace export' prints a server's"), _root, 0);
            _errors.AddRange(new ManifestReader(Json).Errors.Select(Locate));
        }
        catch (UsageException)
        {
            // Fatal has noted the error.
        }
    }

    public JsonObject Json { get; } = [];

    /// <summary>What is wrong for any server.</summary>
    public List<FileError> Errors => [.. _errors.Distinct().OrderBy(error => (error.Line, error.Column))];

    /// <summary>A value that the file lacks is located at the nearest one above it.</summary>
    public FileError Locate(ManifestError error)
    {
        var found = error.Place.Path.Aggregate(_root, (above, key) => above.Below.GetValueOrDefault(key, above));
        var at = found.Text is { } text && error.Place.Offset is { } offset ? Within(text, offset) : found.At;
        return new(_path, at.Line, at.Column, error.Message);
    }

    private UsageException Fatal(Place at, string problem)
    {
        _errors.Add(new(_path, at.Line, at.Column, problem));
        return new UsageException(problem);
    }

    private JsonNode? JsonOf(Node node, Located located, int level)
    {
        _tree.Spend(node, 0, level);
        return node switch
        {
            Text { Scalar.Tag: { IsEmpty: false, IsLocal: true } } =>
                throw Fatal(node.At, $"tags have no effect; {Quote}"),
            Text text => text.Value,
            Sequence list => new JsonArray(
                [.. list.Items.Select((item, i) => JsonOf(item, located.Add($"{i}", item.At, item), level + 1))]),
            Mapping mapping => AddMembers([], mapping, located, level),
            _ => null,
        };
    }

    /// <summary>Adds a mapping's own members, and then the merged ones that it does not override.</summary>
    private JsonObject AddMembers(JsonObject json, Mapping mapping, Located located, int level)
    {
        var lines = new Dictionary<string, int>();
        foreach (var (key, value) in mapping.Members)
        {
            _tree.Spend(key, 0);
            var name = key.Value;
            if (name == MergeKey || (json == Json && ManifestReader.IsExtension(name)))
                continue;
            if (!lines.TryAdd(name, key.At.Line))
                throw Fatal(key.At, $"{ManifestReader.Shown(name)} is already set in line {lines[name]}; "
                    + (value is Text ? "keep one of them" : "join the two, or rename one"));
            if (!json.ContainsKey(name))
                json[name] = JsonOf(value, located.Add(name, key.At, value), level + 1);
        }

        foreach (var merged in _tree.MergedInto(mapping, level))
            AddMembers(json, merged, located, level + 1);
        return json;
    }

    /// <summary>YAML indents and folds a text, but keeps the order of its visible characters.</summary>
    private Place Within(Text text, int offset)
    {
        var scalar = text.Scalar;
        var isBlock = scalar.Style is ScalarStyle.Literal or ScalarStyle.Folded;
        var line = (int)scalar.Start.Line + (isBlock ? 1 : 0);
        var column = isBlock ? 0 : (int)scalar.Start.Column - 1;
        foreach (var visible in text.Value.Take(offset + 1).Where(it => !char.IsWhiteSpace(it)))
        {
            while (line <= _lines.Length && (column = Find(visible)) == 0)
                line++;
        }

        return line <= Math.Min(scalar.End.Line, _lines.Length) ? new(line, column) : text.At;

        int Find(char visible) => _lines[line - 1].IndexOf(visible, Math.Min(column, _lines[line - 1].Length)) + 1;
    }

    private sealed record Located(Place At, Text? Text)
    {
        public Dictionary<string, Located> Below { get; } = [];

        public Located Add(string key, Place at, Node value) => Below[key] = new(at, value as Text);
    }
}
