using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>The end of a range that no in-sync replica can read, and the leader epoch of its last offset.</summary>
internal readonly record struct UnreadableEnd(Offset Offset, LeaderEpoch Epoch);

/// <content>The damaged ranges that reads have found, and how a follower passes one that cannot be repaired.</content>
internal sealed partial class PartitionLog
{
    /// <summary>The value says that no in-sync replica has a copy. Guarded by <see cref="_reported"/>.</summary>
    private volatile Dictionary<DamagedRange, bool>? _damaged;

    /// <summary>The ranges that were found damaged, and are neither repaired nor deleted. Thread-safe.</summary>
    public IReadOnlyList<DamagedRange> KnownDamage
    {
        get
        {
            if (_damaged is not { } damaged)
                return [];
            lock (_reported)
                return [.. damaged.Keys.Where(IsPresent).OrderBy(damage => damage.From)];
        }
    }

    /// <summary>Notes that no in-sync replica has a copy of a range, so that followers may pass it.</summary>
    public void GiveUp(DamagedRange damage)
    {
        lock (_reported)
        {
            if (_damaged?.ContainsKey(damage) == true)
                _damaged[damage] = true;
        }
    }

    /// <summary>Where a follower at an offset may continue; null unless that is in a range that was given up.</summary>
    public UnreadableEnd? UnreadableFrom(Offset offset)
    {
        lock (_reported)
        {
            foreach ((DamagedRange damage, bool isGivenUp) in _damaged ?? [])
            {
                if (isGivenUp && IsPresent(damage) && damage.From <= offset && offset < damage.End)
                    return new UnreadableEnd(damage.End, _epochs.At(damage.End + -1));
            }
        }

        return null;
    }

    /// <summary>
    /// The batch that a follower appends in place of a range that its leader cannot read. Its checksum is wrong, so
    /// consumers get an error on every replica instead of a silent gap, and a good copy can still repair it.
    /// </summary>
    /// <returns>Null while a transaction is open, whose marker may be in the range.</returns>
    public byte[]? PlaceholderUpTo(UnreadableEnd end, Instant now) =>
        _producers.HasOpenTransactions || end.Offset <= LogEndOffset ? null
        : Placeholder(LogEndOffset, end.Offset, Math.Max(end.Epoch.Value, LatestEpoch.Value), now);

    /// <summary>An empty batch with a wrong checksum, which spans a range.</summary>
    public static byte[] Placeholder(Offset from, Offset end, int leaderEpoch, Instant now)
    {
        const int crcAt = 17;
        using var builder = new RecordBatchBuilder
        {
            BaseOffset = from.Value,
            LastOffsetDelta = (int)Math.Min(end - from - 1, int.MaxValue),
            PartitionLeaderEpoch = leaderEpoch,
        };
        builder.Append(now.Milliseconds, default, default);
        byte[] batch = builder.Build()[..RecordBatch.HeaderSize].ToArray();
        RecordBatchHeader.MakeEmpty(batch);
        batch[crcAt] ^= byte.MaxValue;
        return batch;
    }

    /// <summary>Whether a truncation to the offset would remove any stored bytes.</summary>
    public bool HasBytesFrom(Offset offset) => _segments.Any(it => it.Size > 0 && it.NextOffset > offset);

    private bool IsPresent(DamagedRange damage) =>
        _reported.Contains((damage.File, damage.Position)) && damage.End > LocalStartOffset;

    /// <summary>Call it with the lock of <see cref="_reported"/>.</summary>
    private void Remember(DamagedRange damage)
    {
        if (damage.Kind == DamageKind.Cut || damage.End <= damage.From)
            return;
        Dictionary<DamagedRange, bool> damaged = _damaged ??= [];
        foreach (DamagedRange former in damaged.Keys.ToList())
        {
            if (!IsPresent(former) || (former.File, former.Position) == (damage.File, damage.Position))
                damaged.Remove(former);
        }

        damaged[damage] = false;
    }
}
