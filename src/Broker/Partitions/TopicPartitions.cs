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

    /// <summary>An object that changes whenever the topics do. Cached lookups are then stale.</summary>
    public object Generation => _state;

    /// <summary>The partitions that have changed since their last maintenance.</summary>
    public UnsettledPartitions Unsettled { get; } = new();

    /// <summary>The topics sorted by name, so that iteration is deterministic.</summary>
    public IEnumerable<HostedTopic> Topics => _state.ByName.Values;

    public HostedTopic? Find(string name) => _state.ByName.GetValueOrDefault(name);

    public HostedTopic? Find(Uuid id) => _state.ById.GetValueOrDefault(id);

    public Partition? Find(string topic, int partition) => Find(Find(topic), partition);

    /// <summary>Returns the partition with its log open; null if it does not exist or cannot be opened.</summary>
    public static Partition? Find(HostedTopic? topic, int partition) =>
        Has(topic, partition) && topic!.Partitions[partition] is var found && found.TryOpen() ? found : null;

    /// <summary>Looks up a partition without creating the log of one that <see cref="Partition.IsUnused"/>.</summary>
    public static Partition? Peek(HostedTopic? topic, int partition) =>
        Has(topic, partition) && topic!.Partitions[partition] is { IsUnused: true } unused
            ? unused
            : Find(topic, partition);

    /// <summary>Whether the partition exists. Does not open its log.</summary>
    public static bool Has(HostedTopic? topic, int partition) =>
        topic is not null && (uint)partition < (uint)topic.Partitions.Length;

    /// <summary>The partitions with an open log. The others have had no appends since startup.</summary>
    public IEnumerable<Partition> Open => Topics.SelectMany(topic => topic.Partitions).Where(it => it.IsOpen);

    public void Set(HostedTopic topic) =>
        _state = new State(_state.ByName.SetItem(topic.Name, topic), _state.ById.SetItem(topic.Id, topic));

    /// <summary>Called after a topic has been removed from lookups.</summary>
    public Action<HostedTopic> OnRemoved { get; set; } = _ => { };

    public void Remove(HostedTopic topic)
    {
        _state = new State(_state.ByName.Remove(topic.Name), _state.ById.Remove(topic.Id));
        OnRemoved(topic);
    }

    private sealed record State(
        ImmutableSortedDictionary<string, HostedTopic> ByName, ImmutableDictionary<Uuid, HostedTopic> ById);
}
