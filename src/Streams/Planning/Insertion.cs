using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>A planned INSERT.</summary>
/// <param name="Columns">The target's column for each column of the plan.</param>
internal sealed record Insertion(Relation Target, IReadOnlyList<int> Columns, QueryPlan Plan)
{
    /// <summary>Returns a row of the target with the values of a row of the plan.</summary>
    /// <param name="row">Receives the values. Its other columns stay NULL, so it can be used again.</param>
    public Datum[] Place(Datum[] values, Datum[] row)
    {
        for (var i = 0; i < Columns.Count; i++)
            row[Columns[i]] = values[i];
        return row;
    }
}
