using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Definitions;

/// <summary>What a pipeline copies, and its policies. Null stands for the default, or in a change for no change.
/// </summary>
public abstract record PipelineOptions
{
    public const string Stop = "stop", Resync = "resync", SetAside = "set-aside";

    public const string TableList = "TABLE,...", ColumnList = "TABLE.COLUMN,...", FindingList = "FINDING,...";

    private const string NamePattern = "(?!millrace)[a-z][a-z0-9_]{0,39}";
    private const string PossibleName =
        "up to 40 lower-case letters, digits and _, which begin with a letter and not with millrace";

    private const int MaxListItems = 5000;
    private const int MaxItemLength = 500;
    private const string Wildcard = "write * for any text, so that one name stands for several";

    /// <summary>Empty for all tables.</summary>
    [Option(1, "Copy only these tables, each as TABLE or SCHEMA.TABLE, with * for any text.",
        Value = TableList, InSql = true, Subject = OptionSubject.Usual)]
    public IReadOnlyList<string> Tables { get; init; } = [];

    [Option(2, "Leave these tables out.", Value = TableList, InSql = true, Subject = OptionSubject.Usual)]
    public IReadOnlyList<string> Exclude { get; init; } = [];

    [Option(5, "Send a webhook or a stream only the changes from now on, and never the rows that exist already.",
        Label = "Send only changes from now on", Subject = OptionSubject.Selection)]
    public bool? FromNow { get; init; }

    /// <summary>Empty for all.</summary>
    [Option(5, "Send a webhook or a stream only these of insert, update, delete and truncate. * stands for all.",
        Value = "OPERATION,...", Subject = OptionSubject.Selection)]
    public IReadOnlyList<string> Operations { get; init; } = [];

    [Option(5, "Send a webhook or a stream an update of these tables only if it changes one of these columns. * "
        + "alone stands for all updates.", Value = ColumnList, Subject = OptionSubject.Selection)]
    public IReadOnlyList<string> ChangedColumns { get; init; } = [];

    [Option(5, "Send a webhook or a stream all rows again after a new column with a constant default, or a renamed "
        + "column.", Label = "Send all rows again after a migration", Subject = OptionSubject.Migrations)]
    public bool? ResendRows { get; init; }

    [Option(4, "Write *** in place of these text columns, each as TABLE.COLUMN.", Value = ColumnList, InSql = true,
        Subject = OptionSubject.Privacy)]
    public IReadOnlyList<string> Mask { get; init; } = [];

    [Option(3, "Leave these columns out, each as TABLE.COLUMN.", Value = ColumnList, InSql = true,
        Subject = OptionSubject.Selection)]
    public IReadOnlyList<string> ExcludeColumns { get; init; } = [];

    [Option(4, "Give a column pseudonyms in the target: hmac, year, month, day, \"shift by COLUMN\", or \"mask\" with "
        + "JSON paths.", Value = "TABLE.COLUMN:RULE", Kind = OptionKind.Texts, Subject = OptionSubject.Privacy)]
    public IReadOnlyList<string> Pseudonym { get; init; } = [];

    [Option(4, "The key of hmac and shift, as ${file:PATH} or ${env:NAME} on the server. With compatibility 0.7, "
        + "Millrace otherwise makes one.", Value = "REFERENCE", Kind = OptionKind.Text, HasDefault = false,
        SinkProperty = PipelineSettings.PseudonymKeyProperty, Subject = OptionSubject.Privacy)]
    public string? PseudonymKey { get; init; }

    [Option(4, "Give the target only these columns and those with a pseudonym. New columns are excluded.",
        Value = ColumnList, Subject = OptionSubject.Privacy)]
    public IReadOnlyList<string> AllowColumns { get; init; } = [];

    [Option(4, "Refuse each change that removes the mask, pseudonym or exclusion of these columns.",
        Value = ColumnList, Subject = OptionSubject.Privacy)]
    public IReadOnlyList<string> Lock { get; init; } = [];

