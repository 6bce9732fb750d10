using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>The values of the Snowflake sink's properties, and the names that follow from them.</summary>
/// <param name="isClassic">Whether it stands for version 2 or 3 of Snowflake's connector.</param>
internal sealed class SnowflakeSettings(ConnectorConfig config, bool isClassic = false)
{
    public ConnectorConfig Config => config;

    public Uri Url { get; } = new(WithScheme(config[SnowflakeProperties.UrlName]));

    public string Database { get; } = Resolve(config[SnowflakeProperties.DatabaseName]);

    public string Schema { get; } = Resolve(config[SnowflakeProperties.SchemaName]);

    public string QualifiedSchema => $"{Quote(Database)}.{Quote(Schema)}";

    public bool Schematizes { get; } = config[SnowflakeProperties.EnableSchematization];

    /// <summary>Whether the tables equal their source, rather than list its changes.</summary>
    public bool Merges => config[SnowflakeProperties.Warehouse].Length > 0;

    public string OffsetsTable => $"_MILLRACE_OFFSETS_{config.Name}";

    public bool IsPipeline => new PipelineSettings(config.Given).Capture is not null;

    public bool IsClassic => isClassic;

    /// <summary>The scope of an OAuth token; empty for none.</summary>
    public string Scope => !config[SnowflakeProperties.OauthIncludeScope] ? ""
        : config[SnowflakeProperties.OauthScope] is { Length: > 0 } scope ? scope
        : config[SnowflakeProperties.RoleName] is { Length: > 0 } role ? $"session:role:{role}" : "";

    public bool UsesOAuth => config[SnowflakeProperties.Authenticator] == "oauth";

    public Uri TokenUrl => config[SnowflakeProperties.OauthTokenEndpoint] is { Length: > 0 } own ? new Uri(own)
        : new Uri(Url, "/oauth/token-request");

    /// <summary>The topics that are known to arrive under their own names: a transform may rename them.</summary>
    public IReadOnlyList<string> KnownTopics =>
        config[SinkProperties.Transforms].Count == 0 ? config[SinkProperties.Topics] : [];

    public static OriginalProperties Original { get; } = OriginalProperties.None
        .Unsupported("create the table yourself, or use the Iceberg sink", "snowflake.streaming.iceberg.enabled=false",
            "snowflake.autocreate.table.type=snowflake", "snowflake.iceberg.create.table.options")
        .Unsupported("rename the topics with RegexRouter", SnowflakeProperties.TableMap + ".regex.replacement=false")
        .Unsupported("set HTTPS_PROXY for the worker", "jvm.proxy.*", "jvm.nonProxy.hosts")
        .Harmless("each batch is sent by Snowpipe Streaming at once", "snowflake.ingestion.method",
            "buffer.count.records", "buffer.flush.time", "buffer.size.bytes", "snowflake.snowpipe.*")
        .Harmless("rows are always validated before they are sent", "snowflake.validation")
        .Harmless("there is no JVM", "jmx", "provider", "enable.mdc.logging", "snowflake.jdbc.map")
        .Harmless("the sink uses the REST API, and starts from the consumer group's offsets", "snowflake.streaming.*",
            "enable.streaming.*", "snowflake.open.channel.io.threads")
        .Harmless("headers keep their converter's types", "snowflake.feature.structured.headers")
        .Harmless("a refused login always fails the task", "enable.task.fail.on.authorization.errors")
        .Harmless("it is not needed here", "snowflake.cache.*", "snowflake.feature.*", "snowflake.test.rebalancing");

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static string Literal(string text) => "'"
        + string.Concat(text.Select(c => c is '\'' or '\\' || char.IsControl(c) ? $"\\u{(int)c:x4}" : $"{c}")) + "'";

    public static string Checked(string name) => name.Length is > 0 and <= 255 && !name.Any(char.IsControl) ? name
        : throw new FieldException(name, "a name in Snowflake has 1 to 255 characters, and no control character");

