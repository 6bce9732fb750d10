namespace Millrace.Core.Configs;

/// <summary>Suggests the intended name for a misspelt one.</summary>
internal static class NearestName
{
    /// <summary>
    /// The known name with the smallest edit distance; null if that exceeds <paramref name="changes"/>.
    /// </summary>
    public static string? Of(string name, IEnumerable<string> known, int changes)
    {
        var nearest = known.Select(each => (Name: each, Distance: Distance(each, name))).MinBy(each => each.Distance);
        return nearest.Distance <= changes ? nearest.Name : null;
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
