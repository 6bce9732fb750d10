using System.Text.Json.Serialization;

namespace Millrace.Connect;

/// <summary>
/// A past event that has left the topics of some tables wrong. No check finds it again, so a plain source stores it
/// with its position until it is repaired. Immutable.
/// </summary>
/// <param name="Code">The name of its findings.</param>
/// <param name="Tables">The full names of the tables that are not repaired yet.</param>
internal sealed record TopicFault(string Code, string Problem, IReadOnlyList<string> Tables)
{
    /// <summary>A table's topic has the keys of rows that left the table without events.</summary>
    public const string RowsLeftBehind = "rows_left_behind";

    public FaultRepair Repair { get; init; }

    /// <summary>What the user does first.</summary>
    public string? Advice { get; init; }

    /// <summary>The advice, followed by the step that ends the fault.</summary>
    public string RemedyWith(string step) => Advice is null ? step : $"{Advice}; then {step}";
}

/// <summary>What ends a <see cref="TopicFault"/>. The names are stored.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<FaultRepair>))]
internal enum FaultRepair
{
    /// <summary>A read of the whole table.</summary>
    Read,

    /// <summary>A read of the whole table, and tombstones for the keys that it lacks.</summary>
    Sweep,

    /// <summary>
    /// A read of the whole table, after which the topic has no other keys. These have an earlier form, so their
    /// tombstones could delete rows that a sink's target must keep.
    /// </summary>
    Emptying,

    /// <summary>Nothing can show a repair, so the user accepts the finding.</summary>
    Acceptance,

    /// <summary>Nothing is wrong yet. The fault is a hint, which a later event may replace.</summary>
    NotNeeded,
}
