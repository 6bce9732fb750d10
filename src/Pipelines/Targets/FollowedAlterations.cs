using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>What each kind of target follows without a copy. A keyed store declares that among its limits.</summary>
internal static class FollowedAlterations
{
    /// <summary>A database that runs the source's own statements.</summary>
    public const Alterations OfSameProduct = ~Alterations.RewriteRows;

    /// <summary>A database that gets translated definitions, which for a new table only a copy has.</summary>
    public const Alterations OfOtherProduct = ~(Alterations.OfOldRows | Alterations.CreateTable);

    /// <summary>A database whose tables are derived from the schemas of events.</summary>
    public const Alterations OfEventTables = ~(Alterations.OfOldRows | Alterations.OfEvents);

    /// <summary>A topic that publishes its rows again from their last events.</summary>
    public const Alterations OfTopic = Alterations.OfColumns | Alterations.FillColumn | Alterations.RenameTable;

    /// <summary>A list of changes has a new table's rows as its inserts, and keeps old rows as they were.</summary>
    public const Alterations OfHistory = ~(Alterations.OfOldRows | Alterations.RenameTable);

    /// <summary>The tables of a source in SQL, which find their columns by ids.</summary>
    public const Alterations OfSql =
        Alterations.OfColumns | Alterations.FillColumn | Alterations.RenameTable | Alterations.RespellKey;

    /// <summary>A keyed store. It renames no table whose former name must stay, as in an archive.</summary>
    public static Alterations OfStore(Alterations declared, DeletionRule policy) =>
        policy.Decide(Removal.RenamedTable) == Verdict.Delete ? declared : declared & ~Alterations.RenameTable;
}
