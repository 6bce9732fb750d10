using Millrace.Pipelines.Core;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>Where a relational target gets its tables' definitions from.</summary>
internal enum DefinitionOrigin
{
    SameProduct,
    OtherProduct,
    Events,
}

/// <summary>What a relational target's product and settings mean for one migration.</summary>
internal sealed record RelationalFacts(DefinitionOrigin Origin)
{
    /// <summary>Whether a table without a key gets no rows.</summary>
    public bool NeedsKey { get; init; }

    /// <summary>Whether the target applies the migration's indexes, constraints and domains as they are.</summary>
    public bool TakesParts { get; init; }

    /// <summary>Whether the source's statement is missing, or does more than the target can derive from it.</summary>
    public bool LacksDetails { get; init; }

    /// <summary>Whether two products share clauses that a translated statement would lose.</summary>
    public bool SharesClauses { get; init; }

    /// <summary>Whether another product can make all of the migration's changes of columns exactly.</summary>
    public bool TranslatesColumns { get; init; }

    /// <summary>Whether another product can take rows before it has the defaults, indexes and constraints.</summary>
    public bool TakesDetailsLater { get; init; }

    public bool AddsCascade { get; init; }

    public bool MayChangeForeignKeys { get; init; }

    /// <summary>Whether it refuses no further row, and each new column's default is the old rows' value.</summary>
    public bool OnlyAdds { get; init; }

    /// <summary>Whether the source's statement names a storage engine that the target does not use.</summary>
    public bool NamesOtherEngine { get; init; }

    /// <summary>Whether the source's definitions tell a primary key from a unique index that serves as a key.</summary>
    public bool NamesKeys { get; init; }

    /// <summary>A name that two columns would get in another product; null if there is none.</summary>
    public string? SharedName { get; init; }
}

internal static partial class CheapestStep
{
    /// <summary>Why a relational target needs a copy after it has applied a migration; null if it does not.</summary>
    public static CopyReason? CopyReasonAfter(Migration migration, RelationalFacts target)
    {
        var gainsKey = target.NeedsKey && migration is { Before.Key.Count: 0, After.Key.Count: > 0 };
        return OmissionOf(migration, target) ?? (gainsKey ? CopyReasons.KeyChanged : null);
    }

    /// <summary>Why the target's statements leave values or a part of the definition to a copy; null if they do not.
    /// </summary>
    public static CopyReason? OmissionOf(Migration migration, RelationalFacts target)
    {
        if (migration is not { IsDeparture: false, After: not null })
            return null;
        var leavesType = ChangesTypes(migration) && !target.TranslatesColumns;
        return target.Origin switch
        {
            DefinitionOrigin.Events => Beyond(FollowedAlterations.OfEventTables),
            DefinitionOrigin.SameProduct =>
                Beyond(FollowedAlterations.OfSameProduct) ?? (target.LacksDetails ? CopyReasons.Incomplete : null),
            _ => (target.TranslatesColumns ? null : Beyond(FollowedAlterations.OfOtherProduct))
                ?? (leavesType || (LacksDetailsAfter(migration, target) && !target.TakesDetailsLater)
                    ? CopyReasons.Translated : null),
        };

        CopyReason? Beyond(Alterations abilities) => For(migration.Changes, abilities).Reason;
    }

    /// <summary>Whether another product's statements leave out a default, NOT NULL, an index or a constraint.</summary>
    public static bool LacksDetailsAfter(Migration migration, RelationalFacts target) =>
        migration is { IsDeparture: false, After: not null } && target.Origin == DefinitionOrigin.OtherProduct
        && (target.LacksDetails || ChangesParts(migration) || (!target.TranslatesColumns && ChangesDetails(migration)));

    /// <summary>Why a target needs the source's whole definitions, which only a copy has; null if it does not.
    /// </summary>
    public static CopyReason? DefinitionObstacleOf(Migration migration, RelationalFacts target)
    {
        if (target.NeedsKey || migration is not { IsDeparture: false, After: { } after })
            return null;
        if (target.NamesOtherEngine)
            return CopyReasons.OtherEngine;
        var isSameProduct = target.Origin == DefinitionOrigin.SameProduct;
        if (isSameProduct && ChildMigrations.MayConcernRelatives(migration))
            return CopyReasons.Inherited;
        if (migration.Before is not { } before || (isSameProduct && migration.Statement is not null))
            return null;
        if (before.Key.Count > 0 && after.Key.Count == 0)
            return CopyReasons.KeyLost;
        var mayPrecedeRows = migration.Kept.Any(it => it.New.IsRewritten && after.Key.Contains(it.New.Name));
        var hasOtherKey = migration.ChangesKey ? mayPrecedeRows || after.KeyName is null
            : before.KeyId is not null && (before.KeyName is null) != (after.KeyName is null);
        var promotesIndex = target.TakesParts && migration.PromotedIndex is not null && !mayPrecedeRows;
        return target.NamesKeys && hasOtherKey && !promotesIndex ? CopyReasons.KeyChanged : null;
    }

