namespace Millrace.Connect.Config;

/// <summary>Finds the name that a user probably meant.</summary>
internal static class Spelling
{
    private const int MaxTypos = 2;
    private const int MaxLength = 200;

    /// <summary>The remedy for an unknown property, with a suggestion if a known name is similar.</summary>
    public static string Unknown(string key, IEnumerable<string> known) => "is not a known property."
        + (Nearest(key, known, Math.Max(MaxTypos, key.Length * 2 / 3)) is { } name ? $" Did you mean {name}?" : "");

    /// <summary>Whether a known name differs from the key by no more than a typing error.</summary>
    public static bool IsTypo(string key, IEnumerable<string> known) => Nearest(key, known, MaxTypos) is not null;

    private static string? Nearest(string key, IEnumerable<string> known, int maxEdits) => key.Length > MaxLength ? null
        : known.Where(name => Math.Abs(name.Length - key.Length) <= maxEdits)
            .Select(name => (Name: name, Edits: Distance(key, name))).Where(near => near.Edits <= maxEdits)
            .OrderBy(near => near.Edits).FirstOrDefault().Name;

    private static int Distance(string a, string b)
    {
        var row = Enumerable.Range(0, b.Length + 1).ToArray();
        for (var i = 1; i <= a.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                var above = row[j];
                var edit = char.ToLowerInvariant(a[i - 1]) == char.ToLowerInvariant(b[j - 1]) ? 0 : 1;
                row[j] = Math.Min(Math.Min(row[j], row[j - 1]) + 1, diagonal + edit);
                diagonal = above;
            }
        }
        return row[^1];
    }
}
