using System.Runtime.InteropServices;
using Millrace.Base;
using Millrace.Base.Owning;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Owning;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Connect.Sources.Io;

/// <summary>
/// Creates the connector's missing topics before their first record. It asks for no creation of a topic that exists,
/// because Kafka checks the right to create first. The inventory has each topic before it gets a record. Owned by one
/// task.
/// </summary>
internal sealed class Topics(RequestRouter router, ConnectorConfig config, Action<Notice> log)
{
    private const string SizeLimit = "max.message.bytes";
    private const string Encryption = "encryption.enable";
    private const string LargeRecords = "100000000";
    private const int TopicsPerRequest = 200;
    private const sbyte TopicResource = 2;
    private readonly HashSet<string> _known = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<JournalTable>> _tables = new(StringComparer.Ordinal);
    private readonly TopicGroups _groups = new(config);
    private readonly TableCompaction? _compaction = TableCompaction.Of(config);
    private readonly bool _create = config[KafkaProperties.TopicCreationEnable];
    private bool _hasLoggedLimit;

    /// <summary>Makes the cluster check each creation without performing it.</summary>
    public bool ValidatesOnly { get; init; }

    /// <summary>The segment.bytes of a new compacted topic; null for the cluster's default.</summary>
    public int? CompactedSegmentBytes { get; init; }

    /// <summary>The partitions of each new topic; null for those of its group.</summary>
    public int? Partitions { get; init; }

    /// <summary>The connector whose topics these are.</summary>
    public ConnectorParts Parts { get; init; } = new(config);

    /// <summary>What the topics are to that connector, apart from its journal and its offsets topic.</summary>
    public PartRole Role { get; init; } = PartRole.Events;

    public bool IsKnown(string topic) => _known.Contains(topic);

    /// <summary>Notes that a topic is about to get a table's rows. For a new table, it must be ensured again.</summary>
    public void NoteTable(string topic, JournalTable table)
    {
        var tables = CollectionsMarshal.GetValueRefOrAddDefault(_tables, topic, out _) ??= [];
        if (tables.Contains(table))
            return;
        tables.Add(table);
        _known.Remove(topic);
    }

    /// <summary>Creates topics in bulk, because each request waits for a flush of the cluster's metadata.</summary>
    /// <param name="hasKeys">Whether a topic's records have keys, which allows its compaction.</param>
    public async Task EnsureAsync(
        IReadOnlyCollection<string> topics, CancellationToken cancellation, Func<string, bool>? hasKeys = null)
    {
        foreach (var some in topics.Chunk(TopicsPerRequest))
        {
            if (_create)
                await Backoff.RetryAsync(
                    router.Settings, () => CreateMissingAsync(some, GroupOf, Role, cancellation), cancellation);
            else
                await Parts.ClaimAsync(router, EntriesOf(some, Role), cancellation);
        }
        _known.UnionWith(topics);

        (int, short, Dictionary<string, string>) GroupOf(string topic)
        {
            var group = _groups.For(topic);
            if (hasKeys?.Invoke(topic) == true)
                _compaction?.AddSettings(topic, group.Settings);
            return (Partitions ?? group.Partitions, group.Replicas, group.Settings);
        }
    }

    /// <summary>Switches off the retention of an existing topic. A refusal is only logged.</summary>
    public Task KeepAllRecordsAsync(string topic, CancellationToken cancellation) =>
        AlterAsync(topic, new() { ["retention.ms"] = "-1", ["retention.bytes"] = "-1" }, cancellation);

    /// <summary>Creates the offsets topic if it is missing, regardless of topic.creation.enable.</summary>
    /// <exception cref="ClusterException">The topic exists, and its retention would delete the position.</exception>
    public Task EnsureCompactedAsync(string topic, CancellationToken cancellation) =>
        Backoff.RetryAsync(router.Settings, async () =>
        {
            var isNew = await CreateMissingAsync([topic], _ => Compacted(), Role, cancellation);
            if (!isNew)
                await CheckRetentionAsync(topic, cancellation);
            return isNew;
        }, cancellation);

    /// <summary>Creates a journal's topic, or gives it the settings that it lacks.</summary>
    public Task EnsureJournalAsync(JournalTopic journal, CancellationToken cancellation) =>
        Backoff.RetryAsync(router.Settings, async () =>
        {
            var replicas = (short)config[KafkaProperties.DefaultReplicationFactor];
            var settings = journal.Settings;
            if (await HasEncryptedTableAsync(cancellation))
                settings[Encryption] = "true";
            var isNew = await CreateMissingAsync(
                [journal.Name], _ => (1, replicas, new(settings)), PartRole.Journal, cancellation);
            if (!isNew)
                await AlterAsync(journal.Name, settings, cancellation);
            return isNew;
        }, cancellation);

