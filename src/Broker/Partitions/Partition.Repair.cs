using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Partitions;

/// <content>What keeps the replicas of a partition equal when logs are compacted or damaged.</content>
internal sealed partial class Partition
{
    /// <summary>Whether every replica is in the ISR, and so has the committed records.</summary>
    public bool IsFullyReplicated
    {
        get
        {
            var image = Image;
            return image.Replicas.All(image.Isr.Contains);
        }
    }

    /// <summary>Makes the next reads near an offset verify their checksums, also of what this process wrote.</summary>
    public void Distrust(Offset offset)
    {
        lock (_lock)
            Log.Distrust(offset);
    }

    /// <summary>Passes a range that the leader cannot read. Returns false if the log is unchanged.</summary>
    public bool TrySkipAsFollower(
        LeaderEpoch epoch, Offset end, UnreadableEnd unreadable, Offset highWatermark, Instant now)
    {
        if (!TryOpen())
            return false;
        lock (_lock)
        {
            if (!Follows(epoch, end) || Log.PlaceholderUpTo(unreadable, now) is not { } placeholder
                || Log.AppendCopies(placeholder, now) != CopyOutcome.Appended)
                return false;
            Log.Distrust(end);
            var committed = Offset.Min(highWatermark, Log.LogEndOffset);
            if (committed > HighWatermark)
                SetHighWatermark(committed);
            Unsettled?.Add(this);
        }

        Log.DamageAt(end, out _); // This starts the repair, for the day that a good copy returns.
        return true;
    }
}
