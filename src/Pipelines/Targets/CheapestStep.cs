using Millrace.Pipelines.Core;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>What a target does about a migration, from the cheapest step to the dearest.</summary>
internal enum TargetStep
{
    /// <summary>The target's rows and columns stay as they are.</summary>
    Nothing,
    Alter,

    /// <summary>The target alters the table, and gives its old rows a constant. It reads no row of the source.
    /// </summary>
    Fill,
    Copy,

    /// <summary>The migration drops data, and the user must decide.</summary>
    Stop,
}

/// <param name="Reason">Why the run then orders a copy; null if it orders none.</param>
internal readonly record struct ChosenStep(TargetStep Step, CopyReason? Reason = null)
{
    public static ChosenStep Copy(CopyReason reason) => new(TargetStep.Copy, reason);
}

/// <summary>
/// Chooses the cheapest step that leaves a target exact after a migration. A target may still fall back to a copy for
/// what only its own catalog shows, such as a user's column of the same name. Pure.
/// </summary>
internal static partial class CheapestStep
{
    /// <param name="abilities">What the target can follow without the source's rows.</param>
    /// <param name="policy">Null for a target that needs no consent, or that checks it for each statement.</param>
    public static ChosenStep For(Alterations changes, Alterations abilities, DeletionRule? policy = null)
    {
        if (policy is not null)
        {
            if (changes.HasAny(DropsWith(Verdict.Ask, policy) & ~Alterations.DropGeneratedColumn))
                return new(TargetStep.Stop);
            changes &= ~DropsWith(Verdict.Keep, policy);

            // A fill would also reach an archive's deleted rows, which never had the value.
            if (policy.SkipsDeletes)
                abilities &= ~Alterations.FillColumn;
        }
        if (changes == Alterations.None)
            return new(TargetStep.Nothing);
        if (changes.HasFlag(Alterations.DropTable))
            return new(TargetStep.Alter);
        if (!abilities.HasFlag(changes))
            return ChosenStep.Copy(ReasonFor(changes & ~abilities));
        var fills = changes.HasAny(Alterations.FillColumn | Alterations.DeriveColumn);
        return new(fills ? TargetStep.Fill : TargetStep.Alter);
    }

    /// <summary>The weightiest reason among the alterations that a reader cannot follow.</summary>
    public static CopyReason ReasonFor(Alterations unfollowed) => unfollowed switch
    {
        _ when unfollowed.HasFlag(Alterations.CreateTable) => CopyReasons.NewTable,
        _ when unfollowed.HasAny(Alterations.OfOldRows) => CopyReasons.ChangedRows,
        _ when unfollowed.HasAny(Alterations.ChangeKey | Alterations.RearrangeKey | Alterations.RespellKey) =>
            CopyReasons.KeyChanged,
        _ when unfollowed.HasFlag(Alterations.RenameTable) => CopyReasons.NotRenamed,
        _ => CopyReasons.NotInPlace,
    };

    private static Alterations DropsWith(Verdict verdict, DeletionRule policy)
    {
        return Of(Removal.DroppedTable, Alterations.DropTable)
            | Of(Removal.DroppedColumn, Alterations.DropColumn | Alterations.DropGeneratedColumn)
            | Of(Removal.DroppedPartition, Alterations.DropPartition);

        Alterations Of(Removal removal, Alterations drops) =>
            policy.Decide(removal) == verdict ? drops : Alterations.None;
    }
}
