using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Web.Tracing;

/// <summary>A state of <see cref="ReaderState"/> with its reason.</summary>
internal sealed record Verdict(string State, string? Reason)
{
    private static readonly string[] WorstFirst =
        [ReaderState.Refused, ReaderState.Unknown, ReaderState.Waiting, ReaderState.Filtered, ReaderState.Done];

    public static Verdict Done { get; } = new(ReaderState.Done, null);

    public bool IsDone => State == ReaderState.Done;

    public static Verdict Waiting(string reason) => new(ReaderState.Waiting, reason);

    public static Verdict Refused(string reason) => new(ReaderState.Refused, reason);

    public static Verdict Unknown(string reason) => new(ReaderState.Unknown, reason);

    public static Verdict WorstOf(IEnumerable<Verdict> verdicts) =>
        verdicts.MinBy(it => Array.IndexOf(WorstFirst, it.State)) ?? Done;
}

/// <summary>
/// What one reader of a journal or of topics has reported, and what follows from that. Pure.
/// Invariant: it is done only if its position has passed the goal, and nothing is known that it may have left out.
/// </summary>
internal sealed record Reader(string Kind, string Name)
{
    /// <summary>Whether the caller may describe it. A hidden reader still counts for those downstream.</summary>
    public bool IsVisible { get; init; }

    /// <summary>The topics that it reads; null for a reader of the journal.</summary>
    public IReadOnlyList<string>? Inputs { get; init; }

    /// <summary>The topic that it writes, in the transaction of its position.</summary>
    public string? Output { get; init; }

    public JournalPosition? Position { get; init; }

    public Dictionary<TopicPartition, long> Offsets { get; init; } = [];

    /// <summary>Whether it completes records in any order, which its offsets do not show.</summary>
    public bool IsShareGroup { get; init; }

    /// <summary>Why its position proves nothing, as while a copy is due.</summary>
    public Verdict Obstacle { get; init; } = Verdict.Done;

    /// <summary>Why its position stands still; null if it runs.</summary>
    public Verdict? Stop { get; init; }

    /// <summary>Why it may lack the traced row by its user's choice, as with a filter. No wait ends for that.</summary>
    public Verdict Exemption { get; init; } = Verdict.Done;

    public IReadOnlyList<Finding> Findings { get; init; } = [];

    /// <summary>Compares an offset with a goal. Null if that depends on whether a record lies between them.</summary>
    /// <param name="start">The partition's first offset.</param>
    public static Verdict? Compare(long offset, long start, long goal)
    {
        if (offset >= goal)
            return Verdict.Done;
        if (offset >= start)
            return null;
        return start >= goal ? Verdict.Unknown("records were deleted before it had committed them")
            : Verdict.Waiting("its offset is before the topic's first record");
    }

    /// <param name="goal">Null for a connector without a journal, whose changes begin in its topics.</param>
    public Verdict ProgressTo(JournalPosition? goal)
    {
        var hasPassed = goal is null
            || (Position is { } at && at.Journal == goal.Journal && at.Era >= goal.Era && at.Offset >= goal.Offset);
        return hasPassed ? Verdict.Done : Verdict.Waiting("it is behind in the journal");
    }

    /// <summary>Adds why its obstacle lasts, if that is known.</summary>
    public Reader HeldBy(Verdict? cause) => cause is null ? this
        : this with { Obstacle = Obstacle with { Reason = $"{Obstacle.Reason}, and {cause.Reason}" } };

    /// <param name="progress">What its inputs, its position and its dead letters show.</param>
    /// <param name="isOfRow">Whether one row is traced, which is in doubt also after a finding is accepted.</param>
    public Verdict Judge(Verdict progress, bool isOfRow)
    {
        if (!Obstacle.IsDone)
            progress = Verdict.WorstOf([Obstacle, progress]);
        if (progress.State == ReaderState.Waiting)
            return Stop ?? progress;

        // A topic has no record of a change that its stream leaves out.
        if (Output is not null && (progress.State, Exemption.State) is (ReaderState.Unknown, ReaderState.Filtered))
            return Exemption;
        if (!progress.IsDone)
            return progress;

        // The exemption says whether a row's change can be among the missed events.
        var missed = Findings.ToLookup(it => it.Name == MissedEvents.Code);
        if (!isOfRow && missed[true].FirstOrDefault(it => it.IsUnhealthy) is { } loss)
            return Verdict.Unknown($"{loss.Problem}; it has the finding {loss.Id}");
        var wrong = missed[false].Where(it => isOfRow ? it.IsWrong : it.IsUnhealthy).ToList();
        if (wrong.Find(it => it.Name != HalfMigration.Code) is { } lasting)
            return Verdict.Unknown($"its result may be wrong: it has the finding {lasting.Name}");
        if (wrong.Count > 0)
            return Stop ?? Verdict.Waiting($"it still lacks the rows of a migration ({HalfMigration.Code})");
        return isOfRow ? Exemption : Verdict.Done;
    }
}