    [Option(15, "Between products: \"type NAME\" or \"column TABLE.COLUMN\", with \"to TYPE\" or \"using FUNCTION\". "
        + "\"defaults\" converts zero dates, tinyint(1) and NUL where needed, and \"none\" removes all rules.",
        Value = "RULE", Kind = OptionKind.Texts, Label = "Add a cast rule", Example = "type tinyint(1) to boolean",
        NeedsTarget = true, Subject = OptionSubject.Target)]
    public IReadOnlyList<string> Cast { get; init; } = [];

    [Option(27, "Continue past a migration that has stopped the pipeline, after you have made it in the target.",
        Name = "--skip-migration", Value = "ID,...", InFile = false, NeedsTarget = true,
        Subject = OptionSubject.Migrations)]
    public IReadOnlyList<string> SkipMigrations { get; init; } = [];

    /// <summary>The names of findings; see <see cref="Finding.Id"/>.</summary>
    [Option(26, "Count these wrong results as healthy, each by the name that the status gives.",
        Value = FindingList, InSql = true, Subject = OptionSubject.Checks)]
    public IReadOnlyList<string> Accept { get; init; } = [];

    [Option(8, "Accept cascading foreign keys whose effects the binlog lacks, although the copy cannot follow them.",
        Label = "The foreign keys' actions never run in the source", InSql = true, Subject = OptionSubject.Checks)]
    public bool? IgnoreCascades { get; init; }

    [Option(8, "Repeat the actions of cascading foreign keys in an analytic target, by searching it for the children.",
        Label = "Follow cascading foreign keys in an analytic target", SinkProperty = "pipeline.follow.cascades",
        Subject = OptionSubject.Target)]
    public bool? FollowCascades { get; init; }

    [Option(10, "Copy tables without a key to an analytic target, with the columns _row_hash and _row_id.",
        Label = "Give keyless tables row ids in an analytic target", SinkProperty = "pipeline.row.ids",
        Subject = OptionSubject.Target)]
    public bool? RowIds { get; init; }

    [Option(15, "Sort a new table of an analytic target by these columns, and then by its key. TABLE: alone removes "
        + "that.", Value = "TABLE:COLUMNS", Kind = OptionKind.Texts, Label = "Add a table's order",
        Example = "orders:status", NeedsTarget = true, Subject = OptionSubject.Target)]
    public IReadOnlyList<string> OrderBy { get; init; } = [];

    [Option(15, "Partition a new table of an analytic target by columns, or by their year, month or day. TABLE: alone "
        + "removes that.", Value = "TABLE:COLUMNS", Kind = OptionKind.Texts, Label = "Add a table's partitions",
        Example = "orders:month(made)", NeedsTarget = true, Subject = OptionSubject.Target)]
    public IReadOnlyList<string> PartitionBy { get; init; } = [];

    [Option(17, "Let the source's migrations drop tables, columns and partitions in the target.",
        Label = "Follow migrations that drop data", NeedsTarget = true, Subject = OptionSubject.Migrations)]
    public bool? AllowDrops { get; init; }

    /// <summary>A later <see cref="AllowDrops"/> ends it.</summary>
    [Option(18, "Continue past dropped tables, columns and partitions, and keep them in a target that is not "
        + "relational.", Label = "Keep what the source drops", SinkProperty = PipelineSettings.KeepProperty,
        Subject = OptionSubject.Migrations)]
    public bool? KeepDropped { get; init; }

    [Option(18, "At a dropped table or collection: drop it too, keep it, or stop. This overrides --allow-drops "
        + "and --keep-dropped.", Choices = DropPolicies.Choices, Label = "At a dropped table",
        Example = "follow, keep or stop", SinkProperty = DropPolicies.TableProperty,
        Subject = OptionSubject.Migrations)]
    public string? OnDropTable { get; init; }

    [Option(18, "At a dropped column: drop it too, keep its values, or stop. This overrides --allow-drops "
        + "and --keep-dropped.", Choices = DropPolicies.Choices, Label = "At a dropped column",
        Example = "follow, keep or stop", SinkProperty = DropPolicies.ColumnProperty,
        Subject = OptionSubject.Migrations)]
    public string? OnDropColumn { get; init; }

