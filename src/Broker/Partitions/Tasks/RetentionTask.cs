using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Periodically applies retention to every partition, on the maintenance loop, and logs the deletions per topic. At
/// startup it logs what the first check will delete, while there is still time to change a setting. A full disk
/// does not wait for the next check.
/// </summary>
internal sealed class RetentionTask(LocalReplicas topics, ILoop loop, BrokerSettings settings, Action<Notice> log)
{
    private const int TopicsNamed = 10;

    private readonly long _intervalMs = settings[BrokerConfigs.LogRetentionCheckIntervalMs];

    /// <summary>The topics as they were at the start; null after the first check.</summary>
    private Dictionary<Uuid, HostedTopic>? _announced = topics.Topics.ToDictionary(topic => topic.Id);

    /// <summary>The directory whose logs this task serves.</summary>
    public LogDir? Directory { get; init; }

    public void Start()
    {
        loop.Post(Announce);
        Schedule();
    }

    /// <summary>Frees what can be freed now. Before the first check, that spares topics whose settings are unchanged.
    /// </summary>
    public void FreeSpace()
    {
        foreach (var topic in topics.Topics)
        {
            if (_announced?.GetValueOrDefault(topic.Id)?.Image.Configs != topic.Image.Configs)
                Apply(topic);
            Of(topic, partition =>
            {
                partition.DropIfAllDeleted(loop.Now);
                partition.Remote?.FreeSpace(loop.Now);
                return default;
            });
        }
    }

    private void Schedule() => loop.Schedule(loop.Steady + _intervalMs, Run);

    private void Run()
    {
        try
        {
            _announced = null;
            foreach (var topic in topics.Topics)
                Apply(topic);
        }
        finally
        {
            Schedule();
        }
    }

    private void Apply(HostedTopic topic)
    {
        var deleted = Of(topic, partition => partition.ApplyRetention(loop.Now));
        if (deleted.Segments > 0)
            log.Info($"Retention deleted {deleted.As("deleted")} of {topic.Name.As("topic_name")}.");
    }

    private void Announce()
    {
        var due = topics.Topics
            .Select(topic => (topic.Name, Expired: Of(topic, partition => partition.DueForRetention(loop.Now))))
            .Where(topic => topic.Expired.Segments > 0).ToList();
        if (due.Count == 0)
            return;
        var names = string.Join(", ", due.Take(TopicsNamed).Select(topic => topic.Name));
        var all = due.Aggregate(default(Expired), (sum, topic) => sum + topic.Expired);
        log($"Retention will delete {all} at its first check, in {_intervalMs / 1000} s, from {names}"
            + (due.Count > TopicsNamed ? $" and {due.Count - TopicsNamed} more" : "")
            + ". To keep these records, set retention.ms or retention.bytes to -1.");
    }

    /// <summary>
    /// Sums over a topic's open partitions. A disk error in one does not stop retention in the others.
    /// </summary>
    private Expired Of(HostedTopic topic, Func<Partition, Expired> expired)
    {
        var sum = default(Expired);
        foreach (var partition in topic.Partitions.Where(it => it.IsOpen && it.Directory == Directory && !it.IsOffline))
        {
            try
            {
                sum += expired(partition);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                log($"Old records of {partition.Id.As("partition_id")} can't be deleted: "
                    + $"{failure.Message.As("failure_message")}");
            }
        }

        return sum;
    }
}
