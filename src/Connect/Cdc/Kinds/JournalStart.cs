using System.IO.Compression;
using System.Text;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>
/// What the starts of all sources share if they write a journal: where it begins, whether a gap may be passed, and the
/// first commits. Used by one attempt, before its stream. Invariants:
/// 1. The origin precedes every other entry.
/// 2. The position after a gap, its copy and the request that has allowed it are one transaction.
/// </summary>
internal sealed class JournalStart(CaptureContext context, JournalLoop journal)
{
    private readonly ConnectorConfig _config = context.Config;
    private readonly List<RepairRequest> _requests = RepairRequest.AllOf(context.Config.All);
    private readonly List<JournalEntry> _notes = [];
    private StoredOffsets _stored = new(null, null);
    private Beginning _beginning;
    private long _takenRepair = journal.Facts.TakenRepair;
    private bool _hasOrigin = journal.Recovery.Last is not null;
    private bool _isPositionLost;

    private enum Beginning
    {
        /// <summary>At the journal's last commit, or at the end of the source's log if there is none.</summary>
        Own,

        /// <summary>Where a plain connector has stopped.</summary>
        Takeover,

        /// <summary>Where a target is, if the source still has that position.</summary>
        Target,

        /// <summary>The tables' topics were written from a journal that is gone.</summary>
        Lost,
    }

    /// <summary>Whether the start continues on a source that has gone back in time.</summary>
    public bool IsRewound { get; private set; }

    /// <summary>A lost position that the source's checks do not find.</summary>
    public LogGap? KnownGap => _beginning == Beginning.Lost
        ? new LogGap("journal_lost", $"topic {_config[JournalProperties.Topic]} has lost the capture's position")
        : journal.Facts.StreamGap is { } met && Pending.Any() ? new LogGap("stream_stopped", met) : null;

    private string Pipeline => _config[CaptureProperties.TopicPrefix];

    private IEnumerable<RepairRequest> Pending => _requests.Where(request => request.Id > _takenRepair);

    /// <summary>The remedy for a gap in the capture of a pipeline; null for a plain connector.</summary>
    public static Remedy? GapFixOf(ConnectorConfig config) =>
        JournalProperties.HasJournal(config.All) ? "run " + Remedy.Resync(config[CaptureProperties.TopicPrefix]) : null;

    /// <summary>Takes the reads of missing rows out of a queue, because each reader copies those itself.</summary>
    public static SnapshotQueue WithoutRequired(SnapshotQueue queue, Action<CopyEntry> copy)
    {
        if (!queue.Tables.Any(read => read.IsRequired))
            return queue;
        var tables = queue.Tables.ToLookup(read => read.IsRequired);
        foreach (var same in tables[true].GroupBy(read => read.Partition, read => read.Table))
            copy(same.Key is { } partition ? CopyEntry.OfAttached(same.First(), partition)
                : CopyEntry.Of([.. same.Distinct()], CopyCause.UnloggedRows));
        return queue with { Tables = [.. tables[false]] };
    }

    /// <summary>Returns the position and the state from which the source is to continue.</summary>
    public async Task<StoredOffsets> OpenAsync(CancellationToken cancellation)
    {
        if (journal.Recovery.Last is { } last)
        {
            _beginning = last.IsOrigin ? Beginning.Takeover : Beginning.Own;
            return _stored = StoredOffsets.Of(last);
        }

        _stored = await context.Output.TakeOverAsync(cancellation);
        if (_stored.IsFromJournal)
        {
            _beginning = Beginning.Lost;
            _takenRepair = journal.Recovery.UsedSince.ToUnixTimeMilliseconds();
            _stored = _stored with { State = null };
        }
        else if (_config[JournalProperties.StartPosition] is { Length: > 0 } start)
        {
            _beginning = Beginning.Target;
            _stored = new(Encoding.UTF8.GetBytes(start), Unpacked(_config[JournalProperties.StartState]));
        }
        else if (_stored.Position is not null)
        {
            // A released target can then take its unread changes, even if the source is away or has a gap.
            _beginning = Beginning.Takeover;
            await KeepPositionAsync(cancellation);
        }
        return _stored;
    }