    [Option(18, "At a dropped partition: delete its rows, keep them, or stop. This overrides --allow-drops "
        + "and --keep-dropped.", Choices = DropPolicies.Choices, Label = "At a dropped partition",
        Example = "follow, keep or stop", SinkProperty = DropPolicies.PartitionProperty,
        Subject = OptionSubject.Migrations)]
    public string? OnDropPartition { get; init; }

    [Option(19, "Let the source's functions run in the target, also as its superuser.",
        Label = "Let the source's functions run as the target's user", NeedsTarget = true,
        Subject = OptionSubject.Migrations)]
    public bool? AllowSourceCode { get; init; }

    [Option(9, "Create an event trigger in the source, so that its WAL has migrations within their transactions.",
        Label = "Mark migrations with a trigger in the source", InSql = true,
        CaptureProperty = MigrationProperties.EventTrigger, Subject = OptionSubject.Migrations)]
    public bool? EventTrigger { get; init; }

    [Option(16, "Accept tables that have rows in the target, and replace or delete the rows that differ.",
        Label = "Replace rows that the target has already", SinkProperty = PipelineSettings.AdoptProperty,
        Subject = OptionSubject.Target)]
    public bool? Adopt { get; init; }

    [Option(20, "Give tables, columns, keys and indexes lower-case names in another product.",
        Label = "Write identifiers in lower case", SinkProperty = TargetProperties.LowerCaseNames,
        Subject = OptionSubject.Target)]
    public bool? LowerCaseNames { get; init; }

    [Option(20, "Share the target's tables with other sources. Each row's key begins with this name, in the column "
        + "_source.", Value = "NAME", Kind = OptionKind.Text, HasDefault = false, Pattern = "[A-Za-z0-9_.-]{1,63}",
        Possible = "up to 63 letters, digits, _, . and -", Label = "Tenant in shared tables", Example = "none",
        SinkProperty = Tenancy.SourceProperty, Subject = OptionSubject.Target)]
    public string? SourceName { get; init; }

    [Option(20, "Begin the name of each table in the target with this text.", Value = "TEXT", Kind = OptionKind.Text,
        HasDefault = false, Pattern = NamePattern, Possible = PossibleName, Label = "Prefix in the copy",
        Example = "none", SinkProperty = Tenancy.PrefixProperty, Subject = OptionSubject.Target)]
    public string? TablePrefix { get; init; }

    [Option(20, "Put all tables in this schema of a relational target.", Value = "NAME", Kind = OptionKind.Text,
        HasDefault = false, Pattern = NamePattern, Possible = PossibleName, Label = "Schema in the copy",
        Example = "as in the source", SinkProperty = Tenancy.SchemaProperty, Subject = OptionSubject.Target)]
    public string? TargetSchema { get; init; }

    [Option(21, "Write no topics of change events for the tables, as is the default with compatibility 0.7.",
        Label = "Write no topics", InSql = true, NeedsTarget = true, Subject = OptionSubject.Topics)]
    public bool? NoTopics { get; init; }

    [Option(21, "Write a topic for each table in this format, which cannot change later. A stream has json by default: "
        + "Debezium's envelope with plain, exact values.", Choices = "json|debezium|avro|protobuf|cloudevents",
        HasDefault = false, Label = "Format of the events", Example = "json, debezium, avro, protobuf or cloudevents",
        InSql = true, CaptureProperty = TopicOptions.EventsProperty, Subject = OptionSubject.Usual)]
    public string? Events { get; init; }

    [Option(21, "The partitions of each table's topic, which cannot change later; 1 by default.", Value = "N",
        Label = "Partitions of each topic", Default = 1, Min = 1, Max = 1000, InSql = true,
        CaptureProperty = TopicOptions.PartitionsProperty, Subject = OptionSubject.Topics)]
    public int? Partitions { get; init; }

    [Option(10, "Give a REPLICA IDENTITY to the tables of the source that lack one, also to later tables.",
        Label = "Give the source's keyless tables a replica identity", InSql = true,
        CaptureProperty = SourceProperties.SetsIdentities, Subject = OptionSubject.Source)]
    public bool? SetReplicaIdentity { get; init; }

