using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>A partition's metadata.</summary>
internal sealed record PartitionImage(
    int Leader, LeaderEpoch LeaderEpoch, ImmutableArray<int> Replicas, ImmutableArray<int> Isr)
{
    /// <summary>The leader id of a partition that has no leader.</summary>
    public const int NoLeader = -1;

    /// <summary>The leader id in a change record that keeps the leader and its epoch.</summary>
    public const int LeaderStays = -2;

    /// <summary>Kafka's directory id for a replica whose log is lost.</summary>
    public static readonly Uuid LostDirectory = new(0, 2);

    /// <summary>
    /// Kafka's directory id for "not assigned yet". A broker adds it to the directories that it registers to say that
    /// its other directories are offline rather than replaced, and that it reports lost replicas itself.
    /// </summary>
    public static readonly Uuid UnassignedDirectory = new(0, 1);

    /// <summary>A placeholder for a partition whose record has not been replayed yet.</summary>
    public static readonly PartitionImage Unknown = new(NoLeader, LeaderEpoch.None, [], []);

    /// <summary>Incremented with each change to the partition.</summary>
    public int PartitionEpoch { get; init; }

    /// <summary>For each replica the directory that holds it.</summary>
    public ImmutableArray<Uuid> Directories { get; init; } = [];

    public ImmutableArray<int> RemovingReplicas { get; init; } = [];

    public ImmutableArray<int> AddingReplicas { get; init; } = [];

    public ImmutableArray<int> EligibleLeaderReplicas { get; init; } = [];

    /// <summary>The replicas that had every committed record until a restart that leaves this unproven.</summary>
    public ImmutableArray<int> LastKnownElr { get; init; } = [];

    /// <summary>Whether one of <see cref="LastKnownElr"/> is known to have returned from an earlier time.</summary>
    public bool AwaitsAllLogs { get; init; }

    /// <summary>The last leader epoch whose leader may have lacked committed records; None if there was none.</summary>
    public LeaderEpoch UncleanEpoch { get; init; } = LeaderEpoch.None;

    /// <summary>
    /// The replicas that were lost, have a directory again, and have not been in sync since. Kafka's records have no
    /// field for this, so it is derived from the change records, and an image that is read from a snapshot lacks it.
    /// </summary>
    public ImmutableArray<int> Refilling { get; private init; } = [];

    /// <summary>1 while the leader of an unclean election recovers.</summary>
    public sbyte LeaderRecoveryState { get; init; }

    public bool HasLeader => Leader != NoLeader;

    /// <summary>The number of replicas after a running reassignment.</summary>
    public int TargetFactor => Replicas.Length - RemovingReplicas.Length;

    /// <summary>Whether a replica is outside the ISR, other than one that a reassignment is still filling.</summary>
    public bool IsUnderReplicated => Isr.Length < Replicas.Length - AddingReplicas.Length;

    public bool IsReassigning => !AddingReplicas.IsEmpty || !RemovingReplicas.IsEmpty;

    /// <summary>
    /// The ISR size below which the high watermark does not move: <c>min.insync.replicas</c>, capped at the replica
    /// count. Replicas that are still being added do not count, so that raising the replication factor stops no writes.
    /// </summary>
    public int MinIsr(int configured) => Math.Min(configured, Replicas.Length - AddingReplicas.Length);

    /// <summary>The directory of a broker's replica; zero if the metadata does not name one.</summary>
    public Uuid DirectoryOf(int broker) =>
        Replicas.IndexOf(broker) is var i && (uint)i < (uint)Directories.Length ? Directories[i] : Uuid.Zero;

    /// <summary>Whether the id names no directory. Kafka reserves the first hundred for special meanings.</summary>
    public static bool IsReserved(Uuid directory) => directory is { High: 0, Low: < 100 };

    public PartitionImage WithDirectory(int broker, Uuid directory) =>
        this with { Directories = [.. Replicas.Select(id => id == broker ? directory : DirectoryOf(id))] };

    /// <summary>Whether the broker lost its log of the partition, and the new one has no directory yet.</summary>
    public bool IsLost(int broker) => DirectoryOf(broker) == LostDirectory;

    /// <summary>Whether the broker lost its log of the partition and has not been in sync since.</summary>
    public bool MayBeEmpty(int broker) => IsLost(broker) || Refilling.Contains(broker);

    /// <summary>Whether the broker could become leader without an unclean election.</summary>
    public bool MayLead(int broker) =>
        Isr.Contains(broker) || EligibleLeaderReplicas.Contains(broker) || LastKnownElr.Contains(broker);

    public static PartitionImage Of(PartitionRecord record) => new(
        record.Leader, new LeaderEpoch(record.LeaderEpoch), [.. record.Replicas], [.. record.Isr])
    {
        PartitionEpoch = record.PartitionEpoch,
        Directories = [.. record.Directories],
        RemovingReplicas = [.. record.RemovingReplicas],
        AddingReplicas = [.. record.AddingReplicas],
        EligibleLeaderReplicas = [.. record.EligibleLeaderReplicas ?? []],
        LastKnownElr = [.. record.LastKnownElr ?? []],
        LeaderRecoveryState = record.LeaderRecoveryState,
        AwaitsAllLogs = record.AwaitsAllLogs,
        UncleanEpoch = new LeaderEpoch(record.UncleanLeaderEpoch),
    };

    /// <summary>Applies a change record. Naming a leader, even the current one, bumps the leader epoch.</summary>
    public PartitionImage After(PartitionChangeRecord change) => this with
    {
        Leader = change.Leader == LeaderStays ? Leader : change.Leader,
        LeaderEpoch = change.Leader == LeaderStays ? LeaderEpoch : new LeaderEpoch(LeaderEpoch.Value + 1),
        PartitionEpoch = PartitionEpoch + 1,
        Replicas = change.Replicas is { } replicas ? [.. replicas] : Replicas,
        Isr = change.Isr is { } isr ? [.. isr] : Isr,
        Directories = change.Directories is { } directories ? [.. directories] : Directories,
        RemovingReplicas = change.RemovingReplicas is { } removing ? [.. removing] : RemovingReplicas,
        AddingReplicas = change.AddingReplicas is { } adding ? [.. adding] : AddingReplicas,
        EligibleLeaderReplicas = change.EligibleLeaderReplicas is { } eligible ? [.. eligible] : EligibleLeaderReplicas,
        LastKnownElr = change.LastKnownElr is { } lastKnown ? [.. lastKnown] : LastKnownElr,
        LeaderRecoveryState = change.LeaderRecoveryState < 0 ? LeaderRecoveryState : change.LeaderRecoveryState,
        AwaitsAllLogs = change.AwaitsAllLogs < 0 ? AwaitsAllLogs : change.AwaitsAllLogs > 0,
        UncleanEpoch = change.UncleanLeaderEpoch < 0 ? UncleanEpoch : new LeaderEpoch(change.UncleanLeaderEpoch),
        Refilling = Refilling.IsEmpty && !Directories.Contains(LostDirectory) ? [] : RefillingAfter(change),
    };

    private ImmutableArray<int> RefillingAfter(PartitionChangeRecord change) =>
    [
        .. (change.Replicas ?? [.. Replicas]).Where((id, i) => MayBeEmpty(id)
            && (change.Directories?.ElementAtOrDefault(i) ?? DirectoryOf(id)) != LostDirectory
            && !(change.Isr?.Contains(id) ?? Isr.Contains(id))),
    ];

    public PartitionRecord Record(Uuid topic, int partition) => new()
    {
        PartitionId = partition,
        TopicId = topic,
        Replicas = [.. Replicas],
        Isr = [.. Isr],
        RemovingReplicas = [.. RemovingReplicas],
        AddingReplicas = [.. AddingReplicas],
        Leader = Leader,
        LeaderRecoveryState = LeaderRecoveryState,
        LeaderEpoch = LeaderEpoch.Value,
        PartitionEpoch = PartitionEpoch,
        Directories = [.. Directories],
        EligibleLeaderReplicas = EligibleLeaderReplicas.IsEmpty ? null : [.. EligibleLeaderReplicas],
        LastKnownElr = LastKnownElr.IsEmpty ? null : [.. LastKnownElr],
        AwaitsAllLogs = AwaitsAllLogs,
        UncleanLeaderEpoch = UncleanEpoch.Value,
    };
}