    /// <summary>If an error means that changes are not logged, the next start copies all tables.</summary>
    public async Task NoteErrorsAsync(IEnumerable<Finding> errors, CancellationToken cancellation)
    {
        if (errors.Any(error => error.Name is "log_bin" or "binlog_filter" or "log_replica_updates"))
            await RememberAsync(journal.Facts with { WasUnlogged = true }, cancellation);
    }

    /// <summary>Orders the copies that close gaps.</summary>
    /// <param name="gaps">Without those that are only warnings.</param>
    /// <param name="position">The stored position.</param>
    /// <param name="isFromStream">Whether only a stream finds them, so that a restart does not.</param>
    /// <param name="cancellation">Cancels the check of the source.</param>
    /// <exception cref="ConnectorException">Neither the policy nor a request allows it.</exception>
    public async Task PassAsync(
        IReadOnlyList<LogGap> gaps, LogPosition position, bool isFromStream, CancellationToken cancellation)
    {
        if (gaps.Count == 0)
            return;
        var missing = string.Join("; ", gaps);
        _isPositionLost = gaps.Any(gap => gap.Tables is null);
        var rewind = !_isPositionLost ? null
            : gaps.FirstOrDefault(gap => gap.IsRewind)?.Missing ?? journal.Facts.Rewind
            ?? await context.Kind.NewCopySource(_config, context.Log).FindRewindAsync(position, cancellation);
        var streamGap = isFromStream ? missing : journal.Facts.StreamGap;
        await RememberAsync(journal.Facts with { Rewind = rewind, StreamGap = streamGap }, cancellation);

        if (rewind is not null && !Pending.Any(request => request.OverwritesTarget))
        {
            var evidence = missing.Contains(rewind, StringComparison.Ordinal) ? missing : $"{missing}; {rewind}";
            throw new ConnectorException(
                $"{evidence}. The source has gone back in time, so the target may be the only copy of some changes",
                "save what you need from the target, then run " + Remedy.OverwriteTarget(Pipeline))
            { Code = "source_rewound" };
        }
        var isLostByRestore = _beginning == Beginning.Lost && _requests is [.., { IsOfRestore: true }];
        var needsPolicy = !Pending.Any() && !isLostByRestore && _beginning != Beginning.Target;
        var doubt = needsPolicy && _isPositionLost && _beginning != Beginning.Lost
            ? await context.Kind.NewCopySource(_config, context.Log).FindDoubtAsync(position, cancellation) : null;
        if (needsPolicy)
            RequirePolicy(missing, doubt);

        IsRewound = rewind is not null;
        context.Log($"{missing.As("missing")}: the affected tables are copied again");
        List<string>? tables = _isPositionLost ? null : [.. gaps.SelectMany(gap => gap.Tables ?? []).Distinct()];
        Copy(doubt is null ? new CopyEntry(tables, missing) { Cause = CopyCause.Gap }
            : new CopyEntry(Tables: null, $"{missing}. {doubt}") { Cause = CopyCause.PossibleRestore });
    }

    /// <param name="tables">Full names; null for all.</param>
    public void Copy(IReadOnlyList<string>? tables, CopyCause cause) => Copy(CopyEntry.Of(tables, cause));

    public void Copy(CopyEntry order)
    {
        var ordered = _notes.OfType<CopyEntry>().Where(copy => copy.Partitions is null)
            .SelectMany(copy => copy.Tables ?? []);
        var tables = order.Tables?.Except(ordered).ToList();
        if (tables is not [])
            _notes.Add(order with { Tables = tables });
    }

    public void Deselect(IReadOnlyList<string> tables)
    {
        if (tables.Count > 0)
            _notes.Add(new DeselectEntry(tables));
    }

