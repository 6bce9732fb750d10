using Millrace.Connect.Config;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using Setting = (int Line, string Key, string Value);

namespace Millrace.Configuration;

/// <summary>
/// A YAML file of settings. Names may be written whole or in levels: <c>log.retention.hours: 24</c> is
/// <c>log: {retention: {hours: 24}}</c>. A list becomes comma-separated text, and a key without a value is not given.
/// Anchors, aliases and merge keys work; a top-level key that starts with <c>x-</c> only holds anchors.
/// </summary>
internal sealed class YamlSettings(string path, string text)
{
    private const int MaxLevels = 20;

    /// <summary>Bounds what aliases expand to. Each node counts <see cref="NodeSize"/> besides its text.</summary>
    private const int MaxExpandedSize = 16 << 20;
    private const int NodeSize = 128;
    private const string Quote = "put a value that starts with * & ! % @ ` { or [ in quotes";

    private readonly Parser _parser = new(new StringReader(text));
    private readonly Dictionary<AnchorName, Node> _anchors = [];
    private long _expandedSize;

    /// <summary>Each setting with the number of its line.</summary>
    /// <exception cref="UsageException">The text is not YAML, or holds what cannot be a setting.</exception>
    public IReadOnlyList<Setting> Read()
    {
        Node? root = null;
        try
        {
            _parser.Consume<StreamStart>();
            while (_parser.TryConsume<DocumentStart>(out var start))
            {
                var document = Parse(0);
                if (root is not null && document is not Null)
                    throw Wrong(start.Start.Line, "a second document starts; keep one");
                root = document is Null ? root : document;
                _parser.Consume<DocumentEnd>();
            }
        }
        catch (Exception syntax) when (syntax is YamlException or InvalidOperationException)
        {
            var (line, cause) = YamlErrors.Explain(syntax, text, _parser.Current?.End.Line ?? 1);
            throw Wrong(line, $"invalid YAML: {cause}");
        }

        return root switch
        {
            null => [],
            Mapping settings => Flatten("", settings, 0),
            _ => throw Wrong(root.Line, "must hold settings, each as NAME: VALUE"),
        };
    }

    private Node Parse(int level)
    {
        var start = _parser.Consume<ParsingEvent>();
        var line = (int)start.Start.Line;
        if (level > MaxLevels)
            throw Wrong(line, $"has more than {MaxLevels} levels");
        if (start is AnchorAlias alias)
        {
            return _anchors.TryGetValue(alias.Value, out var anchored) ? anchored with { Line = line }
                : throw Wrong(line, $"an alias names no anchor before it; {Quote}");
        }

        var marked = (NodeEvent)start;
        if (marked is Scalar { Style: ScalarStyle.Plain, Value: "" } && !(marked.Tag.IsEmpty && marked.Anchor.IsEmpty))
            throw Wrong(line, $"a tag or anchor has no value; {Quote}");
        var children = new List<Node>();
        while (start is not Scalar && !_parser.TryConsume<MappingEnd>(out _) && !_parser.TryConsume<SequenceEnd>(out _))
            children.Add(Parse(level + 1));
        Node node = start switch
        {
            Scalar { Style: ScalarStyle.Plain, Value: "" or "~" or "null" } => new Null(line),
            Scalar scalar => new Text(line, scalar.Value),
            SequenceStart => new Sequence(line, children),
            _ => new Mapping(line, [.. children.Chunk(2).Select(pair => (Name(pair[0]), pair[1]))]),
        };
        if (!marked.Anchor.IsEmpty)
            _anchors[marked.Anchor] = node;
        return node;
    }

    private string Name(Node key) => (key as Text)?.Value ?? throw Wrong(key.Line, "a name must be plain text");

    private List<Setting> Flatten(string key, Node node, int level)
    {
        Spend(node, key.Length);
        if (level > MaxLevels)
            throw Wrong(node.Line, $"has more than {MaxLevels} levels");
        return node switch
        {
            Text scalar => [(node.Line, key, scalar.Value)],
            Sequence list => [(node.Line, key, Join(key, [.. list.Items.Select(item => Item(key, item))]))],
            Mapping mapping => FlattenMapping(key, mapping, level, []),
            _ => [],
        };
    }

    private string Item(string key, Node item)
    {
        Spend(item, 0);
        return item is Null ? ""
            : (item as Text)?.Value ?? throw Wrong(item.Line, $"{key}: an item of a list must be plain text");
    }

    /// <summary>A connector's name may contain dots, so its property may begin after any dot of the key.</summary>
    private static string Join(string key, List<string> items) =>
        key.StartsWith("connectors.", StringComparison.Ordinal)
            ? key.Index().Where(at => at.Item == '.').TakeLast(MaxLevels)
                .Select(dot => ConnectorConfig.Join(key[(dot.Index + 1)..], items)).MaxBy(list => list.Length)!
            : string.Join(',', items);

    /// <summary>The mapping's own settings, then the merged ones that it does not override.</summary>
    /// <param name="overridden">The names that the mappings which merge this one have already.</param>
    private List<Setting> FlattenMapping(string key, Mapping mapping, int level, HashSet<string> overridden)
    {
        var settings = new OrderedDictionary<string, Setting>();
        foreach (var (name, value) in mapping.Members)
        {
            Spend(value, name.Length);
            if (name == "<<" || overridden.Contains(name)
                || (key.Length == 0 && name.StartsWith("x-", StringComparison.Ordinal)))
                continue;
            foreach (var setting in Flatten(key.Length == 0 ? name : $"{key}.{name}", value, level + 1))
            {
                if (!settings.TryAdd(setting.Key, setting))
                {
                    throw Wrong(setting.Line,
                        $"{setting.Key} is already set in line {settings[setting.Key].Line}: keep one of them");
                }
            }
        }

        overridden.UnionWith(mapping.Members.Select(member => member.Name));
        foreach (var merged in mapping.Members.Where(member => member.Name == "<<")
            .SelectMany(member => member.Value is Sequence several ? several.Items : [member.Value]))
        {
            Spend(merged, 0);
            if (merged is not Mapping other || level > MaxLevels)
                throw Wrong(merged.Line, $"<< takes a mapping or a list of them, at most {MaxLevels} levels deep");
            foreach (var setting in FlattenMapping(key, other, level + 1, overridden))
                settings.TryAdd(setting.Key, setting);
        }

        return [.. settings.Values];
    }

    private void Spend(Node node, int keyLength)
    {
        _expandedSize += NodeSize + keyLength + ((node as Text)?.Value.Length ?? 0);
        if (_expandedSize > MaxExpandedSize)
            throw Wrong(node.Line, $"expands to more than {MaxExpandedSize >> 20} MiB of settings; use fewer aliases");
    }

    private UsageException Wrong(long line, string problem) => new($"{path}:{line}: {problem}");

    private abstract record Node(int Line);

    private sealed record Null(int Line) : Node(Line);

    private sealed record Text(int Line, string Value) : Node(Line);

    private sealed record Sequence(int Line, List<Node> Items) : Node(Line);

    private sealed record Mapping(int Line, List<(string Name, Node Value)> Members) : Node(Line);
}
