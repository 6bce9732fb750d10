using Millrace.Base;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Client.Producing;

/// <summary>The topics that a producer writes to, with their partitions and leaders. Its calls block.</summary>
internal sealed class ProducerMetadata(RequestRouter router, bool allowsAutoCreation, Action<Notice> log)
{
    private readonly Dictionary<string, ProducerTopic> _topics = new(StringComparer.Ordinal);
    private long _refreshedAt = Environment.TickCount64;

    public IEnumerable<ProducerPartition> Partitions => _topics.Values.SelectMany(topic => topic.Partitions);

    /// <summary>Returns a topic, and on first use waits until the cluster describes it.</summary>
    public ProducerTopic Get(string name, CancellationToken cancellation) =>
        _topics.TryGetValue(name, out var topic) ? topic : _topics[name] = Load(name, cancellation);

    /// <summary>Looks up the leaders again, but no new partitions: keys must not move within a transaction.</summary>
    public void RefreshLeaders(IEnumerable<ProducerTopic> topics, CancellationToken cancellation) =>
        Refresh([.. topics], allowAutoCreation: false, addsPartitions: false, cancellation);

    /// <summary>Looks up every topic again, with its new partitions, once metadata.max.age.ms has passed.</summary>
    public void RefreshIfOld(CancellationToken cancellation)
    {
        if (Environment.TickCount64 - _refreshedAt < router.Settings.MetadataMaxAge.TotalMilliseconds)
            return;
        _refreshedAt = Environment.TickCount64;
        try
        {
            Refresh([.. _topics.Values], allowAutoCreation: false, addsPartitions: true, cancellation);
        }
        catch (ClusterException)
        {
            // The error may concern a topic that gets no more records. Any other is met again when records are sent.
        }
    }

    private ProducerTopic Load(string name, CancellationToken cancellation) =>
        new ProducerRetries(router.Settings, log).Run(() =>
        {
            var topic = new ProducerTopic(name);
            Refresh([topic], allowsAutoCreation, addsPartitions: true, cancellation);
            return topic.Partitions.Length > 0 ? topic : throw ClusterException.Of(ErrorCode.LeaderNotAvailable, name);
        }, cancellation);

    /// <summary>Updates every topic that the cluster describes, and then throws the error of another.</summary>
    private void Refresh(
        List<ProducerTopic> topics, bool allowAutoCreation, bool addsPartitions, CancellationToken cancellation)
    {
        var byName = topics.ToDictionary(topic => topic.Name);
        var metadata = router.MetadataAsync(byName.Keys, allowAutoCreation, cancellation).GetAwaiter().GetResult();
        foreach (var found in metadata.Topics)
            Update(byName[found.Name!], found, metadata, addsPartitions);
        foreach (var found in metadata.Topics)
            ClusterException.Check(found.ErrorCode, found.Name!, needs: NeededPermission.OnTopic("Write", found.Name!));
    }

    private void Update(
        ProducerTopic topic, MetadataResponse.Topic found, MetadataResponse metadata, bool addsPartitions)
    {
        var known = topic.Partitions.Length;
        if (addsPartitions && found.Partitions.Count > known)
            topic.Partitions = [.. topic.Partitions, .. Enumerable.Range(known, found.Partitions.Count - known)
                .Select(index => new ProducerPartition(topic, index))];
        foreach (var partition in found.Partitions.Where(p => p.PartitionIndex < topic.Partitions.Length))
        {
            topic.Partitions[partition.PartitionIndex].Leader =
                metadata.Brokers.Find(broker => broker.NodeId == partition.LeaderId) is { } leader
                    ? router.Brokers.At(leader.Host, leader.Port).Endpoint : null;
        }
    }
}
