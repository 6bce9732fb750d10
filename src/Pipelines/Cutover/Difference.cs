using System.Text.Json;
using System.Text.Json.Serialization;

namespace Millrace.Pipelines.Cutover;

/// <summary>One object that is not in a target as it is in the source.</summary>
/// <param name="Kind">In lower case, such as "index" or "materialized view".</param>
/// <param name="Name">The name by which the user accepts it, such as public.orders.orders_total_check.</param>
/// <param name="Detail">How it differs, as a clause such as <see cref="Missing"/>.</param>
public sealed record Difference(string Kind, string Name, string Detail)
{
    internal const string Missing = "the target lacks it";

    /// <summary>False if an application gets the same results, as with a comment.</summary>
    public bool ChangesBehavior { get; init; } = true;

    public CutoverRepair Repair { get; init; }

    /// <summary>What would remove the difference in the target; null if no statement is known.</summary>
    public string? Statement { get; init; }

    /// <summary>Whether the setting compatibility makes it a warning.</summary>
    internal bool IsTolerated { get; init; }

    internal bool IsOfFullTextIndex { get; init; }

    public override string ToString() => $"{Kind} {Name}: {Detail.ReplaceLineEndings(" ")}";
}

/// <summary>Which phase of a cutover removes a difference. One that outlasts its phase is left to the user.</summary>
[JsonConverter(typeof(CutoverRepairJson))]
public enum CutoverRepair
{
    /// <summary>None: the user removes or accepts it.</summary>
    None,

    Prepare,

    Complete,

    Activate,

    /// <summary>Each completion copies it without comparing it. So it is always listed, and never an obstacle.
    /// </summary>
    Always,
}

internal sealed class CutoverRepairJson() : JsonStringEnumConverter<CutoverRepair>(JsonNamingPolicy.SnakeCaseLower);
