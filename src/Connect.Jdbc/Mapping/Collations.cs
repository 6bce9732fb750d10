using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>The collations of a target in MySQL or MariaDB. Immutable.</summary>
internal sealed partial class Collations(HashSet<string> known)
{
    /// <summary>MariaDB lists its uca1400 collations without their character sets.</summary>
    public static async Task<Collations> ReadAsync(Database database, CancellationToken cancellation)
    {
        var rows = await database.QueryAsync("SELECT IF(collation_name LIKE 'uca%', CONCAT(character_set_name, '_', "
            + "collation_name), collation_name) FROM information_schema.collation_character_set_applicability",
            cancellation);
        return new([.. rows.Select(row => $"{row[0]}")]);
    }

    public static bool IgnoresCase(string? collation) => collation?.EndsWith("_ci", StringComparison.Ordinal) == true;

    /// <summary>A name without _ai or _as treats accents as it treats case.</summary>
    public static bool IgnoresAccents(string? collation) => collation is not null
        && (collation.Contains("_ai_", StringComparison.Ordinal)
            || (IgnoresCase(collation) && !collation.Contains("_as_", StringComparison.Ordinal)));

    /// <summary>Returns the collation itself, or else the nearest that treats the case of letters alike.</summary>
    public string Nearest(string collation)
    {
        var name = OldUtf8().Replace(collation, known.Contains("utf8_bin") ? "utf8_" : "utf8mb3_");
        var (charset, strength) = (name.Split('_')[0], Strength().Match(name).Value);
        string[] counterparts = name.EndsWith("_bin", StringComparison.Ordinal) ? ["0900_bin", "nopad_bin"]
            : [$"0900{strength}", $"uca1400_nopad{strength}"];
        string[] others = IgnoresCase(name) ? ["unicode_520_ci", "general_ci"] : ["bin"];
        return counterparts.Concat(others).Select(rest => $"{charset}_{rest}").Prepend(name)
            .FirstOrDefault(known.Contains, $"utf8mb4_{others[0]}");
    }

    [GeneratedRegex(@"\Autf8(mb3)?_")]
    private static partial Regex OldUtf8();

    [GeneratedRegex("_a[is]_c[is]")]
    private static partial Regex Strength();
}
