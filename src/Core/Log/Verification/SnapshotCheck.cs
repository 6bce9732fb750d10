namespace Millrace.Core.Log.Verification;

/// <summary>
/// Checks a partition's producer snapshots against the log at their offsets. Receives each batch's offset before the
/// producer state is updated with that batch.
/// </summary>
internal sealed class SnapshotCheck
{
    private const string Advice =
        "Delete the file while the broker is stopped: producer state is rebuilt from the log and an older snapshot.";

    private readonly IDisk _disk;
    private readonly PartitionFacts _facts;
    private readonly Findings _findings;
    private readonly ProducerCheck _producers;
    private readonly Queue<long> _offsets;

    public SnapshotCheck(
        IDisk disk, PartitionFacts facts, IEnumerable<long> offsets, ProducerCheck producers, Findings findings)
    {
        (_disk, _facts, _findings, _producers) = (disk, facts, findings, producers);
        _offsets = new Queue<long>(offsets.Order());
    }

    /// <summary>The producers in the snapshot at an offset; null if it is missing or corrupt.</summary>
    public ProducerTrace[]? ReadAt(long offset) =>
        _offsets.Contains(offset) ? SnapshotFile.Read(_disk, PathOf(offset), out _) : null;

    /// <summary>Checks the snapshots up to an offset, once all batches before it have been seen.</summary>
    public void Advance(long nextOffset)
    {
        while (_offsets.TryPeek(out long offset) && offset <= nextOffset)
            Compare(_offsets.Dequeue());
    }

    public void End(long endOffset, bool isWhole)
    {
        Advance(endOffset);
        while (_offsets.TryDequeue(out long offset))
        {
            FileFindings findings = _findings.Of(PathOf(offset));
            if (Read(offset, findings) is null || !isWhole || _facts.IsInUse)
                continue;
            findings.Add(_facts.Derived(isActive: true), "snapshot-offset",
                $"The snapshot is at offset {offset}, and the log ends at {endOffset}.", Advice);
        }
    }

    private string PathOf(long offset) => $"{_facts.Folder}/{offset:D20}.snapshot";

    private ProducerTrace[]? Read(long offset, FileFindings findings)
    {
        try
        {
            ProducerTrace[]? producers = SnapshotFile.Read(_disk, PathOf(offset), out string problem);
            if (producers is null)
                findings.Error("snapshot", problem, Advice);
            return producers;
        }
        catch (IOException failure)
        {
            Unreadable.Report(failure, _facts.IsInUse, findings);
            return null;
        }
    }

    private void Compare(long offset)
    {
        FileFindings findings = _findings.Of(PathOf(offset));
        if (Read(offset, findings) is not { } snapshot)
            return;
        foreach (ProducerTrace producer in snapshot)
        {
            if (Difference(producer, offset) is { } difference)
            {
                findings.Error("snapshot-producer", $"Producer {producer.ProducerId} {difference}.", Advice,
                    Place.Offsets(Math.Max(producer.LastOffset, -1), offset));
            }
        }

        if (!_producers.IsComplete || _producers.IsSparse)
            return;
        var named = snapshot.Select(producer => producer.ProducerId).ToHashSet();
        foreach (ProducerTrace open in _producers.Producers.Values.Where(
            producer => producer.TransactionFirstOffset >= 0 && !named.Contains(producer.ProducerId)))
        {
            findings.Error("snapshot-producer",
                $"Producer {open.ProducerId} is not in the snapshot, but has had a transaction open since offset "
                + $"{open.TransactionFirstOffset}.", Advice, Place.Offsets(open.TransactionFirstOffset, offset));
        }
    }

    private string? Difference(ProducerTrace stored, long offset)
    {
        if (stored.LastOffset >= offset)
            return $"has its last batch at offset {stored.LastOffset}, past the snapshot's own offset";
        if (!_producers.Producers.TryGetValue(stored.ProducerId, out ProducerTrace? seen))
            return _producers is { IsComplete: true, IsSparse: false } ? "is not in the log" : null;
        if (stored.Epoch != seen.Epoch)
            return $"has epoch {stored.Epoch} in the snapshot and {seen.Epoch} in the log";
        if (_producers.IsSparse && stored.LastOffset >= seen.LastOffset)
            return null;
        if (stored.LastOffset != seen.LastOffset || stored.LastSequence != seen.LastSequence)
            return $"ends at offset {stored.LastOffset}, sequence {stored.LastSequence} in the snapshot, and at "
                + $"{seen.LastOffset}, {seen.LastSequence} in the log";
        if (stored.LastOffset >= 0 && stored.OffsetDelta != seen.OffsetDelta)
            return $"has {stored.OffsetDelta + 1L} offsets in its last batch, but {seen.OffsetDelta + 1L} in the log";
        if (stored.TransactionFirstOffset != seen.TransactionFirstOffset && _producers.IsComplete)
            return $"has a transaction open from {stored.TransactionFirstOffset} in the snapshot, and from "
                + $"{seen.TransactionFirstOffset} in the log";
        return stored.LastTimestamp < seen.LastTimestamp
            ? $"has last timestamp {stored.LastTimestamp} in the snapshot and {seen.LastTimestamp} in the log"
            : null;
    }
}

/// <summary>Reports a file that could not be read.</summary>
internal static class Unreadable
{
    public static void Report(IOException failure, bool isInUse, FileFindings findings)
    {
        if (isInUse && failure is FileNotFoundException or DirectoryNotFoundException)
            findings.Note("gone", "The file was deleted while the directory was read.");
        else
            findings.Error("unreadable", failure.Message, "Check the disk and the file's permissions.");
    }
}