    private static bool IsInvalidSetting(ErrorCode error) =>
        error is ErrorCode.PolicyViolation or ErrorCode.InvalidConfig;

    private static ClusterException Refused(CreateTopicsResponse.CreatableTopicResult topic)
    {
        var error = ClusterException.Of(topic.ErrorCode, topic.Name, topic.ErrorMessage);
        var remedy = topic.ErrorCode switch
        {
            ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed =>
                "create the topic beforehand, or allow the connector's principal CREATE on it",
            ErrorCode.InvalidReplicationFactor =>
                "set topic.creation.default.replication.factor to at most the number of brokers",
            ErrorCode.PolicyViolation or ErrorCode.InvalidConfig or ErrorCode.InvalidPartitions =>
                "set the topic.creation.* properties to values that the cluster accepts, or create the topic "
                + "beforehand",
            _ => null,
        };
        return remedy is null ? error : ClusterException.Refused(topic.ErrorCode,
            $"topic {topic.Name} cannot be created: {topic.ErrorMessage ?? $"{topic.ErrorCode}"}", remedy, error);
    }

    private (int, short, Dictionary<string, string>) Compacted()
    {
        var settings = new Dictionary<string, string> { ["cleanup.policy"] = "compact" };
        if (CompactedSegmentBytes is { } bytes)
            settings["segment.bytes"] = $"{bytes}";
        return (1, (short)config[KafkaProperties.DefaultReplicationFactor], settings);
    }

    /// <summary>Only the topics whose settings the connector may read count.</summary>
    private async Task<bool> HasEncryptedTableAsync(CancellationToken cancellation)
    {
        var prefix = $"{config[CaptureProperties.TopicPrefix]}.";
        var streams = ConnectorConfig.Split(config.All.GetValueOrDefault(JournalProperties.Streams.Name, ""));
        List<string> prefixes = [prefix, .. streams.Select(stream => $"{stream}.")];
        var tables = (await router.MetadataAsync(null, cancellation)).Topics.Select(topic => topic.Name!)
            .Where(name => prefixes.Exists(start => name.StartsWith(start, StringComparison.Ordinal))).ToList();
        var values = tables.Count == 0 ? [] : await SettingsAsync(tables, [Encryption], cancellation);
        return values.Select(it => it.GetValueOrDefault(Encryption))
            .Append(_groups.For(prefix).Settings.GetValueOrDefault(Encryption))
            .Any(value => bool.TryParse(value, out var isOn) && isOn);
    }

    private List<TopicEntry> EntriesOf(IEnumerable<string> topics, PartRole role) =>
    [
        .. topics.Where(_ => !ValidatesOnly).Select(topic => Parts.EntryOf(
            topic, role, _tables.GetValueOrDefault(topic)?.Select(table => table.FullName))).OfType<TopicEntry>(),
    ];