    /// <summary>The earlier changes before which a target whose DDL commits can apply a migration.</summary>
    public static Precedence PrecedenceOf(Migration migration, RelationalFacts target)
    {
        // Other tables' earlier changes need the former cascades, which may change what a value is derived from.
        var dependsOnOthers = target.MayChangeForeignKeys || migration.Changes.HasFlag(Alterations.DeriveColumn);
        if (dependsOnOthers || (DefinitionObstacleOf(migration, target) ?? ObstacleOf(migration, target)) is not null)
            return Precedence.None;
        var fitsEarlierRows = target.OnlyAdds && migration.Table.Key.Count > 0
            && (Alterations.AddColumn | Alterations.FillColumn).HasFlag(migration.Changes);
        return fitsEarlierRows ? Precedence.OverAllRows : Precedence.OverOtherTables;
    }

    /// <summary>Why only a copy can make a migration; null if its statements are to be tried.</summary>
    public static CopyReason? ObstacleOf(Migration migration, RelationalFacts target)
    {
        if (migration.Problem is { } problem)
            return CopyReasons.Unreadable.Because(problem);
        if (target.Origin == DefinitionOrigin.Events)
            return null;
        if (migration.ReplacesKeys)
            return CopyReasons.KeysReplaced;
        if (target.Origin == DefinitionOrigin.OtherProduct)
            return TranslationObstacleOf(migration, target);
        if (!target.TakesParts || migration is not { Before: { } before, After: { } after })
            return null;
        if (!migration.ChangesKey && after.Key.Count > 0 && !before.KeyIds.SequenceEqual(after.KeyIds))
            return CopyReasons.KeyChanged.Because("its columns have another order");
        var dropped = migration.DroppedDomainChecks.Select(it => it.Rule).ToList();
        var domains = (before.Uses ?? []).SelectMany(
            old => (after.Uses ?? []).Where(now => now.Id == old.Id || now.Name == old.Name), (old, now) => (old, now));
        return domains.All(it => RulesOf(before, it.old).SequenceEqual(RulesOf(after, it.now))) ? null
            : CopyReasons.ChangedDomain;

        IEnumerable<string> RulesOf(TableDefinition table, UsedObject domain) =>
            (table.DomainRules ?? []).Except(dropped).Where(rule => rule.Domain == domain.Id).Select(rule => rule.Add);
    }

    /// <summary>A bare statement would replace the user's types, or lose the clauses that both products have.</summary>
    private static CopyReason? TranslationObstacleOf(Migration migration, RelationalFacts target)
    {
        if (target.AddsCascade)
            return CopyReasons.Translated.Because("it gets a cascading foreign key");
        if (target.SharedName is { } shared)
            return CopyReasons.Translated.Because($"two columns get the name {shared}");
        if (migration.Kept.FirstOrDefault(it => it.Old.Cast != it.New.Cast).New is { } column)
            return CopyReasons.ConcernsCasts.Because($"column {column.Name} gains or loses a cast rule");
        var setsTypes = migration.Before is null || ChangesTypes(migration);
        return (target.SharesClauses || setsTypes) && OmissionOf(migration, target) is not null
            ? CopyReasons.Translated : null;
    }

    /// <summary>Whether a bare statement would lack a default or NOT NULL.</summary>
    private static bool ChangesDetails(Migration migration) =>
        migration.Added.Any(column => column.NotNull || column.Default is not null)
        || migration.Kept.Any(it => !it.Old.IsDeclaredLike(it.New));

    private static bool ChangesTypes(Migration migration) => migration.Kept.Any(it => it.Old.Type != it.New.Type);

    private static bool ChangesParts(Migration migration) =>
        !PartIdsOf(migration.Before).SequenceEqual(PartIdsOf(migration.After));

    private static IEnumerable<string> PartIdsOf(TableDefinition? table) =>
        (table?.Parts ?? []).Where(part => !part.IsTrait).Select(part => part.Id);
}
