using Millrace.Client.Consuming;
using Millrace.Client.Routing;

namespace Millrace.Client.Tables;

/// <summary>One pass over a compacted topic, for a store that keeps nothing between its reads.</summary>
public sealed record TableScan(RequestRouter Router, string Topic)
{
    public IsolationLevel Isolation { get; init; } = IsolationLevel.ReadCommitted;

    /// <summary>Called once if the pass has to wait for an open transaction.</summary>
    public Action? Waiting { get; init; }

    /// <summary>Reads all partitions to their present ends. Returns false if the topic does not exist.</summary>
    public async Task<bool> ReadAsync(Action<ReadRecord> take, CancellationToken cancellation)
    {
        if (await Router.RangesAsync(Topic, cancellation) is not { } whole)
            return false;
        await ReadAsync(whole, take, cancellation);
        return true;
    }

    /// <summary>Reads a range of each of some partitions, each in its order.</summary>
    public async Task ReadAsync(
        Dictionary<int, OffsetRange> ranges, Action<ReadRecord> take, CancellationToken cancellation)
    {
        using var fetches = new PartitionFetches(Router, Isolation);
        fetches.Add(Topic, ranges);
        for (var waiting = Waiting; await fetches.NextAsync(cancellation) is { } fetched;)
        {
            if (fetched.Count == 0 && !fetches.IsFailing)
            {
                waiting?.Invoke();
                waiting = null;
            }

            foreach (var record in fetched.SelectMany(data => data.Records))
                take(record);
        }
    }
}
