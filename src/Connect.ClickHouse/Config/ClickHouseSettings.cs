using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Transforms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Types;
using static Millrace.Connect.ClickHouse.Config.ClickHouseProperties;

namespace Millrace.Connect.ClickHouse.Config;

/// <summary>A sink's properties, checked and parsed. Immutable.</summary>
internal sealed class ClickHouseSettings
{
    /// <summary>The settings that a correct write depends on.</summary>
    private static readonly Dictionary<string, string> Fixed = new()
    {
        ["wait_end_of_query"] = "1",
        ["wait_for_async_insert"] = "1",
        ["input_format_with_types_use_header"] = "1",
        ["input_format_binary_read_json_as_string"] = "1",
        ["output_format_binary_write_json_as_string"] = "1",
        ["select_sequential_consistency"] = "1",
        ["transform_null_in"] = "1",
        ["final"] = "0",
    };

    private readonly Dictionary<string, string> _tables;
    private readonly bool _hasDocuments;

    /// <exception cref="ConfigException">A property is invalid.</exception>
    public ClickHouseSettings(ConnectorConfig config)
    {
        (Config, AllowedLosses, IsKeyed) = (config, config.AllowedLosses, config[AppliesChanges]);
        if (Uri.CheckHostName(config[Hostname]) == UriHostNameType.Unknown)
            throw new ConfigException(Hostname, null, "must be a host's name or address, without a scheme or port");
        _tables = PairsOf(TableMap);
        _hasDocuments = config.Family("transforms.")
            .Any(it => it.Value.Trim().EndsWith(nameof(ExtractNewDocumentState), StringComparison.Ordinal));
        foreach (var (name, value) in Fixed.Concat(PairsOf(ServerSettings)))
        {
            var isSetting = name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_') && name != "query";
            if (!isSetting || name == "insert_deduplication_token" || Fixed.GetValueOrDefault(name, value) != value)
                throw new ConfigException(ServerSettings, null, $"cannot change {name}");
            OfRequests[name] = value;
        }
    }

    public ConnectorConfig Config { get; }

    public Loss AllowedLosses { get; }

    public bool IsKeyed { get; }

    public bool IsOfPipeline => new PipelineSettings(Config.Given).Capture is not null;

    public Dictionary<string, object> OfRequests { get; } = new()
    {
        ["async_insert"] = 0,
        ["max_partitions_per_insert_block"] = 0,
    };

    public string TableOf(string topic) => _tables.GetValueOrDefault(topic, topic);

    public SinkTargetName TargetOf(string topic) => new(TableOf(topic), TableOf(topic))
    {
        Address = $"clickhouse://{Config[Hostname]}:{Config[Port]}/{Config[Database]}",
        AppliesTruncates = IsKeyed,
    };

    /// <summary>The columns of a record's key, in the order of its fields. A document's key calls its _id id.</summary>
    public IReadOnlyList<string> KeyOf(SinkRecord record) => record.Key.Struct?.Schema.Fields switch
    {
        _ when !IsKeyed => [],
        [{ Name: "id" }] when _hasDocuments => ["_id"],
        [_, ..] fields => [.. fields.Select(field => field.Name)],
        _ => throw new SinkRecordException("the key is not a struct of the key's columns", null, record)
        {
            Remedy = "give the source's table a primary key, or use the transform ValueToKey or HoistField$Key,",
        },
    };

    private Dictionary<string, string> PairsOf(ListSetting property)
    {
        var pairs = new Dictionary<string, string>();
        foreach (var pair in Config[property])
        {
            if (pair.Split('=', StringSplitOptions.TrimEntries) is not [[_, ..] name, [_, ..] value])
                throw new ConfigException(property, null, "must list pairs name=value");
            pairs[name] = value;
        }
        return pairs;
    }
}
