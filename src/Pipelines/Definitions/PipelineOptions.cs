using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Pipelines.Casts;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Definitions;

/// <summary>What a pipeline copies, and its policies. Null stands for the default, or in a change for no change.
/// </summary>
public abstract record PipelineOptions
{
    public const string Stop = "stop", Resync = "resync", SetAside = "set-aside";

    /// <summary>At a lower rate a source would close the connections and cursors that wait.</summary>
    private const int MinCopyRate = 100;

    private const int MaxListItems = 5000;
    private const int MaxItemLength = 500;
    private const string Wildcard = "write * for any text, so that one name stands for several";

    /// <summary>Empty for all tables.</summary>
    public IReadOnlyList<string> Tables { get; init; } = [];

    public IReadOnlyList<string> Exclude { get; init; } = [];

    /// <summary>Columns, as TABLE.COLUMN or SCHEMA.TABLE.COLUMN.</summary>
    public IReadOnlyList<string> Mask { get; init; } = [];

    /// <inheritdoc cref="Mask"/>
    public IReadOnlyList<string> ExcludeColumns { get; init; } = [];

    /// <summary>Rules for types and values between products, such as "type tinyint(1) to boolean".</summary>
    public IReadOnlyList<string> Cast { get; init; } = [];

    /// <summary>The ids of the migrations that the user has made in the target.</summary>
    public IReadOnlyList<string> SkipMigrations { get; init; } = [];

    /// <summary>Accepts a source whose foreign keys change rows that its log does not have.</summary>
    public bool? IgnoreCascades { get; init; }

    /// <summary>Lets migrations drop tables, columns and partitions in the target.</summary>
    public bool? AllowDrops { get; init; }

    /// <summary>Continues past drops, and keeps their data. A later <see cref="AllowDrops"/> ends it.</summary>
    public bool? KeepDropped { get; init; }

    /// <summary>Lets the source's functions run in the target with the rights of its login.</summary>
    public bool? AllowSourceCode { get; init; }

    /// <summary>Has a trigger in the source mark the transactions that have DDL.</summary>
    public bool? EventTrigger { get; init; }

    /// <summary>Accepts tables that have rows in the target, and replaces the rows that differ.</summary>
    public bool? Adopt { get; init; }

    /// <summary>Gives tables, columns, keys and indexes lower-case names in the target.</summary>
    public bool? LowerCaseNames { get; init; }

    /// <summary>Leaves out the tables' topics.</summary>
    public bool? NoTopics { get; init; }

    /// <summary>Lets the capture give a replica identity to the source's tables that lack one.</summary>
    public bool? SetReplicaIdentity { get; init; }

    /// <summary>How many tables or ranges are copied at once.</summary>
    public int? Jobs { get; init; }

    /// <summary>How many sessions of the target write a backlog at once.</summary>
    public int? ApplySessions { get; init; }

    /// <summary>The rows that a copy may read each second; 0 for no limit.</summary>
    public long? MaxCopyRate { get; init; }

    /// <summary><see cref="Stop"/> or <see cref="Resync"/>.</summary>
    public string? OnGap { get; init; }

    /// <summary><see cref="Stop"/> or <see cref="SetAside"/>.</summary>
    public string? OnError { get; init; }

    /// <summary>The digits of a second that times keep: 6 or 7.</summary>
    public int? TimeDigits { get; init; }

    /// <summary>0 for no limit.</summary>
    public long? MaxSourceWalBytes { get; init; }

    /// <summary>0 for never.</summary>
    public long? VerifyEveryMs { get; init; }

    /// <summary>A record would print the passwords of a request.</summary>
    public sealed override string ToString() => GetType().Name;

    /// <exception cref="ConnectorException">A value is not possible, or a list is too long.</exception>
    public virtual void Check()
    {
        const long MaxIntervalMs = 366 * TimeSpan.MillisecondsPerDay;
        CheckList("tables", Tables);
        CheckList("excluded tables", Exclude);
        CheckList("masks", Mask);
        CheckList("excluded columns", ExcludeColumns);
        CheckList("cast rules", Cast);
        _ = new CastRules(Cast);
        CheckList("migrations to skip", SkipMigrations, "give only the id that the pipeline's status names");
        Require(Jobs is null or (>= 1 and <= PipelineSettings.MaxJobs), "--jobs", $"1 to {PipelineSettings.MaxJobs}");
        Require(ApplySessions is null or (>= 1 and <= PipelineSettings.MaxApplySessions), "--apply-sessions",
            $"1 to {PipelineSettings.MaxApplySessions}");
        Require(MaxCopyRate is null or 0 or >= MinCopyRate, "--max-copy-rate",
            $"at least {MinCopyRate} rows per second, or 0 for no limit");
        Require(OnGap is null or Stop or Resync, "--on-gap", $"{Stop} or {Resync}");
        Require(OnError is null or Stop or SetAside, "--on-error", $"{Stop} or {SetAside}");
        Require(TimeDigits is null or 6 or 7, "--time-digits", "6 or 7");
        Require(MaxSourceWalBytes is not < 0, "--max-source-wal", "a size, or 0 for no limit");
        Require(VerifyEveryMs is not (< 0 or > MaxIntervalMs), "--verify-every", "up to a year, or 0s for never");

        static void Require(bool isValid, string option, string possible)
        {
            if (!isValid)
                throw new ConnectorException($"the value of {option} is not possible", $"give {possible}");
        }
    }

    /// <summary>Warns of the lists' names that a repeated command does not have.</summary>
    internal IEnumerable<Finding> KeptBeside(PipelineOptions request)
    {
        return
        [
            .. Kept("--tables", Tables.Except(request.Tables), "--tables \"*\""),
            .. Kept("--exclude", Exclude.Except(request.Exclude), "--include"),
            .. Kept("--cast", Cast.Except(request.Cast), $"--cast {CastRules.None}"),
            .. Kept("--mask", Mask.Except(request.Mask), "--unmask"),
            .. Kept("--exclude-columns", ExcludeColumns.Except(request.ExcludeColumns), "--include-columns"),
        ];

        static IEnumerable<Finding> Kept(string option, IEnumerable<string> names, string opposite)
        {
            if (NameList.Of(names) is { Length: > 0 } list)
                yield return new Finding("option_kept", $"the pipeline keeps its {option} {list}",
                    $"none is needed. To end that, give {opposite} to the command pipeline alter")
                { Severity = Severity.Hint };
        }
    }

    internal static void CheckList(string subject, IReadOnlyList<string> names, string remedy = Wildcard)
    {
        if (names.Count > MaxListItems)
            throw new ConnectorException(
                $"the list of {subject} has {names.Count} names, and the limit is {MaxListItems}", remedy);
        if (names.Any(string.IsNullOrEmpty))
            throw new ConnectorException($"a name in the list of {subject} is empty", "remove it");
        if (names.Any(name => name.Length > MaxItemLength))
            throw new ConnectorException($"a name in the list of {subject} has more than {MaxItemLength} characters",
                "give each name as an item of its own");
    }
}
