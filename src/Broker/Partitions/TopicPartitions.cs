using System.Collections.Immutable;
using Millrace.Core.Controller;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions;

/// <summary>A topic of which this node leads partitions.</summary>
internal sealed record HostedTopic(string Name, Uuid Id, ImmutableArray<Partition> Partitions)
{
    public bool IsInternal => TopicName.IsInternal(Name);
}

/// <summary>
/// The topics of this node, by name and by id. Readers see one immutable state; the metadata publisher alone swaps it.
/// </summary>
internal sealed class TopicPartitions
{
    private volatile State _state = new(
        ImmutableSortedDictionary.Create<string, HostedTopic>(StringComparer.Ordinal),
        ImmutableDictionary<Uuid, HostedTopic>.Empty);

    /// <summary>Another object when anything has changed: what was found before is to be looked up again.</summary>
    public object Generation => _state;

    /// <summary>Where its partitions say that they have changed.</summary>
    public UnsettledPartitions Unsettled { get; } = new();

    /// <summary>In the order of the names: what is done for each is done in the same order in every process.</summary>
    public IEnumerable<HostedTopic> Topics => _state.ByName.Values;

    public HostedTopic? Find(string name) => _state.ByName.GetValueOrDefault(name);

    public HostedTopic? Find(Uuid id) => _state.ById.GetValueOrDefault(id);

    public Partition? Find(string topic, int partition) => Find(Find(topic), partition);

    /// <summary>With its log open; null where the disk refuses that too.</summary>
    public static Partition? Find(HostedTopic? topic, int partition) =>
        Has(topic, partition) && topic!.Partitions[partition] is var found && found.TryOpen() ? found : null;

    /// <summary>The same, but one that is <see cref="Partition.IsUnused"/> stays so.</summary>
    public static Partition? Peek(HostedTopic? topic, int partition) =>
        Has(topic, partition) && topic!.Partitions[partition] is { IsUnused: true } unused
            ? unused
            : Find(topic, partition);

    /// <summary>Whether there is such a partition, which is not used by the question.</summary>
    public static bool Has(HostedTopic? topic, int partition) =>
        topic is not null && (uint)partition < (uint)topic.Partitions.Length;

    /// <summary>Those whose logs are open: the others have had no records since the start.</summary>
    public IEnumerable<Partition> Open => Topics.SelectMany(topic => topic.Partitions).Where(it => it.IsOpen);

    public void Set(HostedTopic topic) =>
        _state = new State(_state.ByName.SetItem(topic.Name, topic), _state.ById.SetItem(topic.Id, topic));

    /// <summary>Hears of topics that can't be found any more.</summary>
    public Action<HostedTopic> OnRemoved { get; set; } = _ => { };

    public void Remove(HostedTopic topic)
    {
        _state = new State(_state.ByName.Remove(topic.Name), _state.ById.Remove(topic.Id));
        OnRemoved(topic);
    }

    private sealed record State(
        ImmutableSortedDictionary<string, HostedTopic> ByName, ImmutableDictionary<Uuid, HostedTopic> ById);
}
