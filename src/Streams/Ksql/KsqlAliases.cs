using System.Text.RegularExpressions;

namespace Millrace.Streams.Ksql;

/// <summary>Names the items of a select list that have no alias, with the first number that no column has.</summary>
internal sealed partial class KsqlAliases(IEnumerable<string> columns)
{
    private const string Unnamed = "ksql_col";

    private readonly HashSet<string> _taken = [.. columns];

    /// <param name="name">The name that the item would have, such as a struct's field.</param>
    public string Next(string name = Unnamed)
    {
        var stem = Number().Replace(name, "");
        return Enumerable.Range(0, int.MaxValue)
            .Select(number => number == 0 && stem != Unnamed ? stem : $"{stem}_{number}").First(_taken.Add);
    }

    [GeneratedRegex("_[0-9]+$")]
    private static partial Regex Number();
}
