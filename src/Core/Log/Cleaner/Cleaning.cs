using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// One compaction pass over one log. It maps each key in the dirty part to its last offset, then rewrites every segment
/// up to there without the superseded or aborted records and swaps the result in. Owned by the cleaner's task, which
/// runs it in steps of about a megabyte and may stop after any step.
/// 1. Offsets never change.
/// 2. Unreadable data is never dropped: a corrupt batch ends the cleaning.
/// 3. Output that has not been swapped in when the cleaning ends is deleted.
/// </summary>
internal sealed class Cleaning : IDisposable
{
    private const int StepBytes = 1 << 20;

    private readonly LogToClean _target;
    private readonly PartitionLog _log;
    private readonly OffsetMap _map;
    private readonly Lock _gate;
    private readonly Instant _now;
    private readonly int _truncations;
    private readonly IEnumerator<long> _steps;
    private Segment[] _inProgress = [];

    /// <param name="target">The log and its dirty part.</param>
    /// <param name="map">The offset map, for this cleaning's exclusive use.</param>
    /// <param name="gate">The partition's lock.</param>
    /// <param name="now">The start time of the cleaning.</param>
    public Cleaning(LogToClean target, OffsetMap map, Lock gate, Instant now)
    {
        _target = target;
        _log = target.Log;
        _map = map;
        _gate = gate;
        _now = now;
        _truncations = _log.Truncations;
        _steps = Steps().GetEnumerator();
        End = target.FirstDirty;
    }

    /// <summary>
    /// Durably records that offsets may be missing below the given one, and <see cref="PartitionLog.RemovedBelow"/>.
    /// Called before any record is removed, because otherwise a crash would leave a log that looks corrupt.
    /// </summary>
    public Action<Offset> BeforeGaps { get; init; } = _ => { };

    /// <summary>Whether every replica has the log's committed records, so that tombstones and markers may go.</summary>
    public Func<bool> IsFullyReplicated { get; init; } = () => true;

    /// <summary>The offset up to which the log is clean.</summary>
    public Offset End { get; private set; }

    private bool IsAbandoned => _log.IsOffline || _log.Truncations != _truncations || _log.Settings.IsTiered;

    public long BytesRead { get; private set; }

    public long BytesWritten { get; private set; }

    public long RecordsRead { get; private set; }

    public long RecordsKept { get; private set; }

    /// <summary>
    /// Runs the next step and returns the bytes read and written; null when the cleaning is finished.
    /// </summary>
    /// <exception cref="DamagedLogException">A batch can't be read.</exception>
    /// <exception cref="CleaningAbandonedException">The log changed or went offline.</exception>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public long? Step()
    {
        try
        {
            ThrowIfAbandoned();
            return _steps.MoveNext() ? _steps.Current : null;
        }
        catch (IOException) when (IsAbandoned || _inProgress.Except(_log.Segments).Any())
        {
            throw new CleaningAbandonedException();
        }
    }

    public void Dispose() => _steps.Dispose();

    private IEnumerable<long> Steps()
    {
        using var reader = new BatchReader(_log.Settings.Cipher);
        var segments = (Segment[])_log.Segments;
        foreach (long bytes in FillMap(reader, segments))
            yield return bytes;
        var end = new Offset(_map.LatestOffset + 1);
        if (end <= _target.FirstDirty)
            throw KeyMapper.TooSmall();
        BeforeGaps(_target.FirstUncleanable);
        _log.AllowGaps(_target.FirstUncleanable);
        Dictionary<long, LastRecord> lastRecords;
        lock (_gate)
            lastRecords = _log.LastRecords();
        var filter = new BatchFilter(new CleaningRules(
            _map, new CleanedTransactions(_log.AbortedTransactionsBelow(_target.FirstUncleanable)), lastRecords,
            _target.FirstUncleanable, _now, _log.Settings));
        int count = segments.TakeWhile(segment => segment.BaseOffset < end).Count();
        foreach (Segment[] group in SegmentGroups.Of(
            segments.AsSpan(0, count), _log.Settings, _target.FirstUncleanable))
        {
            foreach (long bytes in Clean(group, reader, filter))
                yield return bytes;
        }

        RecordsRead = filter.RecordsRead;
        RecordsKept = filter.RecordsKept;
        End = end;
    }

