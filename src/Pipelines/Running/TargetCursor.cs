using Millrace.Connect;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// A session's place in its journal, and the one way to write its target. Owned by one task.
/// Invariant: a commit stores the position, the state and all changes before that position together.
/// </summary>
internal sealed class TargetCursor(
    RunParts parts, RunPolicy policy, RunProgress progress, JournalPosition position, TargetState state)
{
    private readonly long _beganAtMs = progress.NowMs;

    /// <summary>The last progress mark that the target has not got, because it had all changes before it.</summary>
    private JournalPosition? _passed;

    public RunParts Parts => parts;

    public RunPolicy Policy => policy;

    public RunProgress Progress => progress;

    public JournalPosition Position { get; private set; } = position;

    public TargetState State { get; set; } = state;

    /// <summary>The state of the last commit; null before the first.</summary>
    public TargetState? Stored { get; private set; }

    /// <summary>Null if no copy is tried in the transaction of its migration.</summary>
    public AtomicCopies? Atomic { get; set; }

    public bool MayRewind => policy.IsOfCapture || State.MayRewind;

    public CopyPace NewPace() => new(policy.CopyRate, progress.Time, progress);

    public ConnectorException Rewound(string reason) => new(
        $"the source has gone back in time ({reason}), so the target may have the only copy of some transactions",
        "save what you need from the target, and run " + Remedy.OverwriteTarget(policy.Pipeline))
    { Code = "source_rewound" };

    /// <exception cref="ConnectorException">The position is of a source that has gone back in time.</exception>
    public void RequireSameEra(JournalPosition later)
    {
        if (later.Era != Position.Era && !MayRewind)
            throw Rewound("its capture has continued with the consent of another pipeline");
    }

    /// <summary>Moves on without a commit.</summary>
    /// <param name="hasNewState">Whether the capture's state may have changed on the way.</param>
    public async ValueTask MoveAsync(JournalPosition to, bool hasNewState, CancellationToken cancellation)
    {
        Position = to;
        if (!hasNewState || policy.IsOfCapture)
            return;
        var json = await parts.Journal.StateAtAsync(to, cancellation);
        State = State with { SourceState = json is null ? null : StoredJson.Pack(json) };
    }

    /// <summary>Takes the user's new requests, and returns whether there were any.</summary>
    public bool TakeRepairs()
    {
        var before = State;
        foreach (var request in policy.Repairs().Where(request => request.Id > before.RepairId))
        {
            // A target from the past takes old requests again, but a consent holds only once.
            var isNew = request.Id > progress.Summary.RepairId;
            var keepsRows = request.IsResync && !parts.Deletions.Defaults.CopyDeletesExtraRows;
            var isOwn = request.Pipeline == policy.Pipeline;
            State = !request.Concerns(policy.Pipeline) ? State with { RepairId = request.Id }
                : State.Take(request, isOwn: isNew && isOwn, keepsRows);
        }

        return !ReferenceEquals(before, State);
    }

    /// <summary>Orders a copy of each collection that has taken the name of a dropped one.</summary>
    public void OrderSuccessors()
    {
        var tables = parts.Kept?.Succeeded
            .Where(name => State.Tables.GetValueOrDefault(name)?.Phase is null or TablePhase.Following).ToList();
        if (tables is [_, ..])
            State = State.Order(tables, CopyReasons.UnloggedRows.Because("it has the name of a dropped collection"));
    }

    /// <param name="mayOverlap">See <see cref="ITarget.BeginWriteAsync"/>.</param>
    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, bool mayOverlap, CancellationToken cancellation) =>
        await SendAsync(await WithoutSuccessorsAsync(changes, cancellation), mayOverlap, cancellation);

    public async Task CommitAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        changes = await WithoutSuccessorsAsync(changes, cancellation);
        await RequireWritableAsync(changes, cancellation);
        var isNew = !ReferenceEquals(State, Stored);
        List<string> half = isNew && !parts.Target.Abilities.KeepsHistory ? [.. State.HalfMigrated] : [];
        half.ForEach(table => progress.Find(HalfMigration.Of(table)));
        progress.Await("the target to commit");
        await parts.Target.CommitAsync(changes, Position, isNew ? StoredJson.Write(State) : null, cancellation);
        Stored = State;
        if (isNew)
        {
            progress.Forget(it => it is { Name: HalfMigration.Code, Table: { } table } && !half.Contains(table));
            progress.Show(State);
        }
        progress.Count(parts.Target.TakeWritten(changes));
        Report(isWhole: !isNew || !State.MustStandStill);
    }

    /// <summary>Commits, unless an atomic round leaves that to its switch.</summary>
    public Task StoreAsync(IReadOnlyList<ChangeEntry> changes, bool isAtomic, CancellationToken cancellation) =>
        isAtomic ? WriteAsync(changes, mayOverlap: false, cancellation) : CommitAsync(changes, cancellation);

    /// <summary>Reports the position without a commit. All changes before it must be durable in the target.</summary>
    public void Pass()
    {
        _passed = Position;
        Report(isWhole: true);
    }

    /// <summary>Every document has a key. A truncate has none, or one that reads as null.</summary>
    private static bool IsTruncate(ChangeEntry change) => change is { Table: not null, Row: null, Migration: null }
        && ChangeEvent.PayloadOf(change.Record.Key) is [] or [(byte)'n', ..];

    private async Task SendAsync(IReadOnlyList<ChangeEntry> changes, bool mayOverlap, CancellationToken cancellation)
    {
        if (changes.Count == 0)
            return;
        await RequireWritableAsync(changes, cancellation);
        progress.Await("the target to take changes");
        await (mayOverlap ? parts.Target.BeginWriteAsync(changes, cancellation)
            : parts.Target.WriteAsync(changes, cancellation));
        progress.Count(parts.Target.TakeWritten(changes));
    }

    /// <summary>
    /// Leaves out the changes of collections that have taken dropped ones' names. The target notes whether it keeps a
    /// collection when it gets the truncate, so it gets that before the rest. Returns the changes after the last one.
    /// </summary>
    private async ValueTask<IReadOnlyList<ChangeEntry>> WithoutSuccessorsAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        if (parts.Kept is not { KeepsCollections: true } kept)
            return changes;
        var rest = new List<ChangeEntry>(changes.Count);
        foreach (var change in changes)
        {
            if (await kept.PassesOverAsync(change, cancellation))
                continue;
            rest.Add(change);
            if (!IsTruncate(change))
                continue;
            await SendAsync(rest, mayOverlap: false, cancellation);
            rest = [];
        }
        return rest;
    }

    private void Report(bool isWhole)
    {
        var stored = parts.Target.Durable;
        var hasPassed = _passed?.Offset > stored?.Offset;
        var durable = hasPassed ? _passed : stored;
        progress.Update(report => report with
        {
            Position = durable ?? report.Position,
            StoredPosition = hasPassed ? stored : null,
            CutoverId = parts.Cutover?.Id,
            IsCutoverStored = State.CutoverId is not null,
            IsStandby = parts.Cutover?.Stage == CutoverStage.Standby,
            CurrentAtMs = isWhole && durable is { CurrentAtMs: > 0 } ? durable.CurrentAtMs : report.CurrentAtMs,
            EvidenceAtMs = Math.Max(report.EvidenceAtMs, Position.CurrentAtMs >= _beganAtMs ? Position.CurrentAtMs : 0),
        });
    }

    /// <summary>Guards an activated target. A copy passes here with its order, and again before its switch.</summary>
    public async ValueTask RequireWritableAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        if (parts.Cutover is not { } mark)
        {
            if (Stored is null)
                progress.Forget(finding => finding.Name == CutoverMark.Rehearsed);
            return;
        }
        if (!State.NeedsCopy && changes.All(change => change.Table is null))
            return;
        progress.Await("the target to show who has written it since the cutover");
        if (State.CopiesAll is not null || !await parts.Target.MayWriteWhileActiveAsync(cancellation))
            throw mark.RefusalOf(policy.Pipeline);
        progress.Find(CutoverMark.RehearsalOf(policy.Pipeline));
    }
}
