using System.Text;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>Translates the patterns of to_char and date_format for Flink's DATE_FORMAT.</summary>
internal static class DatePatterns
{
    /// <summary>A field comes before those that are a prefix of it. Java has no equal of those that are null.</summary>
    private static readonly (string Name, string? Java)[] Postgres =
    [
        ("YYYY", "yyyy"), ("YY", "yy"), ("Q", "Q"), ("MM", "MM"), ("DDD", "DDD"), ("DD", "dd"), ("HH24", "HH"),
        ("HH12", "hh"), ("HH", "hh"), ("MI", "mm"), ("SSSS", null), ("SS", "ss"), ("MS", "SSS"), ("US", "SSSSSS"),
    ];

    private static readonly (string Name, string? Java)[] Flink =
        [("MMM", null), .. "yyyy yy MM dd HH hh mm ss SSSSSS SSS".Split(' ').Select(name => (name, (string?)name))];

    public static string ToJava(string pattern, bool isPostgres)
    {
        var java = new StringBuilder();
        var literal = "";
        var isQuoted = false;
        for (var at = 0; at < pattern.Length; at++)
        {
            if (pattern[at] == (isPostgres ? '"' : '\''))
            {
                isQuoted = !isQuoted;
                continue;
            }
            if (isQuoted || !char.IsAsciiLetter(pattern[at]))
            {
                literal += pattern[at];
                continue;
            }
            var (name, field) = Array.Find(isPostgres ? Postgres : Flink, it => pattern.AsSpan(at)
                .StartsWith(it.Name, isPostgres ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal));
            java.Append(Escaped(literal));
            java.Append(field is not null && (java.Length == 0 || java[^1] != field[0]) ? field
                : throw Refused($"the date pattern \"{pattern}\"",
                    "Flink takes names and weeks from the JVM's locale. Use the padded numbers of the other fields."));
            literal = "";
            at += name.Length - 1;
        }
        return java.Append(Escaped(literal)).ToString();

        static string Escaped(string text) => text.All("-: ./'".Contains) ? text.Replace("'", "''")
            : $"'{text.Replace("'", "''")}'";
    }
}
