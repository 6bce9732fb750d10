using Millrace.Pipelines.Control;
using Millrace.Pipelines.Core;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Explaining;

/// <summary>What one statement of a script would do to one table. Immutable.</summary>
/// <param name="Table">Its full name before the statement; null if there is none, or it is not known.</param>
internal sealed record PlannedChange(int Line, string? Table)
{
    /// <summary>As the reader would get it; null if the statement has the <see cref="FixedCost"/>.</summary>
    public Migration? Migration { get; init; }

    public Cost FixedCost { get; init; } = Cost.Nothing;

    /// <summary>Why the statement may cost more than its migration shows; null if it cannot.</summary>
    public string? Doubt { get; init; }

    /// <summary>Whether the script has created the table.</summary>
    public bool IsOfNewTable { get; init; }

    /// <summary>Whether the capture orders a copy for all of its readers.</summary>
    public bool OrdersCopy { get; init; }

    /// <summary>Whether the statement may also drop constraints of other tables.</summary>
    public bool Cascades { get; init; }

    /// <summary>Whether a table or column gets a name that the script has taken from another.</summary>
    public bool ReusesName { get; init; }

    public Cost CostIn(Forecast forecast)
    {
        var cost = Migration is null ? FixedCost : forecast(this, Migration);
        if (OrdersCopy && (cost.IsCheap || cost.IsCopy))
            cost = Cost.Copy(CopyReasons.UnloggedRows); // The capture's order precedes the migration in the journal.
        if (IsOfNewTable && cost.IsCopy && SchemaPlan.HasCascade(Migration?.Statement ?? ""))
            return Cost.Unknown("the new table's copy may include the tables that a cascade links to it");
        if (IsOfNewTable && (cost.IsCheap || cost.IsCopy))
            cost = Cost.Create;
        return cost.IsCheap && Doubt is not null ? Cost.Unknown(Doubt) : cost;
    }
}
