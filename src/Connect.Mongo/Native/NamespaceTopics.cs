using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>
/// Names the topic of a namespace. Of topic.namespace.map, the collection's entry comes first, then the database's,
/// the first expression that matches, and the wildcard. Owned by one task.
/// </summary>
internal sealed partial class NamespaceTopics
{
    private const int MaxCached = 10_000;
    private readonly string _prefix;
    private readonly string _suffix;
    private readonly string _separator;
    private readonly Dictionary<string, string> _names = [];
    private readonly List<(UserPattern Namespaces, string Template)> _expressions = [];
    private readonly Dictionary<(string, string), string> _cache = [];

    /// <exception cref="ConfigException">An entry of the map is malformed.</exception>
    public NamespaceTopics(ConnectorConfig config, BsonDocument map)
    {
        _prefix = config[NativeProperties.TopicPrefix];
        _suffix = config[NativeProperties.TopicSuffix];
        _separator = config[NativeProperties.TopicSeparator];
        foreach (var entry in map.Where(entry => entry.Value != ""))
        {
            if (entry.Value is not BsonString { Value: var topic })
                throw new ConfigException(NativeProperties.TopicNamespaceMap, entry.Name,
                    "must have a string as its topic");
            if (entry.Name is not ['/', .. var expression])
                _names[entry.Name] = !entry.Name.Contains('/') ? topic
                    : throw new ConfigException(NativeProperties.TopicNamespaceMap, entry.Name,
                        "may have '/' only before an expression");
            else if (Expanded(topic, "db", "coll").AsSpan().ContainsAny('{', '}'))
                throw new ConfigException(NativeProperties.TopicNamespaceMap, topic,
                    "may have only the variables {db}, {sep}, {coll}, {sep_coll}, {coll_sep} and {sep_coll_sep}");
            else
                _expressions.Add((new UserPattern(NativeProperties.TopicNamespaceMap, expression), topic));
        }
    }

    /// <param name="database">The event's database.</param>
    /// <param name="collection">Its collection; empty for an event of the whole database.</param>
    public string Of(string database, string collection)
    {
        if (_cache.TryGetValue((database, collection), out var topic))
            return topic;
        if (_cache.Count == MaxCached)
            _cache.Clear();
        return _cache[(database, collection)] = Joined(_prefix, Mapped(database, collection), _suffix);
    }

    private string Mapped(string database, string collection)
    {
        var name = collection.Length == 0 ? database : $"{database}.{collection}";
        if (_names.TryGetValue(name, out var topic))
            return topic;
        if (_names.TryGetValue(database, out topic))
            return Joined(topic, collection);
        return _expressions.Find(entry => entry.Namespaces.IsMatch(name)).Template is { } template
            ? Expanded(template, database, collection) : _names.GetValueOrDefault("*") ?? Joined(database, collection);
    }

    private string Joined(params string[] parts) => string.Join(_separator, parts.Where(part => part.Length > 0));

    private string Expanded(string template, string database, string collection) =>
        Variable().Replace(template, variable => variable.Value switch
        {
            "{db}" => database,
            "{sep}" => _separator,
            _ when collection.Length == 0 => "",
            "{coll}" => collection,
            "{sep_coll}" => _separator + collection,
            "{coll_sep}" => collection + _separator,
            _ => _separator + collection + _separator,
        });

    [GeneratedRegex(@"\{(db|sep|coll|sep_coll|coll_sep|sep_coll_sep)\}")]
    private static partial Regex Variable();
}
