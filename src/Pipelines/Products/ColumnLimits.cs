namespace Millrace.Pipelines.Products;

/// <summary>What the columns of a target can be, for a source whose fields have neither fixed names nor types.
/// </summary>
internal sealed record ColumnLimits
{
    /// <summary>Whether a column can have a name.</summary>
    public Func<string, bool> TakesName { get; init; } = _ => true;

    /// <summary>Whether a column of doubles holds NaN and the infinities.</summary>
    public bool HoldsNaN { get; init; } = true;
}
