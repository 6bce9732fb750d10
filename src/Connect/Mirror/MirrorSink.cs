using System.Text.RegularExpressions;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Mirror;

/// <summary>MirrorMaker 2's MirrorSourceConnector: copies topics to another cluster, exactly once.</summary>
public sealed class MirrorSink : ISink
{
    private const string Policies = "org.apache.kafka.connect.mirror.";
    private const string Identity = Policies + "IdentityReplicationPolicy";

    /// <summary>The properties that name the copies, which the checkpoint connector accepts too.</summary>
    internal static IReadOnlyList<ConfigDefinition> Policy { get; } =
    [
        new("replication.policy.class", ConfigType.String, Policies + "DefaultReplicationPolicy",
            "The default policy puts the source's alias before a topic's name; the identity policy keeps the name",
            Among(Policies + "DefaultReplicationPolicy", Identity)),
        new("replication.policy.separator", ConfigType.String, ".", "Text between the alias and the topic's name",
            MirrorClusters.NamePart),
    ];

    public IEnumerable<ConfigDefinition> Properties =>
    [
        .. MirrorClusters.Properties,
        .. Policy,
        new("replication.factor", ConfigType.Short, "-1", "Replicas of new topics; -1: the target's default",
            BetweenOr(-1, 1, short.MaxValue)),
        new("sync.topic.configs.enabled", ConfigType.Boolean, "true",
            "Whether later changes of a topic's settings are copied"),
        new("sync.topic.configs.interval.seconds", ConfigType.Int, "600", "How often they are copied", AtLeast(1)),
        new("config.properties.exclude", ConfigType.List,
            @"(leader|follower)\.replication\.throttled\.replicas,message\.timestamp\..*,"
            + @"unclean\.leader\.election\.enable,min\.insync\.replicas", "Topic settings that are not copied")
        {
            Aliases = ["config.properties.blacklist"],
        },
        new("compression.type", ConfigType.String, "none", "Compression codec of the copied batches",
            Among("none", "gzip", "snappy", "lz4", "zstd"))
        {
            Aliases = MirrorClusters.Codecs,
        },
        new("exactly.once.support", ConfigType.String, "required", "Always exactly once",
            Among("required", "requested")),
    ];

    public OriginalProperties Original { get; } = MirrorClusters.Original
        .Harmless("it belongs to MirrorCheckpointConnector", "groups", "groups.*", "sync.group.*");

    public IReadOnlyDictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var properties = MirrorClusters.Translate(given, MirrorClusters.Source, report);
        var (included, excluded) = ("(?!)", "(?!)");
        report.Check(() => included = Text("topics.regex") is { Length: > 0 } pattern
            && !given.ContainsKey("topics") ? pattern : MirrorClusters.AnyOf("topics", Text("topics")));
        report.Check(() => excluded = MirrorClusters.AnyOf("topics.exclude", Text("topics.exclude")));

        // A topic that came from the target is not copied back.
        var (alias, separator) = (Regex.Escape(Text(MirrorClusters.Target + "alias")),
            Regex.Escape(Text("replication.policy.separator")));
        if (Text("replication.policy.class") != Identity && separator.Length > 0)
            excluded += $"|(?:.*{separator})?{alias}{separator}.*";
        properties["topics.regex"] = $@"(?!(?:{excluded}|{Regex.Escape(PositionLog.Prefix)}.*)\z)(?:{included})";
        properties["topics"] = "";
        return properties;

        string Text(string name)
        {
            var known = Properties.FirstOrDefault(property => property.Name == name);
            var text = (known?.Aliases ?? []).Prepend(name).Select(given.GetValueOrDefault).OfType<string>()
                .FirstOrDefault() ?? known?.Default ?? "";
            return known?.Normalize(text) ?? text;
        }
    }

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        MirrorClusters.Check(config, report);
        MirrorClusters.AnyOf("config.properties.exclude", config.String("config.properties.exclude"));
    }

    /// <summary>The runtime checks the hosts of every property that ends in bootstrap.servers.</summary>
    public IEnumerable<string> Hosts(ConnectorConfig config) => [];

    public bool IsKeyed(ConnectorConfig config) => false;

    public Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation) =>
        MirrorClusters.PreflightAsync(config, MirrorClusters.Target,
            target => new TargetTopics(target, config).EnsureLogAsync(validatesOnly: true, cancellation));

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new MirrorTask(context));

    /// <summary>The name of a topic's copy.</summary>
    internal static string CopyOf(ConnectorConfig config, string topic) =>
        config.String("replication.policy.class") == Identity ? topic
            : config.String(MirrorClusters.Source + "alias") + config.String("replication.policy.separator") + topic;
}
