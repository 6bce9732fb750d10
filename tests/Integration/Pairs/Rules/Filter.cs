using Millrace.Integration.Pairs.Shop;

namespace Millrace.Integration.Pairs.Rules;

/// <summary>A condition of <c>--where</c>, and the same in C#, where a comparison with null is false too.</summary>
/// <param name="Holds">Takes a function that returns a column's canonical text.</param>
internal sealed record Filter(string Condition, Func<Func<string, string?>, bool> Holds)
{
    /// <summary>Each reads qty, which every update changes. The last reads a column that may have a cast.</summary>
    public static IReadOnlyList<Filter> All { get; } =
    [
        new("qty >= 40", row => Number(row("qty")) >= 40),
        new("qty IS NULL OR (qty < 70 AND state IN ('new', 'paid'))",
            row => row("qty") is null || (Number(row("qty")) < 70 && row("state") is "new" or "paid")),
        new("NOT (qty < 30 OR price > 80.5)", row => Number(row("qty")) >= 30 && Number(row("price")) <= 80.5m),
    ];

    private static decimal? Number(string? text) => text is null ? null : Values.NumberOf(text);
}
