using Millrace.Core.Log;
using Millrace.Core.Log.Segments;
using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Records;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Ends a partition in the store at an offset, and aborts the transactions that are open there. One commit of the
/// manifest does both, and its epoch stops every former leader.
/// </summary>
/// <param name="epoch">Above every epoch that the partition has had.</param>
internal sealed class PartitionCut(RemoteLog log, RemoteManifest before, int epoch, Instant now)
{
    private RemoteManifest _manifest = before;

    /// <summary>Whether the partition moves to a cluster that gives out the same producer ids.</summary>
    public bool ForgetsProducers { get; init; }

    /// <summary>Whether the open transactions end as they did in their cluster, although they may be incomplete.
    /// </summary>
    public bool KeepsCommits { get; init; }

    public static ProducerStates ProducersOf(RemoteIndex index)
    {
        var producers = new ProducerStates();
        return ProducerSnapshot.TryDecode(index.Producers, producers) ? producers
            : throw new IOException("A producer snapshot in the store is of a later release. Restore with that one.");
    }

    /// <param name="start">The records before it were deleted.</param>
    public async Task<RemoteManifest> CommitAsync(Offset start, Offset cut)
    {
        if (start > _manifest.StartOffset)
            _manifest = await log.TrimAsync(_manifest, start);
        if (cut < _manifest.EndOffset)
            await TruncateAsync(cut);
        await EndTransactionsAsync(await log.IndexBeforeAsync(_manifest, _manifest.EndOffset));
        if (ForgetsProducers)
        {
            var none = ProducerSnapshot.Encode(new ProducerStates());
            await ChangeIndexesAsync(_manifest.EndOffset + -1, (_, index) => index with { Producers = none });
        }

        return await log.CommitAsync(_manifest with
        {
            LeaderEpoch = epoch,
            LastBatchCrc = null,
            FirstCopyEnd = Offset.Zero,
            WrittenAtMs = now.Milliseconds,
        });
    }

    private async Task TruncateAsync(Offset cut)
    {
        var last = cut > _manifest.StartOffset ? await log.FindAsync(_manifest, cut + -1) : null;
        var head = last is null || last.EndOffset == cut ? last : await HeadOfAsync(last, cut);
        var end = Offset.Max(_manifest.StartOffset, head?.EndOffset ?? last?.BaseOffset ?? cut);
        _manifest = await log.ReplaceAsync(
            _manifest, last?.BaseOffset ?? Offset.Zero, new Offset(long.MaxValue), head is null ? [] : [head]);
        _manifest = _manifest with
        {
            EndOffset = end,
            CleanedTo = Offset.Min(_manifest.CleanedTo, end),
            Epochs = last is null ? [] : [.. _manifest.Epochs.Where(it => it.StartOffset < end)],
        };
    }

    /// <summary>Uploads a segment's batches below an offset as they are stored; null if there are none.</summary>
    private async Task<RemoteSegment?> HeadOfAsync(RemoteSegment segment, Offset cut)
    {
        var index = await log.IndexAsync(segment);
        var producers = ProducersOf(await log.IndexBeforeAsync(_manifest, segment.BaseOffset));
        using var writer = new RemoteSegmentWriter(segment.BaseOffset, cipher: null, new Instant(segment.CreatedMs));
        foreach (var chunk in index.Chunks.Where(chunk => chunk.BaseOffset < cut))
        {
            using var bytes = await log.ReadAsync(segment, chunk);
            foreach (var batch in RecordBatch.Enumerate(bytes.Span))
            {
                if (batch.BaseOffset >= cut.Value)
                    break;
                producers.Append(batch, now);
                writer.Append(batch.Bytes);
            }
        }

        List<AbortedTransaction> aborted = [.. index.Aborted.Where(it => it.FirstOffset < cut.Value)];
        return writer.Length == 0 ? null
            : await log.WriteAsync(_manifest, writer, aborted, ProducerSnapshot.Encode(producers));
    }

    /// <summary>Appends a segment of markers, and lists the aborted transactions in the indexes that they span.
    /// </summary>
    private async Task EndTransactionsAsync(RemoteIndex last)
    {
        var (producers, end) = (ProducersOf(last), _manifest.EndOffset);
        if (producers.FirstOpen is not { } first)
            return;
        var newest = new Instant(_manifest.Entries.Last().NewestMs);
        using var writer = new RemoteSegmentWriter(end, cipher: null, newest);
        List<AbortedTransaction> aborted = [];
        foreach (var (producer, lost) in LostMarkers.Of(producers, end, last.Aborted))
        {
            var commits = KeepsCommits && lost.IsCommit;
            var bytes = (lost with { IsCommit = commits }).Encode(producer, newest);
            RecordBatchHeader.SetBaseOffset(bytes, writer.EndOffset.Value);
            RecordBatchHeader.SetPartitionLeaderEpoch(bytes, epoch);
            RecordBatch.TryRead(bytes, out var marker);
            var ended = producers.Append(marker, now)!.Value;
            if (!commits)
                aborted.Add(new(producer.Id, ended.FirstOffset, ended.LastOffset, producers.LastStableAfter(ended)));
            writer.Append(bytes);
        }

        await ChangeIndexesAsync(Offset.Max(first, _manifest.StartOffset), (segment, index) => index with
        {
            Aborted =
            [
                .. index.Aborted.Where(it => it.LastOffset < end.Value),
                .. aborted.Where(it => it.FirstOffset < segment.EndOffset.Value),
            ],
        });
        var markers = await log.WriteAsync(_manifest, writer, aborted, ProducerSnapshot.Encode(producers));
        _manifest = await log.ReplaceAsync(_manifest, end, writer.EndOffset, [markers]) with
        {
            EndOffset = writer.EndOffset,
            Epochs = [.. _manifest.Epochs, new EpochStart(epoch, end)],
        };
    }

    private async Task ChangeIndexesAsync(Offset from, Func<RemoteSegment, RemoteIndex, RemoteIndex> change)
    {
        List<RemoteSegment> changed = [];
        await foreach (var segment in log.SegmentsAsync(_manifest, from))
            changed.Add(await log.WriteIndexAsync(_manifest, segment, change(segment, await log.IndexAsync(segment))));
        if (changed.Count > 0)
            _manifest = await log.ReplaceAsync(_manifest, changed[0].BaseOffset, _manifest.EndOffset, changed);
    }
}
