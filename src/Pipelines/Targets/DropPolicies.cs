using Millrace.Connect;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Targets;

/// <summary>The user's choice for each kind of drop. Null leaves it to --allow-drops and --keep-dropped.</summary>
internal sealed record DropPolicies(Verdict? Table = null, Verdict? Column = null, Verdict? Partition = null)
{
    public const string TableProperty = "pipeline.on.drop.table";
    public const string ColumnProperty = "pipeline.on.drop.column";
    public const string PartitionProperty = "pipeline.on.drop.partition";
    public const string Default = "default", Follow = "follow", Keep = "keep", Stop = "stop";
    public const string Choices = $"{Default}|{Follow}|{Keep}|{Stop}";

    private static readonly Dictionary<Removal, string> Options = new()
    {
        [Removal.DroppedTable] = "--on-drop-table",
        [Removal.DroppedColumn] = "--on-drop-column",
        [Removal.DroppedPartition] = "--on-drop-partition",
    };

    /// <summary>The options that forbid a deletion which --allow-drops would permit.</summary>
    public IEnumerable<string> Protective =>
        Options.Where(it => For(it.Key) is Verdict.Keep or Verdict.Ask).Select(it => it.Value);

    public static DropPolicies Of(IReadOnlyDictionary<string, string> sink)
    {
        return new(Read(TableProperty), Read(ColumnProperty), Read(PartitionProperty));

        Verdict? Read(string property) => sink.GetValueOrDefault(property, Default) switch
        {
            Default => null,
            Follow => Verdict.Delete,
            Keep => Verdict.Keep,
            Stop => Verdict.Ask,
            var text => throw new ConfigException(property, text, "must be default, follow, keep or stop"),
        };
    }

    public Verdict? For(Removal removal) => removal switch
    {
        Removal.DroppedTable => Table,
        Removal.DroppedColumn => Column,
        Removal.DroppedPartition => Partition,
        _ => null,
    };

    /// <summary>The command that sets one kind's policy; null unless the user has chosen any policy by kind.</summary>
    public Remedy? Command(string pipeline, Removal removal, string choice) =>
        (Table ?? Column ?? Partition) is not null && Options.TryGetValue(removal, out var option)
            ? Remedy.Alter(pipeline, option, choice)
            : null;
}
