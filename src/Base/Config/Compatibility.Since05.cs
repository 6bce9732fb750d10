namespace Millrace.Base.Config;

// The defaults that releases 0.4.0 and 0.5.0 changed.
public sealed partial record Compatibility
{
    /// <summary>Whether a new view's key leaves out the columns that its other columns determine.</summary>
    public bool InfersSmallestViewKey => IsAtLeast(Release.V05);

    /// <summary>Whether a SQL source's tables are in their database's schemas, instead of in public.</summary>
    public bool KeepsSourceSchemas => IsAtLeast(Release.V05);

    /// <summary>Whether a resync deletes the rows that only the target has.</summary>
    public bool CopyDeletesExtraRows => IsAtLeast(Release.V05);

    /// <summary>Whether a target that is not relational stops at a dropped partition, or keeps its rows.</summary>
    public bool StopsAtDroppedPartition => IsAtLeast(Release.V05);

    /// <summary>Whether a cutover fails for views, triggers and routines that differ or cannot be read.</summary>
    public bool CutoverRequiresEqualObjects => IsAtLeast(Release.V05);

    /// <summary>Whether a relational target gets the views, triggers and routines that no table needs.</summary>
    public bool CopiesViewsAndRoutines => IsAtLeast(Release.V05);

    /// <summary>Whether <c>pipeline status</c> exits with 1 while the pipeline retries or does not run.</summary>
    public bool StatusFailsWhileRetrying => IsAtLeast(Release.V05);

    /// <summary>Whether a later copy has the state copying, and a directory in which nothing runs stopped.</summary>
    public bool StatusNamesCopiesAndStops => IsAtLeast(Release.V05);

    /// <summary>Whether <c>DELETE /pipelines/NAME</c> returns its warnings with 200, instead of 204.</summary>
    public bool DeletionReturnsWarnings => IsAtLeast(Release.V05);

    /// <summary>Whether commands apply variables such as PGSSLMODE and PGOPTIONS to a whole URL.</summary>
    public bool AppliesPostgresVariables => IsAtLeast(Release.V05);

    /// <summary>Whether a node refuses to start without its store's settings, or empty on a used prefix.</summary>
    public bool RefusesStartWithoutStore => IsAtLeast(Release.V05);

    /// <summary>Whether a shutdown exits with 1 if it cannot store a complete restore point.</summary>
    public bool ShutdownRequiresRestorePoint => IsAtLeast(Release.V05);

    /// <summary>Whether a sink without restore.repair changes its target after a restore, or only compares.</summary>
    public bool RepairsRestoredSinks => IsAtLeast(Release.V05);
}
