using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static Overload[] TextFunctions()
    {
        var text = SqlType.Text;
        var number = SqlType.Integer;
        var flag = SqlType.Boolean;
        return
        [
            Of("length char_length character_length", text, number, a => Datum.Of(Characters(a.Bytes))),
            Of("octet_length", text, number, a => Datum.Of(a.Bytes.Length)),
            Of("lower", text, text, Lower),
            Of("upper", text, text, a => Datum.Of(a.Text.ToUpperInvariant())),
            Of("initcap", text, text, a => Datum.Of(TextCase.Invariant.InitCap(a.Text))),
            Of("substring substr", text, number, text, (a, from) => Substring(a, from.Long, int.MaxValue)),
            Of("substring substr", [text, number, number], text, a => Substring(a[0], a[1].Long, CountOf(a[2]))),
            Of("left", text, number, text, (a, n) =>
                Substring(a, 1, n.Long < 0 ? Characters(a.Bytes) + n.Long : n.Long)),
            Of("right", text, number, text,
                (a, n) => Substring(a, 1 + (n.Long < 0 ? -n.Long : Characters(a.Bytes) - n.Long), uint.MaxValue)),
            Of("strpos", text, text, number,
                (a, b) => Datum.Of(a.Bytes.IndexOf(b.Bytes) is >= 0 and var at ? Characters(a.Bytes[..at]) + 1 : 0)),
            Of("starts_with ^@", text, text, flag, (a, b) => Datum.Of(a.Bytes.StartsWith(b.Bytes))),
            Of("btrim", text, text, a => Datum.Of(a.Bytes.Trim((byte)' '))),
            Of("ltrim", text, text, a => Datum.Of(a.Bytes.TrimStart((byte)' '))),
            Of("rtrim", text, text, a => Datum.Of(a.Bytes.TrimEnd((byte)' '))),
            Of("btrim", text, text, text, (a, b) => b.Bytes.IsEmpty ? a : Datum.Of(a.Text.Trim([.. b.Text]))),
            Of("ltrim", text, text, text, (a, b) => b.Bytes.IsEmpty ? a : Datum.Of(a.Text.TrimStart([.. b.Text]))),
            Of("rtrim", text, text, text, (a, b) => b.Bytes.IsEmpty ? a : Datum.Of(a.Text.TrimEnd([.. b.Text]))),
            Of("replace", [text, text, text], text, a => Replace(a[0], a[1].Bytes, a[2].Bytes)),
            Of("repeat", text, number, text, (a, n) => Repeat(a, n.Long)),
            Of("reverse", text, text, a => Datum.Of(string.Concat(a.Text.EnumerateRunes().Reverse()))),
            Of("lpad", text, number, text, (a, n) => Pad(a, n.Long, Datum.Of(" "u8), isLeft: true)),
            Of("rpad", text, number, text, (a, n) => Pad(a, n.Long, Datum.Of(" "u8), isLeft: false)),
            Of("lpad", [text, number, text], text, a => Pad(a[0], a[1].Long, a[2], isLeft: true)),
            Of("rpad", [text, number, text], text, a => Pad(a[0], a[1].Long, a[2], isLeft: false)),
            Of("split_part", [text, text, number], text, a => SplitPart(a[0], a[1], a[2].Long)),
            Of("split_index", [text, text, number], text, a => Part(a[0], a[1], a[2].Long)),
            Of("ascii", text, number, a => Datum.Of(a.Text.EnumerateRunes().FirstOrDefault().Value)),
            Of("chr", number, text, a => a.Long > 0 && Rune.TryCreate((int)a.Long, out var rune)
                ? Datum.Of(rune.ToString()) : throw Invalid("the code is not a character")),
            Of("bit_length", text, number, a => Datum.Of(8L * a.Bytes.Length)),
            Of("overlay", [text, text, number], text, a => Overlay(a, Characters(a[1].Bytes), Substring)),
            Of("overlay", [text, text, number, number], text, a => Overlay(a, a[3].Long, Substring)),
            Of("parse_ident", text, SqlType.ArrayOf(text), a => ParseName(a, isStrict: true)),
            Of("parse_ident", text, flag, SqlType.ArrayOf(text), (a, strict) => ParseName(a, strict.IsTrue)),
            Of("translate", [text, text, text], text, Translate),
            Of("to_hex", number, text, a => Datum.Of($"{(uint)a.Long:x}")),
            Of("to_hex", SqlType.BigInt, text, a => Datum.Of($"{a.Long:x}")),
            Of("unistr", text, text, a => Datum.Of(UnicodeEscapes.Decode(a.Text, '\\', hasLetters: true)
                ?? throw new SqlException(SqlState.SyntaxError, "an escape in the text is no character"))),
        ];
    }

    private static long CountOf(Datum length) => length.Long >= 0 ? length.Long
        : throw new SqlException(SqlState.SubstringError, "negative substring length not allowed");

    /// <param name="a">The whole, the replacement, and its position.</param>
    /// <param name="part">Returns a part by its position and length.</param>
    private static Datum Overlay(Datum[] a, long count, Func<Datum, long, long, Datum> part) => Join(Datum.Of(""u8),
        [part(a[0], 1, CountOf(Datum.Of(a[2].Long - 1))), a[1], part(a[0], a[2].Long + count, 1L << 40)]);

    private static Datum Translate(Datum[] a)
    {
        var from = a[1].Text.EnumerateRunes().ToList();
        var to = a[2].Text.EnumerateRunes().ToList();
        return Datum.Of(string.Concat(a[0].Text.EnumerateRunes().Select(character =>
            from.IndexOf(character) is >= 0 and var index ? index < to.Count ? $"{to[index]}" : "" : $"{character}")));
    }

    private static Datum Replace(Datum text, ReadOnlySpan<byte> old, ReadOnlySpan<byte> by)
    {
        var rest = 0;
        var count = old.IsEmpty ? 0 : text.Bytes.Count(old);
        var length = Limited(text.Bytes.Length + ((long)count * (by.Length - old.Length)));
        var result = length <= 256 ? stackalloc byte[256] : new byte[length];
        var to = result;
        for (; count > 0; count--)
        {
            var at = text.Bytes[rest..].IndexOf(old);
            text.Bytes.Slice(rest, at).CopyTo(to);
            by.CopyTo(to[at..]);
            to = to[(at + by.Length)..];
            rest += at + old.Length;
        }
        text.Bytes[rest..].CopyTo(to);
        return Datum.Of(result[..length]);
    }

    internal static Datum Lower(Datum text)
    {
        if (!text.Bytes.ContainsAnyInRange((byte)'A', (byte)'Z') && Ascii.IsValid(text.Bytes))
            return text;
        Span<byte> lower = stackalloc byte[128];
        return Ascii.ToLower(text.Bytes, lower, out var length) == System.Buffers.OperationStatus.Done
            ? Datum.Of(lower[..length]) : Datum.Of(text.Text.ToLowerInvariant());
    }

    private static int Characters(ReadOnlySpan<byte> text)
    {
        if (Ascii.IsValid(text))
            return text.Length;
        var count = 0;
        foreach (var each in text)
            count += (each & 0xC0) == 0x80 ? 0 : 1;
        return count;
    }

    /// <summary>The number of bytes in the first characters.</summary>
    private static int Skip(ReadOnlySpan<byte> text, long characters)
    {
        var at = 0;
        while (at < text.Length && ((text[at] & 0xC0) == 0x80 || characters-- > 0))
            at++;
        return at;
    }

    private static Datum Substring(Datum text, long from, long length)
    {
        var rest = text.Bytes[Skip(text.Bytes, from - 1)..];
        return Datum.Of(rest[..Skip(rest, length + Math.Min(from - 1, 0))]);
    }

    private static Datum Repeat(Datum text, long count)
    {
        var bytes = new byte[Limited(text.Bytes.Length * Math.Max(count, 0))];
        for (var at = 0; at < bytes.Length; at += text.Bytes.Length)
            text.Bytes.CopyTo(bytes.AsSpan(at));
        return Datum.Of(bytes.AsSpan());
    }

    private static Datum Pad(Datum text, long length, Datum fill, bool isLeft)
    {
        var missing = length - Characters(text.Bytes);
        if (missing <= 0 || fill.Bytes.IsEmpty)
            return Substring(text, 1, length);
        var padding = Substring(Repeat(fill, (missing / Characters(fill.Bytes)) + 1), 1, missing);
        return Join(Datum.Of(""u8), isLeft ? [padding, text] : [text, padding]);
    }

    private static Datum[] Split(Datum text, Datum delimiter)
    {
        var parts = new List<Datum>();
        var rest = text.Bytes;
        for (int at; !delimiter.Bytes.IsEmpty && (at = rest.IndexOf(delimiter.Bytes)) >= 0;)
        {
            parts.Add(Datum.Of(rest[..at]));
            rest = rest[(at + delimiter.Bytes.Length)..];
        }
        return [.. parts, Datum.Of(rest)];
    }

    /// <summary>Returns the part with a zero-based index, or NULL.</summary>
    private static Datum Part(Datum text, Datum delimiter, long index)
    {
        for (var rest = text.Bytes; ; index--)
        {
            var at = delimiter.Bytes.IsEmpty ? -1 : rest.IndexOf(delimiter.Bytes);
            if (index == 0)
                return text.Slice(text.Bytes.Length - rest.Length, at < 0 ? rest.Length : at);
            if (at < 0)
                return default;
            rest = rest[(at + delimiter.Bytes.Length)..];
        }
    }

    /// <param name="position">From 1, or from -1 at the end.</param>
    private static Datum SplitPart(Datum text, Datum delimiter, long position)
    {
        if (position == 0)
            throw Invalid("field position must not be zero");
        var index = position > 0 ? position - 1 : Split(text, delimiter).Length + position;
        return Part(text, delimiter, index) is { IsNull: false } part ? part : Datum.Of(""u8);
    }
}