/// <summary>A topic: its partitions by index, and its config overrides.</summary>
internal sealed record TopicImage(
    string Name, Uuid Id, ImmutableArray<PartitionImage> Partitions, ImmutableSortedDictionary<string, string> Configs)
{
    public bool Has(int partition) => (uint)partition < (uint)Partitions.Length;
}

/// <summary>The topics, by name and by id.</summary>
internal sealed record TopicsImage(
    ImmutableDictionary<string, TopicImage> ByName, ImmutableDictionary<Uuid, string> NamesById)
{
    public static readonly TopicsImage Empty = new(
        ImmutableDictionary.Create<string, TopicImage>(StringComparer.Ordinal),
        ImmutableDictionary<Uuid, string>.Empty);

    /// <summary>How far out of order the partition records of a topic may arrive.</summary>
    private const int MaxOutOfOrder = 100_000;

    /// <summary>Names by <see cref="TopicName.MetricName"/>. One request can create topics that collide.</summary>
    private ImmutableDictionary<string, ImmutableArray<string>> NamesByMetricName { get; init; } =
        ImmutableDictionary<string, ImmutableArray<string>>.Empty;

    public IEnumerable<TopicImage> Values => ByName.Values;

    public IEnumerable<string> Names => ByName.Keys;

    public int PartitionCount => ByName.Values.Sum(topic => topic.Partitions.Length);

    /// <summary>The topics by name. Decisions use this order, because that of a hash table varies between runs.
    /// </summary>
    public IEnumerable<TopicImage> InOrder() => Values.OrderBy(topic => topic.Name, StringComparer.Ordinal);

    public TopicImage? Find(string name) => ByName.GetValueOrDefault(name);

    public TopicImage? Find(Uuid id) => NamesById.TryGetValue(id, out var name) ? ByName[name] : null;

    /// <summary>Another topic whose name differs only in '.' and '_'; null if there is none.</summary>
    public string? FindCollision(string name) =>
        NamesByMetricName.GetValueOrDefault(TopicName.MetricName(name), []).FirstOrDefault(other => other != name);

    public TopicsImage With(TopicImage topic) =>
        new(ByName.SetItem(topic.Name, topic), NamesById.SetItem(topic.Id, topic.Name))
        {
            NamesByMetricName = ByName.ContainsKey(topic.Name) ? NamesByMetricName : Index(topic.Name, exists: true),
        };

    public TopicsImage Without(TopicImage topic) => new(ByName.Remove(topic.Name), NamesById.Remove(topic.Id))
    {
        NamesByMetricName = Index(topic.Name, exists: false),
    };

    /// <summary>The topics that the records, already replayed into this image, create, change or delete.</summary>
    public IEnumerable<Uuid> ChangedBy(IEnumerable<IMessage> records) => records.Select(record => record switch
    {
        TopicRecord topic => topic.TopicId,
        RemoveTopicRecord removed => removed.TopicId,
        PartitionRecord partition => partition.TopicId,
        PartitionChangeRecord change => change.TopicId,
        ConfigRecord { ResourceType: (sbyte)ConfigResource.Topic } config => Find(config.ResourceName)?.Id,
        _ => null,
    }).OfType<Uuid>().Distinct();

    public TopicsImage Replay(IMessage record) => record switch
    {
        TopicRecord topic => With(
            new TopicImage(topic.Name, topic.TopicId, [], ImmutableSortedDictionary<string, string>.Empty)),
        RemoveTopicRecord removed => Find(removed.TopicId) is { } topic ? Without(topic) : this,
        PartitionRecord partition => Replay(partition.TopicId, partition),
        PartitionChangeRecord change => Replay(change.TopicId, change),
        ConfigRecord config => Replay(config),
        ClearElrRecord clear => Replay(clear),
        _ => this,
    };

    public IEnumerable<IMessage> Records()
    {
        foreach (var topic in Values)
        {
            yield return new TopicRecord { Name = topic.Name, TopicId = topic.Id };
            for (var i = 0; i < topic.Partitions.Length; i++)
                yield return topic.Partitions[i].Record(topic.Id, i);
            foreach (var (name, value) in topic.Configs)
                yield return ConfigsImage.Record(ConfigResource.Topic, topic.Name, name, value);
        }
    }

    /// <summary>Applies a partition record or change record to its topic's partitions.</summary>
    public static void Replay(ImmutableArray<PartitionImage>.Builder partitions, IMessage record)
    {
        switch (record)
        {
            case PartitionRecord partition:
                Invariant.That((uint)partition.PartitionId < partitions.Count + MaxOutOfOrder);
                while (partitions.Count <= partition.PartitionId)
                    partitions.Add(PartitionImage.Unknown);
                partitions[partition.PartitionId] = PartitionImage.Of(partition);
                break;
            case PartitionChangeRecord change:
                Invariant.That((uint)change.PartitionId < (uint)partitions.Count);
                partitions[change.PartitionId] = partitions[change.PartitionId].After(change);
                break;
        }
    }

    private ImmutableDictionary<string, ImmutableArray<string>> Index(string name, bool exists)
    {
        var key = TopicName.MetricName(name);
        var names = NamesByMetricName.GetValueOrDefault(key, []);
        names = exists ? names.Add(name) : names.Remove(name);
        return names.IsEmpty ? NamesByMetricName.Remove(key) : NamesByMetricName.SetItem(key, names);
    }

    private TopicsImage Replay(Uuid topicId, IMessage record)
    {
        var topic = Find(topicId);
        Invariant.That(topic is not null);
        var partitions = topic.Partitions.ToBuilder();
        Replay(partitions, record);
        return With(topic with { Partitions = partitions.ToImmutable() });
    }

    private TopicsImage Replay(ConfigRecord record)
    {
        if (Find(record.ResourceName) is not { } topic)
            return this;
        return With(topic with
        {
            Configs = record.Value is null
                ? topic.Configs.Remove(record.Name)
                : topic.Configs.SetItem(record.Name, record.Value),
        });
    }

    private TopicsImage Replay(ClearElrRecord clear)
    {
        var image = this;
        foreach (var topic in clear.TopicName.Length == 0 ? Values : Find(clear.TopicName) is { } one ? [one] : [])
        {
            image = image.With(topic with
            {
                Partitions =
                [
                    .. topic.Partitions.Select(partition =>
                        partition with { EligibleLeaderReplicas = [], LastKnownElr = [] }),
                ],
            });
        }

        return image;
    }
}
