namespace Millrace.Core.Share;

/// <summary>
/// The stored state of a share partition. The batches ascend, do not overlap and begin at or after the start offset;
/// offsets outside them were never delivered.
/// </summary>
/// <param name="SnapshotEpoch">Incremented with each snapshot.</param>
/// <param name="StateEpoch">Increases when the state is initialized again.</param>
/// <param name="LeaderEpoch">The epoch of the latest partition leader that used the state.</param>
/// <param name="StartOffset">All records below this offset are complete; -1 if not set yet.</param>
/// <param name="DeliveryCompleteCount">The number of complete records from the start offset on; -1 if unknown.</param>
/// <param name="Batches">The state of the records from the start offset on.</param>
internal sealed record ShareState(
    int SnapshotEpoch,
    int StateEpoch,
    int LeaderEpoch,
    long StartOffset,
    int DeliveryCompleteCount,
    IReadOnlyList<StateBatch> Batches)
{
    /// <summary>Marks a start offset, count or epoch as not set.</summary>
    public const int None = -1;

    /// <summary>When the state was initialized, in Unix milliseconds.</summary>
    public long CreateTimestamp { get; init; }

    /// <summary>When the last snapshot was written, in Unix milliseconds.</summary>
    public long WriteTimestamp { get; init; }

    /// <summary>Updates since the snapshot.</summary>
    public int Updates { get; init; }

    /// <summary>Returns the state after a change, whose batches override earlier ones for the same offsets.</summary>
    public ShareState With(int leaderEpoch, StateChange change)
    {
        var start = change.StartOffset == None ? StartOffset : change.StartOffset;
        List<StateBatch> batches = [.. Batches];
        foreach (var batch in change.Batches)
            Cover(batches, batch);
        return this with
        {
            LeaderEpoch = leaderEpoch == None ? LeaderEpoch : leaderEpoch,
            StartOffset = start,
            DeliveryCompleteCount = change.DeliveryCompleteCount == None
                ? DeliveryCompleteCount
                : change.DeliveryCompleteCount,
            Batches = Joined(batches, start),
        };
    }

    /// <summary>Inserts a newer batch, replacing the parts of other batches that it overlaps.</summary>
    private static void Cover(List<StateBatch> batches, in StateBatch newer)
    {
        var (first, last, _, _) = newer;
        var from = IndexOf(batches, first);
        var to = from;
        while (to < batches.Count && batches[to].FirstOffset <= last)
            to++;
        List<StateBatch> parts = [newer];
        if (to > from && batches[from].FirstOffset < first)
            parts.Insert(0, batches[from] with { LastOffset = first - 1 });
        if (to > from && batches[to - 1].LastOffset > last)
            parts.Add(batches[to - 1] with { FirstOffset = last + 1 });
        batches.RemoveRange(from, to - from);
        batches.InsertRange(from, parts);
    }

    /// <summary>The index of the first batch that ends at or after the offset.</summary>
    private static int IndexOf(List<StateBatch> batches, long offset)
    {
        var (low, high) = (0, batches.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (batches[middle].LastOffset < offset)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>Drops the offsets below the start offset and merges adjacent batches with the same state.</summary>
    private static List<StateBatch> Joined(List<StateBatch> batches, long start)
    {
        List<StateBatch> result = [];
        foreach (var batch in batches.Where(batch => batch.LastOffset >= start))
        {
            var next = batch with { FirstOffset = Math.Max(batch.FirstOffset, start) };
            if (result.Count > 0 && result[^1].CanMergeWith(next))
                result[^1] = result[^1] with { LastOffset = next.LastOffset };
            else
                result.Add(next);
        }

        return result;
    }
}
