using System.Globalization;
using System.Text;

namespace Millrace.Base.Config;

/// <summary>
/// The reader of Java's .properties format: comments, three separators, three line ends, continued lines, escapes.
/// Values are trimmed, as Kafka trims them; an escaped space is kept.
/// </summary>
public static class JavaProperties
{
    private const string Blanks = " \t\f";

    /// <summary>The values by key; of equal keys the last counts. Errors are not reported.</summary>
    public static Dictionary<string, string> Parse(string text)
    {
        var properties = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var line in Read(text))
            properties[line.Key] = line.Value;
        return properties;
    }

    /// <summary>Every property, in the order of the text.</summary>
    public static List<PropertyLine> Read(string text)
    {
        var lines = Lines(text);
        var properties = new List<PropertyLine>();
        for (var at = 0; at < lines.Length; at++)
        {
            if (!IsBlankOrComment(lines[at]))
                properties.Add(ReadProperty(lines, ref at));
        }

        return properties;
    }

    public static string[] Lines(string text) => text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);

    private static PropertyLine ReadProperty(string[] lines, ref int at)
    {
        var first = at;
        var joined = new StringBuilder();
        (int? uncontinued, var isBroken) = (null, false);
        for (; at < lines.Length; at++)
        {
            var line = lines[at].AsSpan().TrimStart(Blanks);
            if (!IsContinued(line) && IsContinued(line.TrimEnd(Blanks)))
            {
                uncontinued ??= at + 1;
                // The rest is joined all the same, so that a part of the value is never reported as an unknown key.
                if (at + 1 < lines.Length && LooksLikeRest(lines[at + 1], lines[first]))
                {
                    isBroken = true;
                    line = line.TrimEnd(Blanks);
                }
            }

            joined.Append(IsContinued(line) ? line[..^1] : line);
            if (!IsContinued(line))
                break;
        }

        var property = Split(first + 1, joined.ToString()) with { UncontinuedLine = uncontinued };
        return !isBroken ? property : property with
        {
            Error = $"line {uncontinued} has white space after its backslash, so the next line does not continue "
                + "it; remove the white space",
        };
    }

    private static PropertyLine Split(int number, string line)
    {
        var end = 0;
        while (end < line.Length && line[end] is not ('=' or ':') && !Blanks.Contains(line[end]))
            end += line[end] == '\\' ? 2 : 1;
        end = Math.Min(end, line.Length);
        var rest = line.AsSpan(end).TrimStart(Blanks);
        var hasSeparator = rest is ['=' or ':', ..];
        if (hasSeparator)
            rest = rest[1..].TrimStart(Blanks);
        var length = rest.TrimEnd(Blanks).Length;
        if (length < rest.Length && IsContinued(rest[..length]))
            length++;

        var (key, value) = (Unescape(line.AsSpan(0, end)), Unescape(rest[..length]));
        return new PropertyLine(number, key.Text, value.Text)
        {
            Trimmed = rest[length..].ToString(),
            HasSeparator = hasSeparator,
            HasDroppedBackslash = value.HasDropped,
            Error = key.IsInvalid || value.IsInvalid
                ? @"\u must be followed by four hexadecimal digits; write \\ for a backslash"
                : null,
        };
    }

    private static (string Text, bool IsInvalid, bool HasDropped) Unescape(ReadOnlySpan<char> text)
    {
        var plain = new StringBuilder(text.Length);
        var (isInvalid, hasDropped) = (false, false);
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] != '\\' || at + 1 == text.Length)
            {
                plain.Append(text[at]);
            }
            else if (text[++at] == 'u' && at + 4 < text.Length && ushort.TryParse(
                text.Slice(at + 1, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit))
            {
                plain.Append((char)unit);
                at += 4;
            }
            else
            {
                isInvalid |= text[at] == 'u';
                // Java's own writer escapes most of these. A dot matches itself in a pattern without its backslash.
                hasDropped |= !"tnrfu\\=:#! \t\"'.".Contains(text[at]);
                plain.Append(text[at] switch { 't' => '\t', 'n' => '\n', 'r' => '\r', 'f' => '\f', var c => c });
            }
        }

        return (plain.ToString(), isInvalid, hasDropped);
    }

    private static bool IsBlankOrComment(string line) => line.AsSpan().TrimStart(Blanks) is [] or ['#' or '!', ..];

    private static bool IsContinued(ReadOnlySpan<char> line) => (line.Length - line.TrimEnd('\\').Length) % 2 == 1;

    private static bool LooksLikeRest(string next, string first) => !IsBlankOrComment(next)
        && (Indentation(next) > Indentation(first) || !next.AsSpan().Trim(Blanks).ContainsAny("=: \t"));

    private static int Indentation(string line) => line.Length - line.AsSpan().TrimStart(Blanks).Length;
}
