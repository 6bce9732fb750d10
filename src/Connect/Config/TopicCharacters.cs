using System.Globalization;
using System.Text;

namespace Millrace.Connect.Config;

/// <summary>How Debezium's naming strategies write the characters that Kafka forbids in a topic name.</summary>
internal static class TopicCharacters
{
    /// <summary>A table's topic, or its first parts, as a topic.naming.strategy writes it.</summary>
    public static string Adjusted(string strategy, string name) =>
        strategy.Contains("Unicode", StringComparison.Ordinal) ? Escaped(name) : Sanitised(name);

    /// <summary>Replaces each forbidden character with '_'.</summary>
    public static string Sanitised(string name) => string.Concat(name.Select(c => IsPlain(c) ? c : '_'));

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-';

    /// <summary>Replaces '_' and each forbidden character with its code.</summary>
    private static string Escaped(string name)
    {
        var escaped = new StringBuilder(name.Length);
        foreach (var c in name)
        {
            if (IsPlain(c))
                escaped.Append(c);
            else
                escaped.Append(CultureInfo.InvariantCulture, $"_u{(c < 0x100 ? "00" : "")}{(int)c:x}");
        }
        return escaped.ToString();
    }
}
