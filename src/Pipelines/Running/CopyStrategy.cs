using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Decides how one round copies: in the transaction of a migration, in batches, or beside the other tables' changes.
/// Immutable and pure. Invariant: an atomic round is neither divided nor concurrent.
/// </summary>
internal sealed record CopyStrategy(TargetAbilities Target)
{
    /// <summary>Why a copy that needs to be atomic is not, as a clause for the pipeline's history.</summary>
    public const string TooLarge = "one transaction with so many rows would lock its readers out for too long";

    private const string ForReaders = "so that readers see whole transactions";

    /// <inheritdoc cref="CopyRound.IsAtomic"/>
    public bool IsAtomic { get; init; }

    /// <summary>Whether a migration or a request has interrupted the load of the previous round.</summary>
    public bool WasThwarted { get; init; }

    /// <inheritdoc cref="RunPolicy.FlowsDuringCopy"/>
    public bool FlowsDuringCopy { get; init; }

    /// <summary>Whether the user has set a <see cref="RunPolicy.MaxSnapshotAge"/>.</summary>
    public bool LimitsSnapshotAge { get; init; }

    /// <summary>False for a database whose DDL may commit the transaction of the switch.</summary>
    public bool CarriesDdl => Target.CopiesAtomically || !Target.RollsBack;

    /// <summary>Batches can change the snapshot markers in a history, so that takes them only on request.</summary>
    public bool MayDivide => !IsAtomic && (!Target.KeepsHistory || LimitsSnapshotAge);

    /// <summary>Whether readers would otherwise see a migration without the rows that it needs.</summary>
    /// <param name="isAwaited">Whether the target stands still before such a migration.</param>
    public static bool NeedsAtomicCopy(CopyPlan plan, bool isAwaited) => isAwaited || plan.Reshaped.Any();

    /// <summary>A table that keeps deleted rows can be much larger than its source, which alone is measured.</summary>
    public static bool MayFitOneTransaction(DeletionRule deletions, bool hasKeptRows) =>
        !deletions.SkipsDeletes && !hasKeptRows;

    /// <summary>A target that compares checksums gains nothing from another reader's rows.</summary>
    public bool ReadsWholeTables(TargetState state) => !Target.ComparesRows || !state.HasCopied
        || state.Tables.Values.Any(table => table is { IsDue: true, WasComplete: false });

    /// <summary>Whether a large copy is divided before any interruption.</summary>
    /// <param name="restartsLoads">Whether an interruption discards the loaded rows.</param>
    /// <param name="isShared">A reader that left a shared view would read the source's rows a second time.</param>
    public bool DividesEarly(bool restartsLoads, bool isShared) => MayDivide && restartsLoads && !isShared;

    public OtherTables OthersDuring(BegunCopy copy)
    {
        if (!copy.RunsBesideWrites || Target.KeepsHistory)
            return OtherTables.Wait("because the target takes no changes beside this copy");
        if (WasThwarted)
            return OtherTables.Wait("because a migration or a request has interrupted the previous attempt");
        if (!IsAtomic && copy.AreOthersAtView)
            return OtherTables.Continue;

        // After an interruption, an archive would lack the rows that were inserted and deleted meanwhile.
        if (IsAtomic || !copy.SparesOthers || copy.HasArchives)
            return OtherTables.Wait(ForReaders);

        // A database whose DDL commits skips all changes before its last migration, so it cannot get those later.
        if (copy.KeepsUsersRows && !CarriesDdl)
            return OtherTables.Wait(ForReaders);
        return FlowsDuringCopy ? OtherTables.CatchUp
            : OtherTables.Wait($"{ForReaders}. With --flow-during-copy they continue");
    }
}

/// <summary>What is known of a copy once its target has accepted it.</summary>
internal sealed record BegunCopy
{
    /// <inheritdoc cref="ITableCopy.RunsBesideWrites"/>
    public bool RunsBesideWrites { get; init; }

    /// <summary>Whether the other tables have reached the view, and no reader relies on a copied table.</summary>
    public bool AreOthersAtView { get; init; }

    /// <inheritdoc cref="CopyPlan.SparesOthers"/>
    public bool SparesOthers { get; init; }

    /// <summary>Whether it has <see cref="RetainedRows.Archives"/>.</summary>
    public bool HasArchives { get; init; }

    /// <summary>Whether a copied table needs each of its changes, to tell the user's rows from deleted ones.</summary>
    public bool KeepsUsersRows { get; init; }
}

/// <summary>What the followed tables do while a copy loads its rows.</summary>
/// <param name="Standstill">Why they wait, as a clause for the status; null if they continue.</param>
/// <param name="CatchUpFirst">Whether they first get their changes up to the view, without the copied tables.</param>
internal sealed record OtherTables(string? Standstill, bool CatchUpFirst = false)
{
    public static OtherTables Continue { get; } = new(Standstill: null);

    public static OtherTables CatchUp { get; } = new(Standstill: null, CatchUpFirst: true);

    public static OtherTables Wait(string reason) => new(reason);
}
