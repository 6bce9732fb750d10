using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Http.Search;

/// <summary>Decides which document of which index a record changes.</summary>
internal sealed class SearchSettings
{
    public const int MaxIdBytes = 512;
    private readonly Dictionary<string, string> _indices = [];
    private readonly HashSet<string> _mapped = [];
    private readonly HashSet<string> _keyless;
    private readonly HashSet<string> _unmapped;
    private readonly bool _ignoresKeys;
    private readonly bool _ignoresSchemas;
    private readonly string _tombstones;

    /// <exception cref="ConfigException">A URL or an index is invalid.</exception>
    public SearchSettings(ConnectorConfig config)
    {
        (Config, _keyless) = (config, [.. config[SearchProperties.TopicKeyIgnore]]);
        (_ignoresKeys, _tombstones) = (config[SearchProperties.KeyIgnore], config[SearchProperties.Tombstones]);
        _unmapped = [.. config[SearchProperties.TopicSchemaIgnore]];
        _ignoresSchemas = config[SearchProperties.SchemaIgnore];
        if (config[SearchProperties.Url] is not [_, ..] urls || !urls.All(SearchProperties.IsUrl))
            throw new ConfigException(SearchProperties.Url, null, "must list http or https URLs without a login");
        Nodes = [.. urls.Select(url => new Uri(url.TrimEnd('/') + "/"))];
        foreach (var pair in config[SearchProperties.Indices])
        {
            if (pair.Split(':', StringSplitOptions.TrimEntries) is not [var topic, var index] || !IsIndex(index))
                throw new ConfigException(SearchProperties.Indices, pair, "must be topic:index, with an index's name");
            _indices[topic] = index;
            _mapped.Add(topic);
        }
    }

    public ConnectorConfig Config { get; }

    public IReadOnlyList<Uri> Nodes { get; }

    public bool Merges => Config[SearchProperties.WriteMethod] == "upsert";

    /// <summary>Whether each topic has an index of its own, with a document for each key.</summary>
    public bool HasOwnIndices => !_ignoresKeys && _keyless.Count == 0 && _mapped.All(OwnsIndex);

    public static bool IsId(string id) => id.Length > 0 && Encoding.UTF8.GetByteCount(id) <= MaxIdBytes;

    /// <summary>A transform can make a topic's name from data, so it is checked before it becomes part of a URL.
    /// </summary>
    public string IndexOf(string topic) => _indices.TryGetValue(topic, out var index) ? index
        : topic.ToLowerInvariant() is var name && IsIndex(name) ? _indices[topic] = name
        : throw new SinkRecordException($"the topic's name is not valid for an index; see {SearchProperties.Indices}");

    /// <summary>The name of a topic's index before it is put into lower case.</summary>
    public string GivenIndexOf(string topic) => _mapped.Contains(topic) ? _indices[topic] : topic;

    /// <summary>Whether no other listed topic has the same index.</summary>
    public bool OwnsIndex(string topic) => !_indices.Any(other => other.Key != topic && other.Value == _indices[topic]);

    public bool HasKeys(string topic) => !_ignoresKeys && !_keyless.Contains(topic);

    public bool MapsSchemas(string topic) => !_ignoresSchemas && !_unmapped.Contains(topic);

    /// <summary>Whether a record changes nothing.</summary>
    public bool Skips(SinkRecord record) => record.IsTombstone && _tombstones == "fail"
        ? throw new SinkRecordException("the value is null, and behavior.on.null.values is fail", null, record)
        : record.Kind == ChangeKind.Skip || (record.IsTombstone && _tombstones == "ignore")
            || (record.Kind != ChangeKind.Upsert && !HasKeys(record.Topic));

    /// <summary>A key of one field is that field's text; a key of several is a JSON object.</summary>
    public string IdOf(SinkRecord record) =>
        !HasKeys(record.Topic) ? $"{record.Partition.Topic}+{record.Partition.Partition}+{record.Offset}"
        : (record.Key.Struct is { Schema.Fields: [var only] } key ? Logical.Text(only.Schema, key.Values[0])
            : Logical.Text(record.KeySchema, record.Key))
        ?? throw new SinkRecordException("the record has no key, and key.ignore is false", null, record);

    private static bool IsIndex(string name) =>
        name is { Length: > 0 and <= 255 } and not ("." or "..") && name[0] is not ('_' or '-' or '+')
        && !name.Any(c => char.IsUpper(c) || char.IsControl(c) || "\\/*?\"<>| ,#:".Contains(c));
}
