using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Divides a copy whose snapshot gets too old, or that loses much work at an interruption, into batches of tables. Each
/// batch has its own view, and its tables are followed afterwards. Owned by one run.
/// Invariant: a load is cancelled only if a smaller batch exists, and that halves the limit, so some batch finishes.
/// </summary>
internal sealed class CopyBatches(RunPolicy policy, RunProgress progress)
{
    /// <summary>Repeating fewer rows costs less than further snapshots.</summary>
    private const long MinInterruptedRows = 1_000_000;

    /// <summary>A copy of so many rows begins in batches if an interruption would discard them.</summary>
    private const long MinLargeRows = 10_000_000;

    private const string AgeExceeded = "snapshot_age_exceeded";

    private long _openedAt;

    /// <summary>Whether the target has refused a batch since its last whole load.</summary>
    private bool _isRefused;

    /// <summary>The estimated rows of the next batch; null for all tables.</summary>
    public long? MaxRows { get; private set; }

    private TimeSpan Age => progress.Time.GetElapsedTime(_openedAt);

    public void NoteNewView() => _openedAt = progress.Time.GetTimestamp();

    public bool IsExpired() => Age >= policy.MaxSnapshotAge();

    /// <summary>Only a copy that has begun says whether it may be divided, so another size needs a new round.</summary>
    /// <param name="dividesEarly">Whether a large copy is to be divided before any interruption.</param>
    /// <exception cref="SnapshotExpiredException">A copy of more or fewer tables is to follow.</exception>
    public void RequireFittingSize(CopyPlan plan, bool takesBatches, bool dividesEarly)
    {
        if (!takesBatches && !plan.Postponed.IsEmpty)
        {
            MaxRows = null;
            _isRefused = true;
            throw new SnapshotExpiredException();
        }
        var isUndivided = MaxRows is null && !_isRefused;
        if (isUndivided && takesBatches && dividesEarly && plan is { IsDivisible: true, Rows: >= MinLargeRows })
        {
            MaxRows = MinLargeRows / 2;
            throw new SnapshotExpiredException();
        }
    }

    /// <param name="isDivisible">Whether a further round could leave some of the plan's tables out.</param>
    /// <exception cref="SnapshotExpiredException">The load is cancelled, and a smaller one is to follow.</exception>
    public async Task LoadAsync(CopyPlan plan, ITableCopy copy, bool isDivisible,
        Func<CancellationToken, Task> load, CancellationToken cancellation)
    {
        progress.Forget(finding => finding.Name == AgeExceeded);
        var maxAge = policy.MaxSnapshotAge();
        var written = progress.Summary.Written;
        var cancels = isDivisible && !copy.StopsAtExpiry;
        using var expiry = NewExpiry(maxAge - Age);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(
            cancellation, cancels ? expiry.Token : CancellationToken.None);
        await using var report = expiry.Token.Register(() => ReportExpiry(plan, copy, cancels));

        // A copy that stops by itself may first have to overtake the source's inserts, or to compare a table.
        using var overrun = NewExpiry(copy.StopsAtExpiry ? 2 * maxAge - Age : null);
        await using var warning = overrun.Token.Register(() => progress.Find(Exceeded(plan)));
        try
        {
            await load(ended.Token);
        }
        catch (Exception) when (isDivisible) // Each driver has its own exception for a cancellation.
        {
            if (expiry.IsCancellationRequested || Loaded() >= MinInterruptedRows)
                MaxRows = Math.Min(Loaded(), plan.Rows) / 2;
            if (!cancels || !expiry.IsCancellationRequested || cancellation.IsCancellationRequested)
                throw;
            Invariant.That(MaxRows < plan.Rows);
            throw new SnapshotExpiredException();
        }

        _isRefused = false;
        if (copy.IsPartial)
            MaxRows = Math.Min(Loaded(), plan.Rows) / 2;
        else if (plan.Postponed.IsEmpty)
            MaxRows = null;
        else if (maxAge is null || Age < maxAge / 2)
            MaxRows = Math.Max(MaxRows ?? 0, 2 * plan.Rows);

        long Loaded() => progress.Summary.Written - written;
    }

    private static Finding Exceeded(CopyPlan plan) => new(AgeExceeded,
        $"the copy of {NameList.Of(plan.Names)} has kept its snapshot beyond --max-snapshot-age, because it could "
        + "not continue in a new snapshot. The source keeps old versions of its rows until that snapshot is closed",
        "none is needed. A higher --max-copy-rate or more --jobs shorten a copy")
    { Severity = Severity.Hint };

    private CancellationTokenSource NewExpiry(TimeSpan? left) => left is { } time
        ? new CancellationTokenSource(time > TimeSpan.Zero ? time : TimeSpan.Zero, progress.Time)
        : new CancellationTokenSource();

    private void ReportExpiry(CopyPlan plan, ITableCopy copy, bool cancels)
    {
        var outcome = cancels ? "so the copy continues with fewer tables in each snapshot"
            : copy.StopsAtExpiry ? "so the copy leaves further ranges of keys to a new snapshot"
            : $"but stays open, because the copy of {NameList.Of(plan.Names)} needs one snapshot";
        progress.Note("copy", $"the snapshot has reached --max-snapshot-age, {outcome}",
            cancels || copy.StopsAtExpiry ? NoticeLevel.Info : NoticeLevel.Warning);
        if (!cancels && !copy.StopsAtExpiry)
            progress.Find(Exceeded(plan));
    }
}

/// <summary>Ends a session whose copy continues under a new snapshot. Another session follows at once.</summary>
internal sealed class SnapshotExpiredException() : Exception("a copy's snapshot has reached its longest age");
