using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Decides whether a migration's transaction and the copy that it needs are tried as one transaction of the target.
/// Owned by one run. Invariants:
/// 1. An attempt commits nothing before its switch, so after any failure the target is still before the migration.
/// 2. No failure of an attempt stops the pipeline. The target then gets the migration in parts, and is reported as
///    half migrated.
/// </summary>
internal sealed class AtomicCopies(RunProgress progress)
{
    private const int MaxFailures = 3, MaxWaits = 6;

    /// <summary>The position from which the failed attempts began.</summary>
    private JournalPosition? _start;
    private int _failures;

    /// <summary>The journal's offset at which views have lacked a table, and their number.</summary>
    private (long Offset, int Count) _waits;

    /// <summary>Whether the target stands still before a transaction that its next copy is to apply.</summary>
    public bool IsAwaited { get; set; }

    public bool MayTry(TargetCursor cursor) =>
        cursor.Parts is { Target.Abilities.CopiesAtomically: true, Cutover: null }
        && cursor.Stored is { HasCopied: true, CopiesAll: null } stored && !stored.HalfMigrated.Any()
        && !(_failures >= MaxFailures && IsStart(cursor.Position));

    /// <summary>Ends the attempts from a position.</summary>
    /// <param name="reason">A clause for the pipeline's history.</param>
    public void GiveUp(JournalPosition start, string reason)
    {
        (_start, _failures) = (start, MaxFailures);
        progress.Note("copy", $"the target gets a migration before the rows of its copy: {reason}");
    }

    /// <summary>Counts a failed attempt. Returns false if its error needs the user, and so must be dropped.</summary>
    public bool Fail(JournalPosition start, Exception error)
    {
        var needsUser = error is ConnectorException
            or TableRefusedException { IsExpected: false, IsOfMigration: false };
        (_failures, _start) = (IsStart(start) ? _failures + 1 : 1, start);
        if (needsUser || _failures == MaxFailures)
            GiveUp(start, error.Message);
        return !needsUser;
    }

    /// <summary>Counts a view that lacks a table of the migration. Returns false once the attempts have ended.
    /// </summary>
    public bool WaitsForTable(JournalPosition start)
    {
        _waits = (start.Offset, _waits.Offset == start.Offset ? _waits.Count + 1 : 1);
        if (_waits.Count > MaxWaits)
            GiveUp(start, "the capture does not follow one of its tables");
        return _waits.Count <= MaxWaits;
    }

    /// <summary>After a stop, the user may have removed the cause of the failures.</summary>
    public void Reset() => _start = null;

    private bool IsStart(JournalPosition position) =>
        position.Journal == _start?.Journal && position.Offset == _start.Offset;
}

/// <summary>Ends a session before a transaction that needs a copy, and rolls back what was written of it.</summary>
internal sealed class MigrationDeferredException() : Exception("a migration awaits the rows of its copy");