    [Option(13, "How many tables or ranges are copied at once; 4 by default.", Value = "N", Label = "Parallel copies",
        Default = PipelineSettings.DefaultJobs, Min = 1, Max = PipelineSettings.MaxJobs, InSql = true,
        SinkProperty = PipelineSettings.JobsProperty, Subject = OptionSubject.Speed)]
    public int? Jobs { get; init; }

    [Option(24, "How many sessions write a backlog at once, if the target can use several; 1 by default.",
        Value = "N", Label = "Sessions for a backlog",
        Default = 1, Min = 1, Max = PipelineSettings.MaxApplySessions,
        SinkProperty = PipelineSettings.ApplySessionsProperty, Subject = OptionSubject.Speed)]
    public int? ApplySessions { get; init; }

    /// <summary>At a lower rate a source would close the connections and cursors that wait.</summary>
    [Option(14, "How many rows a copy may read from the source each second; 0, the default, for no limit.",
        Value = "ROWS", Label = "Copied rows per second", Example = "no limit", InSql = true, Min = 100,
        Possible = "at least 100 rows per second, or 0 for no limit", CaptureProperty = "journal.copy.rows.per.second",
        Subject = OptionSubject.Source)]
    public long? MaxCopyRate { get; init; }

    [Option(28, "How many connections the source gets, apart from those for replication; 0, the default, for no limit.",
        Value = "N", Label = "Connections to the source", Example = "no limit",
        Min = JournalProperties.MinSourceConnections, Max = int.MaxValue, Possible = "at least 3, or 0 for no limit",
        CaptureProperty = "journal.source.connections.max", Subject = OptionSubject.Source)]
    public int? MaxSourceConnections { get; init; }

    [Option(29, "Let the other tables continue while a table is copied again. Readers then see parts of transactions.",
        Label = "Let other tables continue during a copy", SinkProperty = PipelineSettings.FlowProperty,
        Subject = OptionSubject.Speed)]
    public bool? FlowDuringCopy { get; init; }

    [Option(30, "At this age of its snapshot, a first copy continues in batches of tables; 0s for no limit.",
        Name = "--max-snapshot-age", Value = "DURATION", Kind = OptionKind.Duration, Label = "Hours for a snapshot",
        Example = "no limit", Max = 7 * TimeSpan.MillisecondsPerDay, Possible = "up to a week, or 0s for no limit",
        CaptureProperty = "journal.copy.snapshot.max.age.ms", Subject = OptionSubject.Source)]
    public long? MaxSnapshotAgeMs { get; init; }

    [Option(11, "When the source's log lacks changes: stop, which is the default, copy the tables again, or copy "
        + "them unless the source has restarted, and so may have been restored.",
        Choices = $"{Stop}|{Resync}|{SnapshotProperties.CautiousResync}",
        Label = "When the source has lost its log", Example = "stop or resync", InSql = true,
        CaptureProperty = "gap.policy", Subject = OptionSubject.Checks)]
    public string? OnGap { get; init; }

    [Option(12, "When the copy refuses a row: stop, which is the default, or continue without that table.",
        Choices = $"{Stop}|{SetAside}", Label = "Continue without a table that the target refuses", InSql = true,
        SinkProperty = PipelineSettings.OnErrorProperty, Subject = OptionSubject.Checks)]
    public string? OnError { get; init; }

    [Option(22, "For times with seven digits after the seconds: 6 cuts the last, and 7 keeps it.", Value = "N",
        Label = "Digits of a second", Example = "6 or 7", HasDefault = false, Default = 7, Min = 6, Max = 7,
        Possible = "6 or 7", Subject = OptionSubject.Target)]
    public int? TimeDigits { get; init; }

    [Option(7, "Give up the replication slot when it retains this much WAL; 0 for no limit.", Name = "--max-source-wal",
        Value = "SIZE", Kind = OptionKind.Size, Label = "WAL limit in MiB", Example = "no limit", InSql = true,
        Possible = "a size, or 0 for no limit", CaptureProperty = "journal.source.wal.max.bytes",
        Subject = OptionSubject.Source)]
    public long? MaxSourceWalBytes { get; init; }

