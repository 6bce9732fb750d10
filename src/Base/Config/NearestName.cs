namespace Millrace.Base.Config;

/// <summary>Suggests the intended name for a misspelt one.</summary>
public static class NearestName
{
    /// <summary>Bounds the quadratic cost for a name that a client sends.</summary>
    private const int MaxLength = 200;

    private const int ShortLength = 4, MaxSuggestions = 3;

    /// <summary>
    /// The first known name with the smallest edit distance, ignoring case; null if that distance exceeds
    /// <paramref name="changes"/>.
    /// </summary>
    public static string? Of(string name, IEnumerable<string> known, int changes)
    {
        if (name.Length > MaxLength)
            return null;
        var lower = name.ToLowerInvariant();
        return known.Where(each => Math.Abs(each.Length - name.Length) <= changes)
            .Select(each => (Name: each, Distance: Distance(each.ToLowerInvariant(), lower)))
            .Where(each => each.Distance <= changes).OrderBy(each => each.Distance).FirstOrDefault().Name;
    }

    /// <summary>
    /// The sentence " Did you mean ...?" for the name of an object that does not exist; empty if no known name is
    /// similar. A name also stands for those that end with it after a dot, as a table's does for its topic.
    /// </summary>
    public static string Hint(string name, IEnumerable<string> known)
    {
        var names = known.Distinct().Order(StringComparer.Ordinal).ToList();
        if (names.Contains(name))
            return "";
        var changes = name.Length < ShortLength ? 1 : Math.Max(2, name.Length / 8);
        var similar = Ending(name);
        if (similar.Count == 0 && Of(name, names, changes) is { } nearest)
            similar = [nearest];
        if (similar.Count == 0 && Of(name, names.Select(it => it.Split('.')[^1]), changes) is { } last)
            similar = Ending(last);
        return similar.Count == 0 ? "" : $" Did you mean {string.Join(" or ", similar.Take(MaxSuggestions))}?";

        List<string> Ending(string end) =>
            names.FindAll(it => it.EndsWith($".{end}", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Levenshtein's distance.</summary>
    private static int Distance(string left, string right)
    {
        var row = Enumerable.Range(0, right.Length + 1).ToArray();
        for (var i = 1; i <= left.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= right.Length; j++)
            {
                var cost = Math.Min(Math.Min(row[j], row[j - 1]) + 1, diagonal + (left[i - 1] == right[j - 1] ? 0 : 1));
                diagonal = row[j];
                row[j] = cost;
            }
        }

        return row[right.Length];
    }
}