    /// <summary>Returns whether any of the topics was missing.</summary>
    private async Task<bool> CreateMissingAsync(string[] names,
        Func<string, (int Partitions, short Replicas, Dictionary<string, string> Settings)> groupOf,
        PartRole role, CancellationToken cancellation)
    {
        var described = (await router.MetadataAsync(names, cancellation)).Topics;
        foreach (var topic in described.Where(topic => !Retriable.AtLeader(topic.ErrorCode)))
            ClusterException.Check(topic.ErrorCode, topic.Name!);
        var missing = described.Where(topic => topic.ErrorCode == ErrorCode.UnknownTopicOrPartition)
            .Select(topic => topic.Name!).ToList();
        var entries = EntriesOf(missing, role).ToDictionary(entry => entry.Topic);

        // A controller of an earlier release refuses the inventory's settings. The upgrade adds them later.
        var results = await CreateAsync(missing.Select(name => Creatable(name, LargeRecords)), cancellation);
        var unrecorded = results.FindAll(topic => IsInvalidSetting(topic.ErrorCode) && entries.Remove(topic.Name));
        results.RemoveAll(unrecorded.Contains);
        results.AddRange(await CreateAsync(unrecorded.Select(it => Creatable(it.Name, LargeRecords)), cancellation));

        // A row can be far larger than Kafka's default limit, but a cluster's policy may forbid a higher one.
        var capped = results.FindAll(topic => IsInvalidSetting(topic.ErrorCode));
        var second = await CreateAsync(capped.Select(topic => Creatable(topic.Name, null)), cancellation);
        foreach (var topic in results.Except(capped).Concat(second))
        {
            if (topic.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
                throw Refused(topic);
        }
        if (second.Find(topic => topic.ErrorCode == ErrorCode.None) is { } limited)
            LogLimit(limited);
        var created = results.Where(topic => topic.ErrorCode == ErrorCode.None).Select(topic => topic.Name);
        await Parts.ClaimAsync(router, EntriesOf(names.Except(created), role), cancellation);
        return missing.Count > 0;

        CreateTopicsRequest.CreatableTopic Creatable(string name, string? sizeLimit)
        {
            var (partitions, replicas, settings) = groupOf(name);
            if (sizeLimit is not null)
                settings.TryAdd(SizeLimit, sizeLimit);
            return new()
            {
                Name = name,
                NumPartitions = partitions,
                ReplicationFactor = replicas,
                Configs = [.. settings.Concat(entries.GetValueOrDefault(name)?.Settings() ?? []).Select(
                    it => new CreateTopicsRequest.CreatableTopicConfig { Name = it.Key, Value = it.Value })],
            };
        }
    }

    private async Task<List<CreateTopicsResponse.CreatableTopicResult>> CreateAsync(
        IEnumerable<CreateTopicsRequest.CreatableTopic> topics, CancellationToken cancellation)
    {
        var request = new CreateTopicsRequest
        {
            Topics = [.. topics],
            TimeoutMs = RequestRouter.ControllerTimeoutMs,
            ValidateOnly = ValidatesOnly,
        };
        return request.Topics.Count == 0 ? [] : (await router.ControllerAsync(new Request<CreateTopicsResponse>(
            ApiKey.CreateTopics, request, 7,
            response => response.Topics.Select(topic => topic.ErrorCode).FirstOrDefault(Retriable.AtCoordinator)),
            cancellation)).Topics;
    }

    private void LogLimit(CreateTopicsResponse.CreatableTopicResult topic)
    {
        if (_hasLoggedLimit)
            return;
        _hasLoggedLimit = true;
        var limit = topic.Configs?.Find(setting => setting.Name == SizeLimit)?.Value ?? "message.max.bytes";
        log($"the cluster refuses max.message.bytes=100000000, so {topic.Name.As("topic")} was created without it: a "
            + $"record of more than {limit.As("limit")} bytes stops the connector; set "
            + $"topic.creation.default.max.message.bytes to the highest value that the cluster allows");
    }

    private async Task AlterAsync(string topic, Dictionary<string, string> wanted, CancellationToken cancellation)
    {
        var present = await SettingsAsync(topic, [.. wanted.Keys], cancellation);
        var changes = wanted.Where(it => present.GetValueOrDefault(it.Key, it.Value) != it.Value)
            .Select(it => new IncrementalAlterConfigsRequest.AlterableConfig { Name = it.Key, Value = it.Value })
            .ToList();
        if (changes.Count == 0)
            return;
        var request = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = TopicResource, ResourceName = topic, Configs = changes }],
        };
        var response = await router.ControllerAsync(new Request<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, request, 1, it => it.Responses[0].ErrorCode), cancellation);
        var settings = string.Join(", ", changes.Select(it => $"{it.Name}={it.Value}"));
        if (response.Responses[0].ErrorCode is not ErrorCode.None and var error)
            log($"cannot set {settings.As("settings")} on topic {topic.As("topic")}: {error.As("error")}");
    }

    /// <summary>Without the right DESCRIBE_CONFIGS there are no values, and nothing is checked.</summary>
    private async Task<Dictionary<string, string?>> SettingsAsync(
        string topic, List<string> names, CancellationToken cancellation) =>
        (await SettingsAsync([topic], names, cancellation))[0];

    private async Task<List<Dictionary<string, string?>>> SettingsAsync(
        List<string> topics, List<string> names, CancellationToken cancellation)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = topics.ConvertAll(topic => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = TopicResource,
                ResourceName = topic,
                ConfigurationKeys = names,
            }),
        };
        var response = await router.AnyAsync(
            new Request<DescribeConfigsResponse>(ApiKey.DescribeConfigs, request, 4, _ => ErrorCode.None),
            cancellation);
        return response.Results.ConvertAll(result => result.Configs.ToDictionary(it => it.Name, it => it.Value));
    }

    private async Task CheckRetentionAsync(string topic, CancellationToken cancellation)
    {
        var values = await SettingsAsync(topic, ["cleanup.policy", "retention.ms", "retention.bytes"], cancellation);
        if (values.GetValueOrDefault("cleanup.policy") is { } policy
            && policy.Contains("delete", StringComparison.Ordinal)
            && values.Any(value => value.Key != "cleanup.policy" && value.Value != "-1"))
            throw ClusterException.Refused(ErrorCode.InvalidConfig,
                $"topic {topic} (offset.storage.topic) has cleanup.policy={policy}, so its retention would delete the "
                + "connector's position", $"set cleanup.policy=compact on topic {topic}");
    }
}
