using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>
/// Converts text of one character set to UTF-8. A byte without a Unicode character is kept in the form of
/// <see cref="UnmappedBytes"/>. Immutable.
/// </summary>
internal sealed class TextDecoder
{
    private readonly Step? _step;
    private readonly bool _keepsAscii;

    private TextDecoder(Step? step, bool keepsAscii = false) => (_step, _keepsAscii) = (step, keepsAscii);

    /// <summary>Returns the first character's length in bytes and its code point; a length of 0 if it has none.
    /// </summary>
    private delegate (int Length, int Code) Step(ReadOnlySpan<byte> text);

    public static TextDecoder Utf8 { get; } = new(null);

    /// <summary>The code points of a character set that is no form of Unicode; otherwise null.</summary>
    public IReadOnlySet<int>? Repertoire { get; private init; }

    /// <summary>The decoder of a Unicode character set; null for the others.</summary>
    public static TextDecoder? OfUnicode(string charset) => charset switch
    {
        "utf8mb4" or "utf8mb3" or "utf8" or "ascii" or "binary" => Utf8,
        "ucs2" or "utf16" => new TextDecoder(text => Utf16(text, 0)),
        "utf16le" => new TextDecoder(text => Utf16(text, 1)),
        "utf32" => new TextDecoder(
            text => BinaryPrimitives.TryReadInt32BigEndian(text, out var code) ? (4, code) : default),
        _ => null,
    };

    /// <param name="characters">Code points by their sequences of one to three bytes, as big-endian numbers.</param>
    /// <param name="isGb18030">Whether there are also GB18030's sequences of four bytes.</param>
    public static TextDecoder OfTable(IReadOnlyDictionary<int, int> characters, bool isGb18030)
    {
        var longest = isGb18030 ? CodePagesEncodingProvider.Instance.GetEncoding("GB18030") : null;
        return new TextDecoder(Lookup, Enumerable.Range(0, 128).All(b => characters.GetValueOrDefault(b, -1) == b))
        {
            Repertoire = isGb18030 ? null : characters.Values.ToHashSet(),
        };

        (int, int) Lookup(ReadOnlySpan<byte> text)
        {
            for (int length = 1, sequence = 0; length <= Math.Min(3, text.Length); length++)
            {
                sequence = (sequence << 8) | text[length - 1];
                if (characters.TryGetValue(sequence, out var code))
                    return (length, code);
            }
            if (longest is null || text is not [> 0x80, >= (byte)'0' and <= (byte)'9', > 0x80, _, ..])
                return default;
            if (text is [0x81, 0x35, 0xF4, 0x37, ..]) // the one such sequence that the edition of 2005 changed
                return (4, 0xE7C7);
            Span<char> pair = stackalloc char[4];
            var count = longest.GetChars(text[..4], pair);
            return Rune.DecodeFromUtf16(pair[..count], out var rune, out var used) == OperationStatus.Done
                && used == count && rune.Value != '?' ? (4, rune.Value) : default;
        }
    }

    public void Write(ReadOnlySpan<byte> text, JsonOutput output)
    {
        if (_step is null)
            output.Raw(text);
        else
            Convert(text, _step, output);
    }

    public string Decode(ReadOnlySpan<byte> text)
    {
        if (_step is null)
            return Encoding.UTF8.GetString(text);
        var output = new JsonOutput();
        Write(text, output);
        return Encoding.UTF8.GetString(output.Written);
    }

    /// <param name="text">The text.</param>
    /// <param name="high">The index of a unit's upper byte.</param>
    private static (int, int) Utf16(ReadOnlySpan<byte> text, int high)
    {
        var first = text.Length < 2 ? '\uDC00' : (char)((text[high] << 8) | text[1 - high]);
        var second = text.Length < 4 ? '\0' : (char)((text[2 + high] << 8) | text[3 - high]);
        return char.IsSurrogatePair(first, second) ? (4, char.ConvertToUtf32(first, second))
            : (Math.Min(2, text.Length), first);
    }

    private void Convert(ReadOnlySpan<byte> text, Step step, JsonOutput output)
    {
        Span<byte> utf8 = stackalloc byte[4];
        while (!text.IsEmpty)
        {
            if (_keepsAscii && text[0] < 0x80)
            {
                var plain = text.IndexOfAnyExceptInRange((byte)0, (byte)0x7F) is >= 0 and var at ? at : text.Length;
                output.Raw(text[..plain]);
                text = text[plain..];
                continue;
            }
            var (length, code) = step(text);
            if (length > 0 && Rune.TryCreate(code, out var rune))
            {
                output.Raw(utf8[..rune.EncodeToUtf8(utf8)]);
            }
            else
            {
                foreach (var unmapped in text[..Math.Max(length, 1)])
                    output.Raw([0xFF, unmapped]);
            }
            text = text[Math.Max(length, 1)..];
        }
    }
}
