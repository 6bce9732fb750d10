using Millrace.Core.Log.Segments;

namespace Millrace.Core.Log;

/// <content>Preparing the clean close of many logs with flushes that they share.</content>
internal sealed partial class PartitionLog
{
    /// <summary>The index files of a group stay open until its flush.</summary>
    private const int LogsPerSharedClose = 256;

    /// <summary>What a log's own close needs: for its records, its two indexes and its directory.</summary>
    private const int FlushesPerClose = 4;

    /// <summary>
    /// Makes durable what <see cref="Close"/> would write, with two flushes of the disk for each group of logs. Nothing
    /// else may use the logs. Where a step fails, <see cref="Close"/> writes and flushes that log's files again.
    /// </summary>
    public static void PrepareClose(IEnumerable<PartitionLog> logs, ISharedFlush disk)
    {
        var changed = logs.Where(log => !log.IsOffline && !(log.IsCheckpointed && log._segments[^1].IsIndexSaved));
        foreach (PartitionLog[] group in changed.Chunk(LogsPerSharedClose))
        {
            if (group.Length == 1 || !disk.IsWorthwhile(group.Length * FlushesPerClose))
                continue;
            List<PartitionLog> written = [.. group.Where(log => log.Guarded(log.WriteForClose))];
            if (!disk.TryFlush())
                return;

            // A new epoch file replaces the old one only when its content is durable.
            written.RemoveAll(log => !log.Guarded(log._epochs.Replace));
            if (!disk.TryFlush())
                return;
            written.ForEach(log => log.ConfirmClose());
        }
    }

    private void WriteForClose()
    {
        FinishRoll();
        SealActive();
        _epochs.WriteReplacement();
    }

    private void SealActive()
    {
        Interlocked.Exchange(ref _newNames, 1);
        _segments[^1].Trim();
        _segments[^1].Seal();
        if (LogEndOffset.Value > _snapshotOffset)
            WriteSnapshot(LogEndOffset, ProducerSnapshot.Encode(_producers));
    }

    private void ConfirmClose()
    {
        _epochs.ConfirmReplacement();
        foreach (Segment segment in _segments)
            segment.ConfirmFlush();
        (_newNames, _isDirectoryDurable) = (0, true);
        (_flushedOffset, _flushedBytes, _durableBytes) = (_logEndOffset, _appendedBytes, _appendedBytes);
    }
}
