using System.Text.RegularExpressions;
using Millrace.Pipelines.Core;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

// The steps of the readers that need more of a migration than its alterations.
internal static partial class CheapestStep
{
    private static ChosenStep Republish => new(TargetStep.Fill, CopyReasons.Republished);

    /// <summary>The step of a table's topic. A fill publishes all rows again from the topic's own events.</summary>
    public static ChosenStep ForTopic(Migration migration)
    {
        // Events with a key and events without one do not replace each other.
        if (migration.Before is { } before && (before.Key.Count == 0) != (migration.Table.Key.Count == 0))
            return ChosenStep.Copy(CopyReasons.KeyChanged);
        if (!migration.IsBackfilled)
            return new(TargetStep.Nothing);
        return IsDerivedFromEvents(migration) ? Republish : ChosenStep.Copy(ReasonFor(migration.Changes));
    }

    /// <summary>The step of a topic that has only row events, and that its table keeps through a rename.</summary>
    /// <param name="hasPlainRows">Whether its format can be filled from its own events.</param>
    /// <param name="leavesRows">Whether its readers follow each migration that <see cref="IsAnnounced"/>.</param>
    public static ChosenStep ForRowTopic(Migration migration, bool hasPlainRows = false, bool leavesRows = false)
    {
        if (migration.Changes is Alterations.CreateTable or Alterations.DropTable or Alterations.RenameTable
            || (leavesRows && IsAnnounced(migration)))
            return new(TargetStep.Nothing);
        if (ColumnsWithOtherJson(migration).Any())
            return ChosenStep.Copy(CopyReasons.NotInPlace);

        // Its readers may see no migration. They find a row by the text of its key, or else by that of all its values.
        var needingRows = migration.Table.Key.Count == 0 ? ~Alterations.AllowNull
            : Alterations.OfOldRows | Alterations.ChangeKey | Alterations.RearrangeKey | Alterations.RespellKey
                | Alterations.RenameColumn | Alterations.RetypeColumn | Alterations.RefineColumn;
        if (!migration.Changes.HasAny(needingRows))
            return new(TargetStep.Nothing);
        var mayFill = hasPlainRows && migration.Table.Key.Count > 0;
        return mayFill && IsDerivedFromEvents(migration) ? Republish
            : ChosenStep.Copy(ReasonFor(migration.Changes & needingRows));
    }

    /// <summary>Whether a migration's record says all that it does to the rows of a topic that has only row events.
    /// </summary>
    public static bool IsAnnounced(Migration migration) =>
        migration.Table.Key.Count > 0 && IsDerivedFromEvents(migration) && !ColumnsWithOtherJson(migration).Any();

    /// <summary>The columns whose values may get another text in events, even if their new type is wider.</summary>
    public static IEnumerable<string> ColumnsWithOtherJson(Migration migration) => migration.Kept
        .Where(it => it.Old.Type != it.New.Type && TypeWithOwnJson().IsMatch($"{it.Old.Type} {it.New.Type}"))
        .Select(it => it.New.Name);

    /// <summary>Whether a row's event after a migration follows from its last event before it.</summary>
    public static bool IsDerivedFromEvents(Migration migration)
    {
        var addsComputedField = migration.Added.Any(it => it.IsMasked || it.Generated is not null)
            || migration.Kept.Any(it => (it.Old.Generated is null) != (it.New.Generated is null));
        var mayChangeMask =
            migration.Kept.Any(it => (it.Old.IsMasked || it.New.IsMasked) && it.Old.Type != it.New.Type);

        // The capture orders a copy after a rename that does more, although its migration has no statement either.
        var mayLackChanges = migration.MayMissChanges || (migration.MayHideDeletes && !migration.RenamesTable);
        return FollowedAlterations.OfTopic.HasFlag(migration.Changes)
            && !addsComputedField && !mayChangeMask && !mayLackChanges;
    }

    /// <summary>The step of a source's table in SQL.</summary>
    public static ChosenStep ForSql(Migration migration)
    {
        var table = migration.Table;
        var isOnlyRenamed = migration.Changes == Alterations.RenameTable;
        var padsValues = migration.Kept.Any(it => it.Old.Type != it.New.Type && Padded().IsMatch(it.New.Type));

        // A definition without parts lacks keys and collations, so only the statement shows such a change.
        var isWhole = table.Parts is not null
            || (migration.Statement is { } sql ? !KeysOrCollations().IsMatch(sql) : isOnlyRenamed);
        var maySortOtherwise = migration.Kept.Any(it => it.New.HoldsOldValues);
        var chosen = For(migration.Changes, FollowedAlterations.OfSql);
        return padsValues || maySortOtherwise || !isWhole
            ? ChosenStep.Copy(chosen.Reason ?? CopyReasons.NotInPlace) : chosen;
    }

    /// <summary>Whether a migration may not fit a pipeline's filters and names, so that it is left to a copy.</summary>
    /// <param name="hasRule">Whether the table has a rule under its former or its new name.</param>
    /// <param name="isTested">Whether its row filter may test a column; null without a filter.</param>
    public static bool ConcernsRules(Migration migration, bool hasRule, Func<string, bool>? isTested)
    {
        if (migration.Statement is { } sql && MayConcernOtherTable().IsMatch(sql))
            return true;
        if (migration.RenamesTable || migration.Before is null)
            return hasRule;
        var changed = migration.Kept
            .Where(it => it.New.IsRewritten || (it.Old.Name, it.Old.Type) != (it.New.Name, it.New.Type))
            .SelectMany(it => new[] { it.Old, it.New }).Concat(migration.Added).Concat(migration.Dropped);
        return isTested is not null && (migration.RenamedLabels.Any() || changed.Select(it => it.Name).Any(isTested));
    }

    [GeneratedRegex(@"\A(char|character)\(")]
    private static partial Regex Padded();

    /// <summary>A wider type can pad a text, make a decimal of an integer, or a number of a Boolean.</summary>
    [GeneratedRegex(@"\b(char\(|character\(|bigint\S* unsigned|tinyint\(1\))")]
    private static partial Regex TypeWithOwnJson();

    [GeneratedRegex(@"\b(COLLATE|CHARSET|CHARACTER|UNIQUE|DROP\s+(INDEX|KEY|CONSTRAINT))\b", RegexOptions.IgnoreCase)]
    private static partial Regex KeysOrCollations();

    /// <summary>A source's own statement has the source's names, and may drop a foreign key that is left out.</summary>
    [GeneratedRegex(@"\b(REFERENCES|LIKE|DROP\s+(FOREIGN|CONSTRAINT))\b", RegexOptions.IgnoreCase)]
    private static partial Regex MayConcernOtherTable();
}
