using Millrace.Connect.Config;
using static Millrace.Configuration.YamlTree;
using Setting = (int Line, string Key, string Value);

namespace Millrace.Configuration;

/// <summary>
/// A YAML file of settings. Names may be written whole or in levels: <c>log.retention.hours: 24</c> is
/// <c>log: {retention: {hours: 24}}</c>. A list becomes comma-separated text, and a key without a value is not given.
/// Anchors, aliases and merge keys work; a top-level key that starts with <c>x-</c> only holds anchors.
/// </summary>
internal sealed class YamlSettings(string path, string text)
{
    private YamlTree Tree => field ??= new(text, (at, problem) => Wrong(at.Line, problem));

    /// <summary>Each setting with the number of its line.</summary>
    /// <exception cref="UsageException">The text is not YAML, or holds what cannot be a setting.</exception>
    public IReadOnlyList<Setting> Read() => Tree.Read() switch
    {
        null => [],
        Mapping settings => Flatten("", settings, 0),
        var root => throw Wrong(root.At.Line, "must hold settings, each as NAME: VALUE"),
    };

    private List<Setting> Flatten(string key, Node node, int level)
    {
        Tree.Spend(node, key.Length, level);
        return node switch
        {
            Text scalar => [(node.At.Line, key, scalar.Value)],
            Sequence list => [(node.At.Line, key, Join(key, [.. list.Items.Select(item => Item(key, item))]))],
            Mapping mapping => FlattenMapping(key, mapping, level, []),
            _ => [],
        };
    }

    private string Item(string key, Node item)
    {
        Tree.Spend(item, 0);
        return item is Null ? ""
            : (item as Text)?.Value ?? throw Wrong(item.At.Line, $"{key}: an item of a list must be plain text");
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
        foreach (var (name, value) in mapping.Members.Select(member => (member.Key.Value, member.Value)))
        {
            Tree.Spend(value, name.Length);
            if (name == MergeKey || overridden.Contains(name)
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

        overridden.UnionWith(mapping.Members.Select(member => member.Key.Value));
        foreach (var other in Tree.MergedInto(mapping, level))
        {
            foreach (var setting in FlattenMapping(key, other, level + 1, overridden))
                settings.TryAdd(setting.Key, setting);
        }

        return [.. settings.Values];
    }

    private UsageException Wrong(long line, string problem) => new($"{path}:{line}: {problem}");
}