    private IEnumerable<long> FillMap(BatchReader reader, Segment[] segments)
    {
        _map.Start(_target.FirstUncleanable - _target.FirstDirty);
        Segment[] dirty = [.. segments.Where(
            segment => segment.NextOffset > _target.FirstDirty && segment.BaseOffset < _target.FirstUncleanable)];
        var transactions = new CleanedTransactions(_log.AbortedTransactionsBelow(_target.FirstUncleanable)
            .Where(transaction => transaction.LastOffset >= dirty[0].BaseOffset.Value));
        var mapper = new KeyMapper(_map, transactions, _target.FirstDirty, _log.Settings);
        _inProgress = dirty;
        foreach (Segment segment in dirty)
        {
            reader.Open(segment, 0);
            long before = reader.BytesRead;
            while (reader.MoveNext())
            {
                if (!mapper.TryMap(reader))
                    yield break;
                if (reader.BytesRead - before >= StepBytes)
                {
                    yield return Count(reader.BytesRead - before, 0);
                    before = reader.BytesRead;
                }
            }

            yield return Count(reader.BytesRead - before, 0);
            Offset next = segments[Array.IndexOf(segments, segment) + 1].BaseOffset;
            if (next > Offset.Max(reader.NextOffset, _log.GapsBelow))
                throw reader.Damaged("offsets are missing after it");
            _map.AdvanceTo(segment.NextOffset.Value - 1);
        }
    }

    private IEnumerable<long> Clean(Segment[] group, BatchReader reader, BatchFilter filter)
    {
        _inProgress = group;
        filter.RemovesExpired = IsFullyReplicated();
        using var cleaned = new CleanedSegment(_log, group[0].BaseOffset)
        {
            Encrypt = (batch, buffer) => _log.Settings.Encrypts ? _log.Encrypt(batch, buffer, _now) : batch,
            Space = _log.Space,
        };
        foreach (Segment segment in group)
        {
            ThrowIfAbandoned();
            reader.Open(segment, 0);
            (long read, long written) before = (reader.BytesRead, cleaned.Size);
            while (reader.MoveNext())
            {
                filter.Filter(reader, cleaned);
                if (reader.BytesRead - before.read >= StepBytes)
                {
                    yield return Count(reader.BytesRead - before.read, cleaned.Size - before.written);
                    ThrowIfAbandoned();
                    before = (reader.BytesRead, cleaned.Size);
                }
            }

            if (segment == group[^1] && segment.Size > 0 && cleaned.NextOffset <= segment.BaseOffset)
                KeepEnd(segment, cleaned);
            yield return Count(reader.BytesRead - before.read, cleaned.Size - before.written);
        }

        cleaned.Flush();
        ThrowIfAbandoned();
        bool isReplaced = filter.RemovedBelow > group[0].BaseOffset
            ? ReplaceRemoving(group, cleaned, filter.RemovedBelow)
            : _log.Replace(group, cleaned, _truncations);
        if (!isReplaced)
            throw new CleaningAbandonedException();
    }

    /// <summary>Swaps in a segment that lacks tombstones or markers, in a way that followers notice.</summary>
    private bool ReplaceRemoving(Segment[] group, CleanedSegment cleaned, Offset removedBelow)
    {
        _log.AllowRemovals(removedBelow);
        BeforeGaps(_target.FirstUncleanable);
        _log.CountRemoval();
        try
        {
            return _log.Replace(group, cleaned, _truncations);
        }
        finally
        {
            _log.CountRemoval();
        }
    }

    /// <summary>
    /// Keeps the last batch, emptied, of a final segment that retains nothing. Recovery needs it to see which offsets
    /// the new segment covers when it completes an interrupted swap.
    /// </summary>
    private static void KeepEnd(Segment segment, CleanedSegment cleaned)
    {
        var scanner = new BatchScanner(
            segment.File, 0, segment.Size, stackalloc byte[BatchScanner.WindowSize]);
        while (scanner.MoveNext())
        {
            if (scanner.Next == segment.Size)
                BatchFilter.WriteEmpty(scanner.Header, cleaned);
        }
    }

    private long Count(long read, long written)
    {
        BytesRead += read;
        BytesWritten += written;
        return read + written;
    }

    private void ThrowIfAbandoned()
    {
        if (IsAbandoned)
            throw new CleaningAbandonedException();
    }
}
