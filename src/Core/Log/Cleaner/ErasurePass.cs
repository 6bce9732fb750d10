using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// Applies an erasure to a local log, with the swap that compaction uses. The caller has rolled the log beyond the
/// erasure's end, and no compaction of it runs meanwhile. Single use.
/// 1. Only a segment that has a record to erase is rewritten, so repeating a pass only reads.
/// 2. Unreadable data is never dropped: a corrupt batch ends the pass.
/// </summary>
internal sealed class ErasurePass(PartitionLog log, Erasure erasure, OffsetMap map, Instant now)
{
    private const int StepBytes = 1 << 20;

    private readonly int _truncations = log.Truncations;

    /// <summary>Does the work as it is enumerated, and yields the bytes that each step has read.</summary>
    /// <exception cref="CleaningAbandonedException">The log changed or went offline.</exception>
    /// <exception cref="IOException">A batch is damaged, or a disk operation failed.</exception>
    public IEnumerable<long> Steps()
    {
        using var reader = new BatchReader(log.Settings.Cipher);
        Offset compactBelow = log.Settings.Compact ? erasure.CompactBelow : Offset.Zero;
        Offset mappedTo = log.Segments[0].BaseOffset;
        do
        {
            bool compacts = mappedTo < compactBelow;
            if (compacts)
            {
                foreach (long bytes in FillMap(reader, mappedTo, compactBelow))
                    yield return bytes;
                if (map.LatestOffset < mappedTo.Value)
                    throw KeyMapper.TooSmall();
                mappedTo = new Offset(map.LatestOffset + 1);
            }

            var filter = new ErasureFilter(erasure, log.Settings, compacts ? map : null);
            foreach (long bytes in SegmentsBelow(erasure.End).SelectMany(segment => Erase(segment, reader, filter)))
                yield return bytes;
        }
        while (mappedTo < compactBelow);
    }

    private Segment[] SegmentsBelow(Offset end) => [.. log.Segments.Where(segment => segment.BaseOffset < end)];

    private IEnumerable<long> FillMap(BatchReader reader, Offset from, Offset end)
    {
        map.Start(end - from);
        var mapper = new KeyMapper(map, new CleanedTransactions(log.AbortedTransactionsBelow(end)), from, log.Settings);
        bool isFull = false;
        foreach (Segment segment in SegmentsBelow(end))
        {
            foreach (long bytes in Read(segment, reader, MapBatch))
                yield return bytes;
            if (isFull)
                yield break;
        }

        map.AdvanceTo(end.Value - 1);

        bool MapBatch()
        {
            isFull = reader.Current.LastOffset < end.Value && !mapper.TryMap(reader);
            return !isFull;
        }
    }

    private IEnumerable<long> Erase(Segment segment, BatchReader reader, ErasureFilter filter)
    {
        bool changes = false;
        foreach (long bytes in Read(segment, reader, IsUnchanged))
            yield return bytes;
        if (!changes)
            yield break;

        using var cleaned = new CleanedSegment(log, segment.BaseOffset)
        {
            Encrypt = (batch, buffer) => log.Settings.Encrypts ? log.Encrypt(batch, buffer, now) : batch,
            Space = log.Space,
        };
        foreach (long bytes in Read(segment, reader, WriteBatch))
            yield return bytes;
        AbortedTransaction[] aborted = segment.Aborted.All(segment.BaseOffset, segment.NextOffset)
            ?? throw new DamagedLogException($"{segment.Path}.txnindex is damaged");
        Array.ForEach(aborted, cleaned.Keep);
        cleaned.Flush();
        if (!log.Replace([segment], cleaned, _truncations))
            throw new CleaningAbandonedException();

        bool IsUnchanged()
        {
            changes = filter.Changes(reader);
            return !changes;
        }

        bool WriteBatch()
        {
            filter.Write(reader, cleaned);
            return true;
        }
    }

    /// <param name="visit">Takes the reader's current batch, and returns whether to continue.</param>
    private IEnumerable<long> Read(Segment segment, BatchReader reader, Func<bool> visit)
    {
        reader.Open(segment, 0);
        for (bool continues = true; continues;)
        {
            if (log.IsOffline || log.Truncations != _truncations || !log.Segments.Contains(segment))
                throw new CleaningAbandonedException();
            long before = reader.BytesRead;
            while (continues && reader.BytesRead - before < StepBytes)
                continues = reader.MoveNext() && visit();
            yield return reader.BytesRead - before;
        }
    }
}
