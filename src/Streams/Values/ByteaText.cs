using System.Buffers;
using System.Text;

namespace Millrace.Streams.Values;

/// <summary>The text forms of bytes. The parsers return NULL for invalid text.</summary>
internal static class ByteaText
{
    /// <exception cref="SqlException">Hexadecimal digits are invalid, which has its own SQLSTATE.</exception>
    public static Datum Parse(ReadOnlySpan<byte> text)
    {
        if (!text.StartsWith(@"\x"u8))
            return text.Contains((byte)'\\') ? FromEscapes(text) : Datum.Of(text);
        return FromHex(text[2..]) is { IsNull: false } bytes ? bytes
            : throw new SqlException(SqlState.InvalidParameter, @"bytea needs pairs of hexadecimal digits after \x");
    }

    /// <summary>There can be spaces between the pairs of digits.</summary>
    public static Datum FromHex(ReadOnlySpan<byte> text)
    {
        var bytes = new byte[(text.Length + 1) / 2];
        var length = 0;
        foreach (var range in text.SplitAny(" \t\r\n"u8))
        {
            if (Convert.FromHexString(text[range], bytes.AsSpan(length), out _, out var count) != OperationStatus.Done)
                return default;
            length += count;
        }
        return Datum.Of(bytes.AsSpan(0, length));
    }

    public static Datum FromBase64(string text)
    {
        var bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text, bytes, out var length) ? Datum.Of(bytes.AsSpan(0, length)) : default;
    }

    /// <summary>A backslash precedes another one, or three octal digits.</summary>
    public static Datum FromEscapes(ReadOnlySpan<byte> text)
    {
        var bytes = new byte[text.Length];
        var length = 0;
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] != '\\' || text[at..].StartsWith(@"\\"u8))
            {
                bytes[length++] = text[at];
                at += text[at] == '\\' ? 1 : 0;
            }
            else if (text[(at + 1)..] is [>= (byte)'0' and <= (byte)'3', _, _, ..] digits
                && !digits[..3].ContainsAnyExceptInRange((byte)'0', (byte)'7'))
            {
                bytes[length++] = (byte)(((digits[0] - '0') << 6) | ((digits[1] - '0') << 3) | (digits[2] - '0'));
                at += 3;
            }
            else
            {
                return default;
            }
        }
        return Datum.Of(bytes.AsSpan(0, length));
    }

    public static string ToEscapes(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        foreach (var each in bytes)
        {
            if (each is 0 or > 127)
                text.Append('\\').Append(Convert.ToString(each, 8).PadLeft(3, '0'));
            else
                text.Append((char)each, each == '\\' ? 2 : 1);
        }
        return text.ToString();
    }
}
