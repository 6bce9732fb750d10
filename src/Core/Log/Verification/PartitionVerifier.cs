using Millrace.Protocol.Wire;

namespace Millrace.Core.Log.Verification;

/// <summary>Verifies the folder of one partition: every file in it, and the segments one after the other.</summary>
internal sealed class PartitionVerifier(
    IDisk disk, PartitionFacts facts, Findings findings, Action<VerificationSummary> progress)
{
    private const string MetadataFile = "partition.metadata";
    private const string StrayAdvice = "The next start renames the folder to NAME.TOPICID-stray.";

    /// <summary>Verifies the whole partition, or only the segment with the given base offset.</summary>
    public void Run(VerificationSummary summary, long onlySegment = -1)
    {
        summary.Partitions++;
        summary.Folder = facts.Folder;
        LogFileName[] files;
        try
        {
            files = [.. disk.List(facts.Folder).Order(StringComparer.Ordinal).Select(LogFileName.Parse)];
        }
        catch (IOException failure)
        {
            Unreadable.Report(failure, facts.IsInUse, findings.Of(facts.Folder));
            return;
        }

        ReportLeftovers(files);
        CheckMetadata(files);
        var checks = new PartitionChecks(disk, facts, Offsets(files, LogFileKind.ProducerSnapshot), findings, progress);
        long[] bases = [.. Offsets(files, LogFileKind.Log)];
        ReportOrphans(files, bases);
        RunSegments(checks, files, bases, summary, onlySegment);
        if (onlySegment < 0)
            CheckEnds(checks, bases);
        if (facts.IsMetadataLog)
            CheckMetadataSnapshots(files, bases, checks.State.NextOffset);
        findings.EndPartition();
    }

    private void RunSegments(
        PartitionChecks checks, LogFileName[] files, long[] bases, VerificationSummary summary, long onlySegment)
    {
        var names = files.Select(file => file.Name).ToHashSet();
        for (int i = 0; i < bases.Length; i++)
        {
            var segment = new SegmentFacts(facts, bases[i], i + 1 < bases.Length ? bases[i + 1] : -1);
            if (onlySegment >= 0 && bases[i] != onlySegment)
                continue;
            if (checks.State.NextOffset < 0)
                BeginProducers(checks, bases[i]);
            new SegmentVerifier(checks, segment, names).Run(summary);
        }

        long end = Math.Max(checks.State.NextOffset, 0);
        if (onlySegment >= 0)
            return;
        checks.Snapshots.End(end, !checks.State.HasDamagedTail);
        checks.Epochs.End(end, !checks.State.HasDamagedTail);
        if (checks.State.Gaps > 0)
        {
            findings.Of(facts.Folder).Note("gaps",
                (checks.State.MissingOffsets == 1 ? "1 offset is" : $"{checks.State.MissingOffsets} offsets are")
                + $" missing in {checks.State.Gaps} {(checks.State.Gaps == 1 ? "gap" : "gaps")}, "
                + (facts.Cleaning == Cleaning.Compacts ? "as in a compacted topic."
                    : "which is expected if the topic is or was compacted; its settings are not available."),
                place: Place.Offsets(checks.State.FirstGap, checks.State.LastGap));
        }
    }

    /// <summary>
    /// Sets the initial producer state: empty at offset 0, otherwise from the snapshot at that offset.
    /// </summary>
    private void BeginProducers(PartitionChecks checks, long offset)
    {
        try
        {
            if (offset == 0)
                checks.Producers.Begin([]);
            else if (checks.Snapshots.ReadAt(offset) is { } producers)
                checks.Producers.Begin(producers);
        }
        catch (IOException)
        {
            // SnapshotCheck reports the error.
        }
    }

    private void ReportLeftovers(LogFileName[] files)
    {
        foreach (LogFileName file in files)
        {
            // Kafka refuses other folders in the data directory, so these are inside the metadata log's.
            if (facts.IsMetadataLog && file.Name is "etcd" or "etcd-reset" or "sql")
                continue;
            FileFindings found = findings.Of($"{facts.Folder}/{file.Name}");
            if (file.Kind == LogFileKind.Unknown)
                found.Note("unknown-file", "The file is not part of a log.");
            else if (file.Kind == LogFileKind.Leftover)
                found.Note("leftover", Meaning(file.Name));
        }
    }

    private static string Meaning(string name) => name[name.LastIndexOf('.')..] switch
    {
        ".deleted" => "The file was deleted or replaced; it is removed after a delay or at the next start.",
        ".swap" => "A cleaned segment that was about to replace others; the next start finishes that.",
        ".cleaned" => "A segment that was being cleaned; the next start removes it.",
        _ => "An incomplete file; the next start removes it.",
    };

    private void ReportOrphans(LogFileName[] files, long[] bases)
    {
        var known = bases.ToHashSet();
        foreach (LogFileName file in files.Where(file => file.Kind
            is LogFileKind.OffsetIndex or LogFileKind.TimeIndex or LogFileKind.TransactionIndex))
        {
            if (!known.Contains(file.Offset))
            {
                findings.Of($"{facts.Folder}/{file.Name}").Warning("orphan", "There is no log file for this index.",
                    "The log file may have been lost: check whether offsets are missing. If not, delete the index "
                    + "while the broker is stopped.");
            }
        }
    }

    private void CheckMetadata(LogFileName[] files)
    {
        FileFindings found = findings.Of($"{facts.Folder}/{MetadataFile}");
        if (!Array.Exists(files, file => file.Name == MetadataFile))
        {
            if (!facts.TopicId.IsZero)
                found.Warning(MetadataFile, "The file is missing.", "It is recreated at the next start.");
            return;
        }

        if (!TextFiles.TryReadText(disk, found.File, facts.IsInUse, found, out string text))
            return;
        string[] lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines is not ["version: 0", var line] || !line.StartsWith("topic_id: ", StringComparison.Ordinal)
            || !Uuid.TryParse(line.AsSpan("topic_id: ".Length).Trim(), out Uuid id) || id.IsZero)
        {
            found.Error(MetadataFile, "The file does not hold a version and the topic's id.",
                facts.TopicId.IsZero ? "Delete it while the broker is stopped: it is recreated."
                    : $"According to the metadata log the id is {facts.TopicId}.");
        }
        else if (!facts.TopicId.IsZero && id != facts.TopicId)
        {
            found.Error(MetadataFile, $"The folder has topic id {id}, but in the metadata log that name now "
                + $"belongs to {facts.TopicId}.", "It belongs to a deleted topic of the same name: move it away.");
        }
    }

    /// <summary>Checks the partition's checkpointed offsets against the start and end of its log.</summary>
    private void CheckEnds(PartitionChecks checks, long[] bases)
    {
        if (bases.Length == 0)
        {
            findings.Of(facts.Folder).Add(facts.RecoveryPoint > 0 ? Severity.Error : Severity.Warning, "no-log",
                "The folder holds no log file.", facts.RecoveryPoint > 0 ? facts.Remedy
                    : facts.IsStray ? StrayAdvice
                    : "The next start creates an empty one.");
            return;
        }

        if (facts.IsStray)
        {
            findings.Of(facts.Folder).Warning("stray", "The metadata log does not contain this topic.",
                $"It belongs to a deleted topic or to another cluster. {StrayAdvice}");
        }

        long end = checks.State.NextOffset;
        Severity severity = facts.WasClosed ? Severity.Error : Severity.Warning;
        CheckNotPastEnd("recovery-point-offset-checkpoint", facts.RecoveryPoint, end,
            facts.IsInUse ? Severity.Warning : Severity.Error,
            $"Data that was on stable storage is missing. {facts.Remedy}");
        CheckNotPastEnd(OffsetCheckpoint.LogStart, facts.LogStartOffset, end, severity,
            "The whole log counts as deleted; correct the line while the broker is stopped.");
        CheckNotPastEnd(OffsetCheckpoint.HighWatermark, facts.HighWatermark, end, severity,
            "The high watermark is lowered to the log's end at the next start.");
        CheckNotPastEnd(OffsetCheckpoint.Cleaner, facts.CleanerOffset, end, severity,
            "Compaction restarts from the log start; correct or delete the line while the broker is stopped.");
        if (facts.LogStartOffset >= 0 && facts.LogStartOffset < bases[0])
        {
            findings.Of(OffsetCheckpoint.LogStart).Note(OffsetCheckpoint.LogStart, $"{facts.Folder} starts at "
                + $"{facts.LogStartOffset} in the file, but its first segment begins at {bases[0]}, which applies "
                + "unless the topic is tiered.");
        }
    }

    private void CheckNotPastEnd(string file, long offset, long end, Severity severity, string advice)
    {
        if (offset > end)
        {
            findings.Of(file).Add(severity, file,
                $"{facts.Folder} has {offset} in the file, and its log ends at {end}.", advice,
                Place.Offsets(end, offset));
        }
    }

    private void CheckMetadataSnapshots(LogFileName[] files, long[] bases, long end)
    {
        long newest = -1;
        foreach (LogFileName file in files.Where(file => file.Kind == LogFileKind.MetadataSnapshot))
        {
            FileFindings found = findings.Of($"{facts.Folder}/{file.Name}");
            if (!MetadataSnapshotCheck.Check(disk, facts, found))
                continue;
            newest = Math.Max(newest, file.Offset);
            if (file.Offset > end && end >= 0 && !facts.IsInUse)
            {
                found.Warning("metadata-snapshot", $"The snapshot is at offset {file.Offset}, and the log ends at "
                    + $"{end}.", "The log resumes at the snapshot's offset.");
            }
        }

        if (bases is [> 0 and var start, ..] && newest < start)
        {
            findings.Of(facts.Folder).Error("metadata-snapshot", $"The log begins at offset {start}, and no snapshot "
                + "covers the earlier offsets.", Remedies.ForMetadata,
                Place.Offsets(0, start - 1));
        }
    }

    private static IEnumerable<long> Offsets(LogFileName[] files, LogFileKind kind) =>
        files.Where(file => file.Kind == kind).Select(file => file.Offset).Order();
}