    /// <summary>Commits the stored position in another form, with the stored state.</summary>
    public async Task RestateAsync(CaptureOffset position, CancellationToken cancellation)
    {
        await KeepPositionAsync(cancellation);
        await context.Writer.CommitAsync(new VerbatimOffset(position.ToJson(), null), cancellation);
    }

    /// <summary>Commits the stream's start with the ordered copies, and returns it as it is stored.</summary>
    public async Task<CaptureOffset> CommitAsync(CaptureOffset start, CancellationToken cancellation)
    {
        if (!_isPositionLost)
            await KeepPositionAsync(cancellation);
        if (_beginning == Beginning.Takeover)
        {
            Copy([.. start.Queue.Tables.Select(read => read.Table).Distinct()], CopyCause.UnfinishedSnapshot);
            var faults = start.Queue.Faults?.Where(it => it.Repair is FaultRepair.Read or FaultRepair.Sweep) ?? [];
            Copy([.. faults.SelectMany(fault => fault.Tables).Distinct()], CopyCause.UnloggedRows);
            start = start with { Queue = start.Queue with { Tables = [], Faults = null } };
        }
        start = start with { Queue = WithoutRequired(start.Queue, _notes.Add) };
        if (journal.Facts.WasUnlogged)
            Copy(new CopyEntry(null, "the source has run without logging its changes") { Cause = CopyCause.Gap });

        // No reader can be at a new origin without copying every table.
        if (_hasOrigin)
            _notes.ForEach(context.Writer.Note);
        journal.Facts = journal.Facts with
        {
            Era = journal.Facts.Era + (IsRewound ? 1 : 0),
            TakenRepair = _requests.Select(request => request.Id).Append(journal.Facts.TakenRepair).Max(),
            StreamGap = null,
            Rewind = null,
            WasUnlogged = false,
        };
        await context.Writer.CommitAsync(start, cancellation);
        return start;
    }

    private static byte[]? Unpacked(string state)
    {
        if (state.Length == 0)
            return null;
        using var json = new MemoryStream();
        using var packed = new MemoryStream(Convert.FromBase64String(state));
        using var unpacked = new BrotliStream(packed, CompressionMode.Decompress);
        unpacked.CopyTo(json);
        return json.ToArray();
    }

    /// <param name="doubt">Why the source may have been restored; null if it was not.</param>
    private void RequirePolicy(string missing, string? doubt)
    {
        var resync = "run " + Remedy.Resync(Pipeline);
        var resyncs = SnapshotProperties.ResyncsGaps(_config) || _config[SnapshotProperties.Mode] == "when_needed";
        var stopsInDoubt = _config[SnapshotProperties.GapPolicy] == SnapshotProperties.CautiousResync
            || _config.Compatibility is { StopsAtPossibleRestore: true, SavesRowsAtPossibleRestore: false };
        if (doubt is not null && (stopsInDoubt || !resyncs))
            throw new ConnectorException($"{missing}. {doubt}",
                "if the source was restored, first save what you need from the target; " + resync)
            { Code = "gap" };
        if (!resyncs)
            throw new ConnectorException(missing, resync) { Code = "gap" };
    }

    /// <summary>Makes the stored position the origin, if the journal has none.</summary>
    private async Task KeepPositionAsync(CancellationToken cancellation)
    {
        if (_hasOrigin || _stored.Position is not { } position)
            return;
        await context.Writer.CommitAsync(new VerbatimOffset(position, _stored.State), cancellation);
        _hasOrigin = true;
    }

    private async Task RememberAsync(JournalFacts facts, CancellationToken cancellation)
    {
        if (facts == journal.Facts || !_hasOrigin || _stored.Position is not { } position)
            return;
        journal.Facts = facts;
        await context.Writer.CommitAsync(new VerbatimOffset(position, null), cancellation);
    }
}