    /// <summary>Returns the stored name of an identifier: as it is if it is quoted, and else in upper case.</summary>
    public static string Resolve(string name) => name is ['"', .. var inner, '"']
        ? inner.Replace("\"\"", "\"", StringComparison.Ordinal) : name.ToUpperInvariant();

    public void Check(ConfigReport report)
    {
        StringSetting[] needed = UsesOAuth ? [SnowflakeProperties.OauthClientId, SnowflakeProperties.OauthClientSecret]
            : [SnowflakeProperties.PrivateKey];
        foreach (var key in needed.Where(key => config[key].Length == 0))
            report.Add(
                key, null, $"is required with snowflake.authenticator={config[SnowflakeProperties.Authenticator]}");
        if (!Merges && config.Given.ContainsKey(SnowflakeProperties.MergeIntervalMs))
            report.Warn(SnowflakeProperties.MergeIntervalMs, $"it needs {SnowflakeProperties.Warehouse}");
        report.Check(() => _ = Mappings());
    }

    public string Qualified(string table) => $"{QualifiedSchema}.{Quote(table)}";

    public SinkTargetName TargetOf(string topic) =>
        new(TableOf(topic), MappedTableOf(topic) ?? topic) { Address = $"{Url} {QualifiedSchema}" };

    public string ColumnOf(string field) => config[SnowflakeProperties.Normalize] ? Resolve(field) : field;

    /// <summary>The table that the user has named for a topic; null if there is none.</summary>
    public string? MappedTableOf(string topic)
    {
        var mappings = Mappings();
        return (mappings.Find(entry => $"{entry.Topic}" == topic).Table
            ?? mappings.Find(entry => entry.Topic.IsMatch(topic)).Table) is { } mapped ? Resolve(mapped) : null;
    }

    public string TableOf(string topic)
    {
        if (MappedTableOf(topic) is { } mapped)
            return mapped;
        if (!config[SnowflakeProperties.Sanitize])
            return topic;
        if (topic.Length > 1 && IsIdentifier(topic))
            return topic.ToUpperInvariant();

        // Snowflake's connector appends Java's hash code of the topic, so existing tables are found under this name.
        var hash = Math.Abs((long)topic.Aggregate(0, (sum, c) => unchecked(sum * 31 + c)));
        var name = string.Concat(topic.Select(c => IsPart(c) ? char.ToUpperInvariant(c) : '_'));
        return $"{(topic is [var first, ..] && (char.IsAsciiLetter(first) || first == '_') ? "" : "_")}{name}_{hash}";
    }

    /// <summary>Channel names ignore case and topics do not, so a hash keeps different partitions apart.</summary>
    public string ChannelOf(TopicPartition id)
    {
        var label = string.Concat($"{id.Topic}".Take(100).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_'));
        var hash = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{config.Name}/{id.Topic}")), 0, 8);
        return $"MILLRACE_{label.ToUpperInvariant()}_{hash}_{id.Partition}";
    }

    /// <summary>Returns the identifier that resolves to a stored name.</summary>
    public static string IdentifierOf(string name) => IsIdentifier(name) && Resolve(name) == name ? name : Quote(name);

    public static string WithScheme(string url) =>
        url.Contains("://", StringComparison.Ordinal) ? url : "https://" + url;

    private static bool IsPart(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '$';

    public static bool IsIdentifier(string text) => text is [not ('$' or (>= '0' and <= '9')), ..] && text.All(IsPart);

    private List<(UserPattern Topic, string Table)> Mappings() =>
    [
        .. config[SnowflakeProperties.TableMap].Select(entry => entry.LastIndexOf(':') is var at and > 0
            && entry[(at + 1)..].Trim() is var table && (IsIdentifier(table) || table is ['"', _, .., '"'])
            ? (new UserPattern(SnowflakeProperties.TableMap, entry[..at].Trim()), table)
            : throw new ConfigException(SnowflakeProperties.TableMap, entry, "must have the form topic:table")),
    ];
}
