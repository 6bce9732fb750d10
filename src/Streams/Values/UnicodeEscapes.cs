using System.Globalization;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>The escapes of U&amp;'...' and unistr: \XXXX and \+XXXXXX, and in unistr also \uXXXX and \UXXXXXXXX.
/// </summary>
internal static class UnicodeEscapes
{
    /// <summary>Returns null if an escape is invalid.</summary>
    public static string? Decode(string text, char escape, bool hasLetters)
    {
        var result = new StringBuilder();
        for (var at = 0; at < text.Length;)
        {
            var next = text[at++];
            if (next != escape || (at < text.Length && text[at] == escape))
            {
                result.Append(next);
                at += next == escape ? 1 : 0;
                continue;
            }
            var (skipped, digits) = text.AsSpan(at) switch
            {
                ['+', ..] => (1, 6),
                ['u', ..] when hasLetters => (1, 4),
                ['U', ..] when hasLetters => (1, 8),
                _ => (0, 4),
            };
            if (Character(text.AsSpan(at + skipped), digits) is not { } character)
                return hasLetters && CodeOf(text.AsSpan(at + skipped), digits) is { } code
                    ? throw new SqlException(SqlState.InvalidParameter, $"invalid Unicode code point: {code:X4}")
                    : null;
            result.Append(character);
            at += skipped + digits;
        }
        return IsWellFormed(result.ToString()) ? result.ToString() : null;
    }

    /// <summary>The character, or the half of a surrogate pair, that the first digits name; null if there is none.
    /// </summary>
    public static string? Character(ReadOnlySpan<char> text, int digits) => CodeOf(text, digits) switch
    {
        null or <= 0 or > 0x10FFFF => null,
        int code => code <= char.MaxValue ? $"{(char)code}" : char.ConvertFromUtf32(code),
    };

    /// <summary>Returns null if the text begins with fewer hexadecimal digits.</summary>
    public static int? CodeOf(ReadOnlySpan<char> text, int digits) => text.Length >= digits
        && int.TryParse(text[..digits], NumberStyles.AllowHexSpecifier, null, out var code) ? code : null;

    /// <summary>Whether each half of a surrogate pair has its other.</summary>
    public static bool IsWellFormed(string text) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;
}
