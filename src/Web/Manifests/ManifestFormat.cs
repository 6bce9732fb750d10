using System.Text.Json.Nodes;
using Millrace.Pipelines.Definitions;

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
    public static readonly Field Target = Required("target", "The URL of the copy, or topics for a stream.");
    public static readonly Field SourcePassword = Password(Source);
    public static readonly Field TargetPassword = Password(Target);
    public static readonly Field Where = new("where", FieldType.Map, "For each table, the condition for its rows.");
    public static readonly Field Rename = new("rename", FieldType.Map, "For each table, its name in the copy.");
    public static readonly Field TableMode = new("mode", FieldType.Map, "For each table, soft-delete or history.");

    private static readonly OrderedDictionary<PipelineOption, Field> Options =
        new(PipelineOption.All.Where(it => it.IsInFile).Select(it => KeyValuePair.Create(it, FieldOf(it))));

    public static readonly Field Tables = Of(nameof(PipelineOptions.Tables));
    public static readonly Field Cast = Of(nameof(PipelineOptions.Cast));
    public static readonly Field OrderBy = Of(nameof(PipelineOptions.OrderBy));
    public static readonly Field PartitionBy = Of(nameof(PipelineOptions.PartitionBy));
    public static readonly Field Defaults = Of(nameof(PipelineOptions.Compatibility));
    public static readonly Field Adopt = Of(nameof(PipelineOptions.Adopt));

    /// <summary>The one key of the file that is no section.</summary>
    public static readonly Field FileDefaults = Defaults with
    {
        Description = "The release whose defaults the file's new pipelines, sources and views get, unless they name "
            + "their own. Without it they get the server's.",
    };

    public static readonly Field Partitions =
        new("partitions", FieldType.Number, "It can only grow.") { Range = (1, int.MaxValue) };

    public static readonly Field ReplicationFactor =
        new("replication_factor", FieldType.Number, "The replicas of a new topic.") { Range = (1, short.MaxValue) };

    public static readonly Field NativeSemantics = new("native_semantics", FieldType.Flag,
        "Give the tables their database's meaning in every view; on by default with compatibility 0.7. It cannot "
        + "change.");

    public static readonly Section Topics = new("topic", "Topics by name.", Partitions, ReplicationFactor, Config);

    public static readonly Section Pipelines = new("pipeline", "Copies of databases by name.",
        [Source, SourcePassword, Target, TargetPassword, .. Options.Values]);

    public static readonly Section Sources = new("source", "The databases whose tables views read, by name.",
    [
        Source, SourcePassword, NativeSemantics,
        .. Options.Where(it => it.Key.SqlName is not null).Select(it => it.Value),
    ]);

    public static readonly Section Connectors =
        new("connector", "Source and sink connectors by name.", Config with { IsRequired = true });

    /// <summary>Unlike the others, it is a list of scripts, whose statements have the names.</summary>
    public static readonly Section Views =
        new("view", "CREATE statements of views and of what they need, each after the objects that it uses.", Sql);

    public static readonly Section Sinks =
        new("sink", "The sink connectors of views by name.", From, Config with { IsRequired = true });

    /// <summary>In the order of creation.</summary>
    public static readonly IReadOnlyList<Section> Sections = [Topics, Pipelines, Sources, Connectors, Views, Sinks];

    /// <param name="member">The option's name in <see cref="PipelineRequest"/>.</param>
    public static Field Of(string member) => Options[PipelineOption.Of(member)];

    private static Field Required(string name, string description) =>
        new(name, FieldType.Text, description) { IsRequired = true };

    private static Field Password(Field url) => new($"{url.Name}_password", FieldType.Text,
        "A reference that the server resolves, such as ${env:NAME} or ${file:PATH}.");

    private static Field FieldOf(PipelineOption option)
    {
        var field = new Field(option.Key, FieldType.Number, option.Description);
        var (min, max) = (option.Declared.Min, option.Declared.Max);
        return option.Kind switch
        {
            _ when option.Key == Where.Name => Where,
            _ when option.Key == Rename.Name => Rename,
            _ when option.Key == TableMode.Name => TableMode,
            _ when option.IsList => field with { Type = FieldType.List },
            OptionKind.Text => field with { Type = FieldType.Text },
            OptionKind.Flag => field with { Type = FieldType.Flag, Default = false },
            OptionKind.Choice =>
                field with { Type = FieldType.Text, Default = (string?)option.Default, Choices = option.Choices },
            _ when option.Default is long usual => field with { Default = usual, Range = (Math.Min(min, usual), max) },
            _ => field with { Range = (min, max) },
        };
    }
}
