using System.Collections.Immutable;
using Millrace.Core.Configs;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller.Partitions;

/// <summary>
/// The records of one decision, and the metadata as it will be after them, so that each step sees the earlier ones.
/// Changed partitions are kept beside the image, because changing an image copies all partitions of a topic.
/// </summary>
internal sealed class Decision(ClusterImage image, BrokerSettings settings, List<IMessage> records)
{
    private readonly Dictionary<(Uuid Topic, int Index), PartitionImage> _changed = [];
    private readonly DirectoryChoice _directories = new(image);
    private (TopicImage Topic, PartitionRules Rules)? _lastRules;

    /// <summary>The image after the added records. Read partitions with <see cref="Partition"/> instead.</summary>
    public ClusterImage Image { get; private set; } = image;

    public int RecordCount => records.Count;

    /// <summary>Null on a single node.</summary>
    public ReplicaLogs? Logs { get; init; }

    /// <summary>Adds a record that is not about a partition.</summary>
    public void Add(IMessage record)
    {
        records.Add(record);
        Image = Image.Replay(record);
        _lastRules = null;
    }

    public PartitionImage Partition(TopicImage topic, int index) =>
        _changed.GetValueOrDefault((topic.Id, index)) ?? topic.Partitions[index];

    /// <summary>The partition; null if the topic or the index does not exist.</summary>
    public PartitionImage? Find(TopicImage? topic, int index) =>
        topic is not null && (uint)index < (uint)topic.Partitions.Length ? Partition(topic, index) : null;

    public PartitionRules Rules(TopicImage topic)
    {
        if (_lastRules is { } last && ReferenceEquals(last.Topic, topic))
            return last.Rules;
        var rules = new PartitionRules(
            Image.Brokers,
            new EffectiveValues(settings, Image.Configs, topic.Configs)[TopicConfigs.MinInsyncReplicas],
            new EffectiveValues(settings, Image.Configs, topic.Configs)[TopicConfigs.UncleanLeaderElectionEnable])
        {
            Directories = _directories,
        };
        _lastRules = (topic, rules);
        return rules;
    }

    public LogComparison Compare(TopicImage topic, int index, PartitionImage partition)
    {
        var reports = partition.Replicas.Select(Image.Brokers.Find).OfType<BrokerImage>().Select(
            broker => Logs?.Of(broker, topic.Id, index, partition) ?? new(broker.Id, ReportState.Unsupported));
        return new LogComparison(partition, Image.Brokers, [.. reports]);
    }

    /// <summary>Adapts a partition to the brokers and configs as they now are.</summary>
    public PartitionImage Settle(TopicImage topic, int index, Election election = Election.Online) =>
        Change(topic, index, Partition(topic, index), election);

    /// <summary>Settles the wanted state, adds a record if the partition changes, and returns the result.</summary>
    /// <param name="topic">The partition's topic.</param>
    /// <param name="index">The partition's index.</param>
    /// <param name="wanted">The partition with the caller's edits.</param>
    /// <param name="election">What the election may do.</param>
    /// <param name="isForced">True to raise the partition epoch even if nothing changes.</param>
    public PartitionImage Change(
        TopicImage topic, int index, PartitionImage wanted, Election election = Election.Online, bool isForced = false)
    {
        var before = Partition(topic, index);
        var after = Rules(topic).Settle(wanted, election, leaderless => Compare(topic, index, leaderless));

        // A leader that was deposed and elected again may have lost records. A removed replica must stop fetching.
        var isNewEpoch = after.Leader != before.Leader || wanted.Leader != before.Leader
            || !before.Replicas.All(after.Replicas.Contains);
        var change = new PartitionChangeRecord
        {
            TopicId = topic.Id,
            PartitionId = index,
            Leader = isNewEpoch ? after.Leader : PartitionImage.LeaderStays,
            Isr = IfChanged(before.Isr, after.Isr),
            Replicas = IfChanged(before.Replicas, after.Replicas),
            Directories = IfChanged(before.Directories, after.Directories),
            AddingReplicas = IfChanged(before.AddingReplicas, after.AddingReplicas),
            RemovingReplicas = IfChanged(before.RemovingReplicas, after.RemovingReplicas),
            EligibleLeaderReplicas = IfChanged(before.EligibleLeaderReplicas, after.EligibleLeaderReplicas),
            LastKnownElr = IfChanged(before.LastKnownElr, after.LastKnownElr),
            AwaitsAllLogs = (sbyte)(after.AwaitsAllLogs == before.AwaitsAllLogs ? -1 : after.AwaitsAllLogs ? 1 : 0),
            UncleanLeaderEpoch = after.UncleanEpoch == before.UncleanEpoch ? -1 : after.UncleanEpoch.Value,
        };
        if (!isForced && !isNewEpoch && change is
            {
                Isr: null, Replicas: null, Directories: null, AddingReplicas: null, RemovingReplicas: null,
                EligibleLeaderReplicas: null, LastKnownElr: null, AwaitsAllLogs: -1,
            })
            return before;
        records.Add(change);
        return _changed[(topic.Id, index)] = before.After(change);
    }

    private static List<T>? IfChanged<T>(ImmutableArray<T> before, ImmutableArray<T> after) =>
        before.SequenceEqual(after) ? null : [.. after];
}
