namespace Millrace.Base.Config;

// The defaults that release 0.6.0 changed.
public sealed partial record Compatibility
{
    /// <summary>Whether --on-gap resync stops before it overwrites unsaved rows from a source that may be restored.
    /// </summary>
    public bool StopsAtPossibleRestore => IsAtLeast(Release.V06);

    /// <summary>Whether a relational target's copy stops before it deletes unsaved rows of a dropped partition.
    /// </summary>
    public bool CopyStopsAtDroppedPartition => IsAtLeast(Release.V06);

    /// <summary>Whether a future time that INSERT gives is limited like a producer's. Only 0.6 does that.</summary>
    public bool LimitsInsertedTimes => IsAtLeast(Release.V06) && !IsAtLeast(Release.V07);

    /// <summary>Whether extra rows make a pipeline unhealthy that has no option for comparisons. Only 0.6 does that.
    /// </summary>
    public bool ExtraRowsAreAlwaysWrong => IsAtLeast(Release.V06) && !IsAtLeast(Release.V07);

    /// <summary>Whether a cutover removes the replica identities that the capture has set. Only 0.6 does that.
    /// </summary>
    public bool CutoverRestoresIdentities => IsAtLeast(Release.V06) && !IsAtLeast(Release.V07);

    /// <summary>Whether a cutover fails if PostgreSQL's target lacks a login, or its privileges or ownership.</summary>
    public bool CutoverRequiresLogins => IsAtLeast(Release.V06);

    /// <summary>Whether a snapshot flushes MySQL's tables unasked only if it can see the running statements.</summary>
    public bool FlushNeedsVisibleStatements => IsAtLeast(Release.V06);
}
