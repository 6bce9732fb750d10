using System.Text;
using System.Text.Unicode;

namespace Millrace.Base.Config;

/// <summary>Decodes a file of settings, whichever editor saved it.</summary>
public static class SettingsText
{
    /// <summary>
    /// UTF-16 and UTF-32 are recognised. Otherwise a line is UTF-8 if it is valid UTF-8, and else ISO-8859-1, the
    /// encoding of Java's .properties files. Lines are judged singly, because a file may have had several editors.
    /// </summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        var rest = ToUtf8(bytes);
        if (Utf8.IsValid(rest))
            return Encoding.UTF8.GetString(rest);

        // Windows-1252 equals ISO-8859-1 except that it has printable characters in place of the C1 controls.
        var legacy = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;
        var text = new StringBuilder();
        while (!rest.IsEmpty)
        {
            var end = rest.IndexOfAny("\r\n"u8);
            var line = end < 0 ? rest : rest[..(end + 1)];
            text.Append((Utf8.IsValid(line) ? Encoding.UTF8 : legacy).GetString(line));
            rest = rest[line.Length..];
        }

        return text.ToString();
    }

    /// <summary>Removes a byte order mark and converts UTF-16 and UTF-32. Other bytes are returned unchecked.</summary>
    public static ReadOnlySpan<byte> ToUtf8(ReadOnlySpan<byte> bytes)
    {
        // Without a byte order mark, the zero byte of the first character, which is ASCII, gives the encoding away.
        var wide = bytes switch
        {
            [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, ..] => Encoding.UTF32,
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, ..] => new UTF32Encoding(bigEndian: true, byteOrderMark: false),
            [0xFF, 0xFE, ..] or [not 0, 0, ..] => Encoding.Unicode,
            [0xFE, 0xFF, ..] or [0, not 0, ..] => Encoding.BigEndianUnicode,
            _ => null,
        };
        if (wide is not null)
            bytes = Encoding.UTF8.GetBytes(wide.GetString(bytes));
        while (bytes.StartsWith(Encoding.UTF8.Preamble))
            bytes = bytes[Encoding.UTF8.Preamble.Length..];
        return bytes;
    }
}
