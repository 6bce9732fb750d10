using System.Text.Json.Nodes;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Targets;

namespace Millrace.Web.Manifests;

internal enum FieldType
{
    Text,
    Flag,
    Number,

    /// <summary>Texts, or a single one.</summary>
    List,

    /// <summary>Texts by name.</summary>
    Map,
}

internal sealed record Field(string Name, FieldType Type, string Description)
{
    public bool IsRequired { get; init; }

    /// <summary>What leaving out a text, flag or number means. Without a default, the server's value stays.</summary>
    public JsonNode? Default { get; init; }

    public IReadOnlyList<string>? Choices { get; init; }

    public (long Min, long Max) Range { get; init; } = (0, long.MaxValue);
}

/// <summary>A key at the top of the file, under which the objects of one kind are declared.</summary>
internal sealed record Section(string Kind, string Description, params IReadOnlyList<Field> Fields)
{
    public string Name => Kind + "s";

    public Field? Find(string field) => Fields.FirstOrDefault(it => it.Name == field);
}

/// <summary>The keys of the file. Its reader, JSON Schema, difference and export derive from these.</summary>
internal static class ManifestFormat
{
    /// <summary>Keys at the top with this prefix only hold anchors.</summary>
    public const string Extension = "x-";

    public static readonly Field Config = new("config", FieldType.Map, "Settings under their usual names.");
    public static readonly Field From = Required("from", "The stream, table or materialized view that it reads.");
    public static readonly Field Sql = Required("sql", "One statement.");
    public static readonly Field Source = Required("source", "The URL of the database to read.");
    public static readonly Field Target = Required("target", "The URL of the copy.");
    public static readonly Field SourcePassword = Password(Source);
    public static readonly Field TargetPassword = Password(Target);
    public static readonly Field Tables = List("tables", "Only these tables, as TABLE or SCHEMA.TABLE; * is any text.");
    public static readonly Field Exclude = List("exclude", "Tables to leave out.");
    public static readonly Field ExcludeColumns = List("exclude_columns", "Columns to leave out, as TABLE.COLUMN.");
    public static readonly Field Mask = List("mask", "Text columns to write as ***, as TABLE.COLUMN.");
    public static readonly Field Cast = List("cast", "Rules for types and values between two products.");
    public static readonly Field Where = new("where", FieldType.Map, "For each table, the condition for its rows.");
    public static readonly Field Rename = new("rename", FieldType.Map, "For each table, its name in the copy.");
    public static readonly Field Adopt = Flag("adopt", "Accept tables that have rows, and replace those that differ.");

    public static readonly Field Partitions =
        new("partitions", FieldType.Number, "It can only grow.") { Range = (1, int.MaxValue) };

    public static readonly Field ReplicationFactor =
        new("replication_factor", FieldType.Number, "The replicas of a new topic.") { Range = (1, short.MaxValue) };

    public static readonly Field MaxSourceWal = new("max_source_wal_bytes", FieldType.Number,
        "Give up PostgreSQL's slot when it retains this much WAL; 0 for no limit.")
    {
        Default = 0,
    };

    private static readonly Field[] OfCaptures =
    [
        Tables, Exclude, ExcludeColumns, Mask, Where, Rename, MaxSourceWal,
        Flag("ignore_cascades", "Accept MySQL's cascading foreign keys, although the copy cannot follow them."),
        Flag("event_trigger", "Create an event trigger in PostgreSQL, so that migrations arrive at once."),
        Flag("set_replica_identity", "Give a replica identity to PostgreSQL's tables that lack one."),
        Policy("on_gap", "What to do when the source's log lacks changes.", PipelineOptions.Resync),
        Policy("on_error", "What to do when the copy refuses a row.", PipelineOptions.SetAside),
        new("jobs", FieldType.Number, "How many tables or ranges are copied at once.")
        {
            Default = PipelineSettings.DefaultJobs,
            Range = (1, PipelineSettings.MaxJobs),
        },
        new("max_copy_rate", FieldType.Number, "The rows that a copy may read each second; 0 for no limit.")
        {
            Default = 0,
        },
    ];

    public static readonly Section Topics = new("topic", "Topics by name.", Partitions, ReplicationFactor, Config);

    public static readonly Section Pipelines = new("pipeline", "Copies of databases by name.",
    [
        Source, SourcePassword, Target, TargetPassword, .. OfCaptures, Cast, Adopt,
        Flag("allow_drops", "Let migrations drop tables, columns and partitions in the target."),
        Flag("keep_dropped", "Continue past drops, and keep their data in a target that is not relational."),
        Flag("allow_source_code", "Let the source's functions run in the target."),
        Flag("lower_case_names", "Give tables, columns, keys and indexes lower-case names in the target."),
        Flag("no_topics", "Write no topics of change events."),
        new("time_digits", FieldType.Number, "From SQL Server, the digits of a second to keep.") { Range = (6, 7) },
        new("verify_every_ms", FieldType.Number, "How often to compare the target; 0 for never.") { Default = 0 },
        new("apply_sessions", FieldType.Number, "How many sessions of the target write a backlog at once.")
        {
            Default = 1,
            Range = (1, PipelineSettings.MaxApplySessions),
        },
    ]);

    public static readonly Section Sources =
        new("source", "The databases whose tables views read, by name.", [Source, SourcePassword, .. OfCaptures]);

    public static readonly Section Connectors =
        new("connector", "Source and sink connectors by name.", Config with { IsRequired = true });

    /// <summary>Unlike the others, it is a list of scripts, whose statements have the names.</summary>
    public static readonly Section Views =
        new("view", "CREATE statements of views and of what they need, each after the objects that it uses.", Sql);

    public static readonly Section Sinks =
        new("sink", "The sink connectors of views by name.", From, Config with { IsRequired = true });

    /// <summary>In the order of creation.</summary>
    public static readonly IReadOnlyList<Section> Sections = [Topics, Pipelines, Sources, Connectors, Views, Sinks];

    private static Field Required(string name, string description) =>
        new(name, FieldType.Text, description) { IsRequired = true };

    private static Field Password(Field url) => new($"{url.Name}_password", FieldType.Text,
        "A reference that the server resolves, such as ${env:NAME} or ${file:PATH}.");

    private static Field List(string name, string description) => new(name, FieldType.List, description);

    private static Field Flag(string name, string description) =>
        new(name, FieldType.Flag, description) { Default = false };

    private static Field Policy(string name, string description, string other) => new(name, FieldType.Text, description)
    {
        Default = PipelineOptions.Stop,
        Choices = [PipelineOptions.Stop, other],
    };
}
