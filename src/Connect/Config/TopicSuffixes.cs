using System.Security.Cryptography;
using System.Text;

namespace Millrace.Connect.Config;

/// <summary>
/// Keeps apart the topics of tables whose names differ only in what a topic's name loses. Such a topic ends with a
/// hash of its table's name. That depends on no other table, so it never changes. Immutable.
/// </summary>
/// <param name="setting">
/// Empty for no suffixes. Otherwise a name gets one if it has more than letters, digits, _ and - of ASCII, and the
/// opposite holds for the hashes that follow the first word.
/// </param>
internal sealed class TopicSuffixes(string setting)
{
    /// <summary>The setting under which only those of the present tables get a suffix that need one.</summary>
    public static string For(IEnumerable<(string Schema, string Name)> tables)
    {
        var exceptions =
            from same in tables.GroupBy(it => TopicCharacters.Sanitised($"{it.Schema}.{it.Name}").Replace('.', '_'))
            from table in same
            where IsLossy(table.Name) != (same.Count() > 1)
            select HashOf(table.Schema, table.Name);
        return string.Join(' ', exceptions.Prepend("lossy"));
    }

    public string Of(string schema, string table) => setting.Length > 0 && HashOf(schema, table) is var hash
        && IsLossy(table) != setting.Contains(hash, StringComparison.Ordinal) ? $"-{hash}" : "";

    private static bool IsLossy(string name) => !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-');

    private static string HashOf(string schema, string table) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{schema}.{table}")), 0, 4);
}
