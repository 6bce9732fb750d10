using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Where a new sink begins to follow transactions if its topics are old. Retention removes END records and compaction
/// removes events, so all that precedes this point is the sink's initial copy, which is written as it comes.
/// </summary>
/// <param name="Start">The offset in the transaction topic from which END records are followed.</param>
/// <param name="Ends">The offset in each partition before which an event may belong to an earlier END record.</param>
/// <param name="Followed">The transactions that end after the start, but may have events before those offsets.</param>
internal sealed record TransactionHistory(long Start, Dictionary<TopicPartition, long> Ends, HashSet<string> Followed)
{
    /// <summary>Well below the week for which event.profile=exact keeps compaction away.</summary>
    private static readonly TimeSpan Intact = TimeSpan.FromDays(1);
    private static readonly TimeSpan StablePause = TimeSpan.FromMilliseconds(50);

    /// <summary>Returns null if every transaction from the first can be followed.</summary>
    /// <param name="ends">The partition of the transaction topic.</param>
    /// <param name="start">Where the sink would start to read it.</param>
    public static async Task<TransactionHistory?> FindAsync(RequestRouter router, SinkPipeline pipeline,
        TopicPartition ends, long start, IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancellation)
    {
        var followedFrom = (await router.AllOffsetsAsync([ends], OffsetSpec.LastStable, cancellation))[ends];
        var (_, first) = await router.ScanAsync([(ends, start, followedFrom)], cancellation)
            .FirstOrDefaultAsync(cancellation);
        var isYoung = first is null || DateTimeOffset.UtcNow - first.Timestamp < Intact;
        if (start == 0 && isYoung)
            return null;

        // The earlier END records' events are below these offsets. Once those are stable, every event below them has
        // its END record in the log.
        var limits = await router.AllOffsetsAsync(partitions, OffsetSpec.Latest, cancellation);
        while ((await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation))
            .Any(stable => stable.Value < limits[stable.Key]))
            await Task.Delay(StablePause, cancellation);
        var last = (await router.AllOffsetsAsync([ends], OffsetSpec.Latest, cancellation))[ends];
        var followed = new HashSet<string>();
        var commits = new TransactionTopic(ends.Topic);
        await foreach (var (_, record) in router.ScanAsync([(ends, followedFrom, last)], cancellation))
        {
            if (pipeline.EndIn(commits, ends, record) is { } end)
                followed.Add(end.Id);
        }
        return new TransactionHistory(followedFrom, limits, followed);
    }

    public bool Contains(TransactionLane lane, EventPlace place) =>
        lane.First!.Offset < Ends[lane.Id] && !Followed.Contains(place.Transaction);
}
