using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Millrace.Configuration;

/// <summary>
/// Parses a file of one YAML document into nodes with their places. An alias shares its anchor's node, so a reader
/// calls <see cref="Spend"/> for each node that it visits.
/// </summary>
/// <param name="wrong">Makes the error for a problem.</param>
internal sealed class YamlTree(string text, Func<YamlTree.Place, string, UsageException> wrong)
{
    public const int MaxLevels = 20;
    public const string MergeKey = "<<";
    public const string Quote = "put a value that starts with * & ! % @ ` { or [ in quotes";

    /// <summary>Bounds what aliases expand to. Each node counts <see cref="NodeSize"/> besides its text.</summary>
    private const int MaxExpandedSize = 16 << 20;
    private const int NodeSize = 128;

    private readonly Parser _parser = new(new StringReader(text));
    private readonly Dictionary<AnchorName, Node> _anchors = [];
    private long _expandedSize;

    /// <summary>Returns null for a file without content.</summary>
    public Node? Read()
    {
        Node? root = null;
        try
        {
            _parser.Consume<StreamStart>();
            while (_parser.TryConsume<DocumentStart>(out var start))
            {
                var document = Parse(0);
                if (root is not null && document is not Null)
                    throw wrong(PlaceOf(start), "a second document starts; keep one");
                root = document is Null ? root : document;
                _parser.Consume<DocumentEnd>();
            }
        }
        catch (Exception syntax) when (syntax is YamlException or InvalidOperationException)
        {
            var (line, cause) = YamlErrors.Explain(syntax, text, _parser.Current?.End.Line ?? 1);
            var column = syntax is YamlException { Start: var at } && at.Line == line ? at.Column : 1;
            throw wrong(new((int)line, (int)column), $"invalid YAML: {cause}");
        }

        return root;
    }

    public void Spend(Node node, int keyLength, int level = 0)
    {
        _expandedSize += NodeSize + keyLength + ((node as Text)?.Value.Length ?? 0);
        if (_expandedSize > MaxExpandedSize)
            throw wrong(node.At, $"expands to more than {MaxExpandedSize >> 20} MiB of settings; use fewer aliases");
        RequireLevel(node.At, level);
    }

    /// <summary>The mappings that a mapping's merge keys name.</summary>
    public IEnumerable<Mapping> MergedInto(Mapping mapping, int level)
    {
        foreach (var merged in mapping.Members.Where(member => member.Key.Value == MergeKey)
            .SelectMany(member => member.Value is Sequence several ? several.Items : [member.Value]))
        {
            Spend(merged, 0);
            yield return merged is Mapping other && level <= MaxLevels ? other
                : throw wrong(merged.At, $"<< takes a mapping or a list of them, at most {MaxLevels} levels deep");
        }
    }

    private static Place PlaceOf(ParsingEvent parsed) => new((int)parsed.Start.Line, (int)parsed.Start.Column);

    private void RequireLevel(Place at, int level)
    {
        if (level > MaxLevels)
            throw wrong(at, $"has more than {MaxLevels} levels");
    }

    private Node Parse(int level)
    {
        var start = _parser.Consume<ParsingEvent>();
        var at = PlaceOf(start);
        RequireLevel(at, level);
        if (start is AnchorAlias alias)
        {
            return _anchors.TryGetValue(alias.Value, out var anchored) ? anchored with { At = at }
                : throw wrong(at, $"an alias names no anchor before it; {Quote}");
        }

        var marked = (NodeEvent)start;
        if (marked is Scalar { Style: ScalarStyle.Plain, Value: "" } && !(marked.Tag.IsEmpty && marked.Anchor.IsEmpty))
            throw wrong(at, $"a tag or anchor has no value; {Quote}");
        var children = new List<Node>();
        while (start is not Scalar && !_parser.TryConsume<MappingEnd>(out _) && !_parser.TryConsume<SequenceEnd>(out _))
            children.Add(Parse(level + 1));
        Node node = start switch
        {
            Scalar { Style: ScalarStyle.Plain, Value: "" or "~" or "null" } => new Null(at),
            Scalar scalar => new Text(at, scalar),
            SequenceStart => new Sequence(at, children),
            _ => new Mapping(at, [.. children.Chunk(2).Select(pair => (Name(pair[0]), pair[1]))]),
        };
        if (!marked.Anchor.IsEmpty)
            _anchors[marked.Anchor] = node;
        return node;
    }

    private Text Name(Node key) => key as Text ?? throw wrong(key.At, "a name must be plain text");

    /// <summary>Both count from 1.</summary>
    public readonly record struct Place(int Line, int Column);

    public abstract record Node(Place At);

    public sealed record Null(Place At) : Node(At);

    public sealed record Text(Place At, Scalar Scalar) : Node(At)
    {
        public string Value => Scalar.Value;
    }

    public sealed record Sequence(Place At, List<Node> Items) : Node(At);

    public sealed record Mapping(Place At, List<(Text Key, Node Value)> Members) : Node(At);
}
