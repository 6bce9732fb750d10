namespace Millrace.Base.Config;

/// <summary>
/// The defaults that differ between releases, which the setting <c>compatibility</c> selects. No entry may reopen a
/// security hole or a wrong result. Code reads these members, and never compares a release's number.
/// </summary>
public sealed record Compatibility(string Name)
{
    public const string Setting = "compatibility", Variable = "MILLRACE_COMPATIBILITY";

    /// <summary>The header in which a server's responses about pipelines give its setting to commands.</summary>
    public const string Header = "Millrace-Compatibility";

    public static Compatibility Current { get; } = new("current");

    public static IReadOnlyList<Compatibility> All { get; } =
    [
        Current,
        new("0.3")
        {
            InfersSmallestViewKey = false,
            KeepsSourceSchemas = false,
            CopyDeletesExtraRows = false,
            StopsAtDroppedPartition = false,
            CutoverRequiresEqualObjects = false,
            CopiesViewsAndRoutines = false,
            StatusFailsWhileRetrying = false,
            StatusNamesCopiesAndStops = false,
            DeletionReturnsWarnings = false,
            AppliesPostgresVariables = false,
            RefusesStartWithoutStore = false,
            ShutdownRequiresRestorePoint = false,
            RepairsRestoredSinks = false,
            SettingDefaults = new Dictionary<string, string>
            {
                ["remote.log.deleted.retention.ms"] = "0",
                ["remote.log.shutdown.timeout.ms"] = "5000",
            },
        },
    ];

    /// <summary>Whether a new view's key leaves out the columns that its other columns determine.</summary>
    public bool InfersSmallestViewKey { get; private init; } = true;

    /// <summary>Whether a SQL source's tables are in their database's schemas, instead of in public.</summary>
    public bool KeepsSourceSchemas { get; private init; } = true;

    /// <summary>Whether a resync deletes the rows that only the target has.</summary>
    public bool CopyDeletesExtraRows { get; private init; } = true;

    /// <summary>Whether a target that is not relational stops at a dropped partition, or keeps its rows.</summary>
    public bool StopsAtDroppedPartition { get; private init; } = true;

    /// <summary>Whether a cutover fails for views, triggers and routines that differ or cannot be read.</summary>
    public bool CutoverRequiresEqualObjects { get; private init; } = true;

    /// <summary>Whether a relational target gets the views, triggers and routines that no table needs.</summary>
    public bool CopiesViewsAndRoutines { get; private init; } = true;

    /// <summary>Whether <c>pipeline status</c> exits with 1 while the pipeline retries or does not run.</summary>
    public bool StatusFailsWhileRetrying { get; private init; } = true;

    /// <summary>Whether a later copy has the state copying, and a directory in which nothing runs stopped.</summary>
    public bool StatusNamesCopiesAndStops { get; private init; } = true;

    /// <summary>Whether <c>DELETE /pipelines/NAME</c> returns its warnings with 200, instead of 204.</summary>
    public bool DeletionReturnsWarnings { get; private init; } = true;

    /// <summary>Whether commands apply variables such as PGSSLMODE and PGOPTIONS to a whole URL.</summary>
    public bool AppliesPostgresVariables { get; private init; } = true;

    /// <summary>Whether a node refuses to start without its store's settings, or empty on a used prefix.</summary>
    public bool RefusesStartWithoutStore { get; private init; } = true;

    /// <summary>Whether a shutdown exits with 1 if it cannot store a complete restore point.</summary>
    public bool ShutdownRequiresRestorePoint { get; private init; } = true;

    /// <summary>Whether a sink without restore.repair changes its target after a restore, or only compares.</summary>
    public bool RepairsRestoredSinks { get; private init; } = true;

    /// <summary>The server's settings that have another default than their definition.</summary>
    public IReadOnlyDictionary<string, string> SettingDefaults { get; private init; } =
        new Dictionary<string, string>();

    /// <summary>Null if the setting has no such value.</summary>
    public static Compatibility? Find(string name) =>
        All.FirstOrDefault(it => it.Name.Equals(name.Trim(), StringComparison.OrdinalIgnoreCase));
}
