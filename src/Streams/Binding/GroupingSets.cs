using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

/// <summary>Writes out ROLLUP, CUBE and GROUPING SETS.</summary>
internal static class GroupingSets
{
    private const int MaxSets = 4096;

    public static bool IsSpecial(Term key) =>
        key.Kind == TermKind.Call
        && key is { Text: "rollup" or "cube" or "grouping sets" } or { Text: "row", Args: [] };

    /// <summary>The keys of each set that a GROUP BY clause stands for.</summary>
    public static List<Term[]> Of(IEnumerable<Term> groupBy) => Product(groupBy.Select(SetsOf));

    private static List<Term[]> SetsOf(Term key) => key switch
    {
        { Kind: TermKind.Call, Text: "grouping sets" } => Limited(key.Args.SelectMany(SetsOf)),
        { Kind: TermKind.Call, Text: "cube" } =>
            Product(key.Args.Select(element => new List<Term[]> { KeysOf(element), Array.Empty<Term>() })),
        { Kind: TermKind.Call, Text: "rollup" } => Limited(Enumerable.Range(0, key.Args.Length + 1)
            .Select(dropped => key.Args[..^dropped].SelectMany(KeysOf).ToArray())),
        _ => [KeysOf(key)],
    };

    private static Term[] KeysOf(Term element) =>
        element is { Kind: TermKind.Call, Text: "row" } ? element.Args : [element];

    private static List<Term[]> Product(IEnumerable<List<Term[]>> factors)
    {
        List<Term[]> sets = [[]];
        foreach (var factor in factors)
            sets = Limited(sets.SelectMany(_ => factor, (first, second) => (Term[])[.. first, .. second]));
        return sets;
    }

    private static List<Term[]> Limited(IEnumerable<Term[]> sets)
    {
        var list = new List<Term[]>();
        var keys = 0;
        foreach (var set in sets)
        {
            list.Add(set);
            keys += set.Length;
            if (list.Count > MaxSets || keys > Limits.Terms)
                throw new SqlException(SqlState.TooComplex, $"too many grouping sets present (maximum {MaxSets})");
        }
        return list;
    }
}
