using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Core;

/// <summary>The values of --pseudonym and --allow-columns with which a target is written.</summary>
internal sealed record WrittenPseudonyms(IReadOnlyList<string> Rules, IReadOnlyList<string> Allowed)
{
    /// <summary>The finding about values from before a rule, which no copy removes.</summary>
    public const string EarlierValues = "values_in_target";

    /// <summary>The reference to the key; null if no rule needs one.</summary>
    public string? Key { get; init; }

    /// <summary>A keyed hash of a constant, which shows that the key has changed.</summary>
    public string? KeyCheck { get; init; }

    /// <summary>The columns that are not withheld, by their tables; null if new columns are published.</summary>
    public IReadOnlyDictionary<string, string[]>? Decided { get; init; }

    /// <summary>The names and ids of the tables with hidden columns, which show a rename even after a gap.</summary>
    public IReadOnlyList<TableDefinition>? Tables { get; init; }
}