    [Option(23, "Also compare the whole target with the source this often; 0s for never.", Name = "--verify-every",
        Value = "DURATION", Kind = OptionKind.Duration, Label = "Hours between comparisons", Example = "never",
        Max = 366 * TimeSpan.MillisecondsPerDay, Possible = "up to a year, or 0s for never",
        SinkProperty = PipelineSettings.VerifyEveryProperty, Subject = OptionSubject.Checks)]
    public long? VerifyEveryMs { get; init; }

    [Option(45, "While nothing changes, query the target only this often, so that it can sleep; 0s for all the time.",
        Name = "--idle-check", Value = "DURATION", Kind = OptionKind.Duration, Label = "Hours between idle checks",
        Example = "all the time", Max = TimeSpan.MillisecondsPerDay, Possible = "up to a day, or 0s for all the time",
        SinkProperty = PipelineSettings.IdleCheckProperty, Subject = OptionSubject.Speed)]
    public long? IdleCheckMs { get; init; }

    [Option(25, "The steady comparison of rows reports differences, also repairs them, or is off. It reports by "
        + "default, and is off for targets that charge for queries.", Choices = "report|repair|off",
        HasDefault = false, Label = "Steady comparison", Example = "report, repair or off",
        SinkProperty = PipelineSettings.CompareProperty, Subject = OptionSubject.Checks)]
    public string? Compare { get; init; }

    [Option(46, "The release whose defaults it keeps; by default the server's setting at its creation.",
        Choices = "0.3|0.5|0.6|0.7", HasDefault = false, Label = "Defaults of release", Example = "the server's",
        InSql = true)]
    public string? Compatibility { get; init; }

    internal EventChoice Choice =>
        new(FromNow == true, Operations is ["*"] ? [] : Operations, ChangedColumns is ["*"] ? [] : ChangedColumns);

    /// <summary>A record would print the passwords of a request.</summary>
    public sealed override string ToString() => GetType().Name;

    /// <exception cref="ConnectorException">A value is not possible, or a list is too long.</exception>
    public virtual void Check()
    {
        CheckList("tables", Tables);
        CheckList("excluded tables", Exclude);
        CheckList("masks", Mask);
        CheckList("excluded columns", ExcludeColumns);
        CheckList("changed columns", ChangedColumns);
        Choice.Check();
        if (ResendRows == true && Choice.IsPartial)
            throw new ConnectorException($"--resend-rows has no effect with {Choice}, which sends no row again",
                "remove --resend-rows");
        CheckList("cast rules", Cast);
        _ = new CastRules(Cast);
        PseudonymOptions.Check(this);
        CheckList("orders and partitions", [.. OrderBy, .. PartitionBy]);
        _ = StoreLayout.Merge(OrderBy, PartitionBy);
        CheckList("migrations to skip", SkipMigrations, "give only the id that the pipeline's status names");
        CheckList("accepted findings", Accept, "give a finding's code alone, which stands for all of its tables");
        foreach (var policy in PipelineOption.Policies)
            policy.Check(this);
        TenancyOptions.Check(this);
    }

    /// <summary>Warns of the lists' names that a repeated command does not have.</summary>
    internal IEnumerable<Finding> KeptBeside(PipelineOptions request)
    {
        return
        [
            .. Kept("--tables", Tables.Except(request.Tables), "--tables \"*\""),
            .. Kept("--exclude", Exclude.Except(request.Exclude), "--include"),
            .. Kept("--operations", request.Operations is [] ? Operations : [], "--operations \"*\""),
            .. Kept("--changed-columns", request.ChangedColumns is [] ? ChangedColumns : [], "--changed-columns \"*\""),
            .. Kept("--cast", Cast.Except(request.Cast), $"--cast {CastRules.None}"),
            .. Kept("--mask", Mask.Except(request.Mask), "--unmask"),
            .. Kept("--pseudonym", Pseudonym.Except(request.Pseudonym), "--remove-pseudonym"),
            .. Kept("--allow-columns", AllowColumns.Except(request.AllowColumns), "--disallow-columns"),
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
