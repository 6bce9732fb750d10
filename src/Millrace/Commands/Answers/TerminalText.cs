using System.Buffers;
using System.Globalization;
using System.Text;

namespace Millrace.Commands.Answers;

/// <summary>
/// Escapes the characters that control a terminal, break a line or reorder text: C0, DEL, C1, U+2028, U+2029 and the
/// bidirectional controls. The escapes are JSON's, so a JSON or double-quoted YAML string keeps its value.
/// </summary>
internal static class TerminalText
{
    public static bool IsSafe(ReadOnlySpan<char> text) => IndexOfControl(text, keepsLineFeeds: false) < 0;

    /// <summary>The text as one line.</summary>
    public static string Line(string text) => Escape(text, keepsLineFeeds: false);

    /// <summary>The text with its line feeds, for a document whose values are quoted already.</summary>
    public static string Lines(string text) => Escape(text, keepsLineFeeds: true);

    /// <summary>Bytes as one line: UTF-8 as text, and any other byte as <c>\xNN</c>.</summary>
    public static string Line(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        Span<char> units = stackalloc char[2];
        while (!bytes.IsEmpty)
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done)
                text.Append(units[..rune.EncodeToUtf16(units)]);
            else
                foreach (var invalid in bytes[..length])
                    text.Append(CultureInfo.InvariantCulture, $@"\x{invalid:x2}");
            bytes = bytes[length..];
        }

        return Line(text.ToString());
    }

    private static string Escape(string text, bool keepsLineFeeds)
    {
        StringBuilder? escaped = null;
        var rest = text.AsSpan();
        while (IndexOfControl(rest, keepsLineFeeds) is var at and >= 0)
        {
            (escaped ??= new()).Append(rest[..at]).Append(rest[at] switch
            {
                '\n' => @"\n",
                '\r' => @"\r",
                '\t' => @"\t",
                var other => $@"\u{(int)other:x4}",
            });
            rest = rest[(at + 1)..];
        }

        return escaped?.Append(rest).ToString() ?? text;
    }

    private static int IndexOfControl(ReadOnlySpan<char> text, bool keepsLineFeeds)
    {
        for (var i = 0; i < text.Length; i++)
        {
            if (IsControl(text[i]) && !(keepsLineFeeds && text[i] == '\n'))
                return i;
        }

        return -1;
    }

    private static bool IsControl(char unit) => unit is < ' ' or (>= '\u007f' and <= '\u009f') or '\u061c' or '\u200e'
        or '\u200f' or (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');
}
