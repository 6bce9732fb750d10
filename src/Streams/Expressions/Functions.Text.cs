using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Protocol;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private const int MaxPatternLength = 2000;

    private static Overload[] TextFunctions()
    {
        var text = SqlType.Text;
        var number = SqlType.Integer;
        var flag = SqlType.Boolean;
        var bytes = SqlType.Bytea;
        return
        [
            Of("length char_length character_length", text, number, a => Datum.Of(Characters(a.Bytes))),
            Of("octet_length", text, number, a => Datum.Of(a.Bytes.Length)),
            Of("octet_length length", bytes, number, a => Datum.Of(a.Bytes.Length)),
            Of("lower", text, text, Lower),
            Of("upper", text, text, a => Datum.Of(a.Text.ToUpperInvariant())),
            Of("initcap", text, text, InitCap),
            Of("||", [bytes, bytes], bytes, a => Join(Datum.Of(""u8), a)),
            Of("substring substr", text, number, text, (a, from) => Substring(a, from.Long, int.MaxValue)),
            Of("substring substr", [text, number, number], text, a => a[2].Long < 0
                ? throw Invalid("negative substring length not allowed") : Substring(a[0], a[1].Long, a[2].Long)),
            Of("left", text, number, text, (a, n) =>
                Substring(a, 1, n.Long < 0 ? Characters(a.Bytes) + n.Long : n.Long)),
            Of("right", text, number, text,
                (a, n) => Substring(a, 1 + (n.Long < 0 ? -n.Long : Characters(a.Bytes) - n.Long), uint.MaxValue)),
            Of("strpos", text, text, number,
                (a, b) => Datum.Of(a.Bytes.IndexOf(b.Bytes) is >= 0 and var at ? Characters(a.Bytes[..at]) + 1 : 0)),
            Of("starts_with", text, text, flag, (a, b) => Datum.Of(a.Bytes.StartsWith(b.Bytes))),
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
            Of("sha256", bytes, bytes, a => Datum.Of(SHA256.HashData(a.Bytes).AsSpan())),
            Of("convert_from", bytes, text, text, (a, encoding) => encoding.Text.ToUpperInvariant() is "UTF8" or "UTF-8"
                && System.Text.Unicode.Utf8.IsValid(a.Bytes) ? a
                    : throw Invalid("the bytes and encoding must be UTF8")),
            Of("encode", bytes, text, text, (a, format) => Datum.Of(format.Text switch
            {
                "hex" => Convert.ToHexStringLower(a.Bytes),
                "base64" => Convert.ToBase64String(a.Bytes),
                _ => throw Invalid("the encoding must be hex or base64"),
            })),
            .. PatternFunctions(text, flag),
        ];
    }

    private static Overload[] PatternFunctions(SqlType text, SqlType flag) =>
    [
        Of("like", text, text, flag, (a, b) => Like(a.Bytes, b.Bytes, @"\"u8)),
        Of("like", [text, text, text], flag, a => Like(a[0].Bytes, a[1].Bytes, a[2].Bytes)),
        Of("ilike", text, text, flag, (a, b) => Like(Lower(a).Bytes, Lower(b).Bytes, @"\"u8)),
        Of("ilike", [text, text, text], flag, a => Like(Lower(a[0]).Bytes, Lower(a[1]).Bytes, a[2].Bytes)),
        Matching("~ regexp_like", [], flag, (regex, a) => Datum.Of(regex.IsMatch(a[0].Text))),
        Matching("regexp_like", [text], flag, (regex, a) => Datum.Of(regex.IsMatch(a[0].Text)), flags: "i"),
        Matching("!~", [], flag, (regex, a) => Datum.Of(!regex.IsMatch(a[0].Text))),
        Matching("~*", [], flag, (regex, a) => Datum.Of(regex.IsMatch(a[0].Text)), RegexOptions.IgnoreCase),
        Matching("!~*", [], flag, (regex, a) => Datum.Of(!regex.IsMatch(a[0].Text)), RegexOptions.IgnoreCase),
        Matching("substring", [], text,
            (regex, a) => regex.Match(a[0].Text) is var match && match.Groups.Count > 1 ? Group(match, 1)
                : Group(match, 0)),
        Matching("regexp_extract regexp_substr", [], text, (regex, a) => Group(regex.Match(a[0].Text), 0)),
        Matching("regexp_extract", [SqlType.Integer], text, (regex, a) => Group(regex.Match(a[0].Text), a[2].Long)),
        Matching("regexp_replace", [text], text, (regex, a) => Replace(regex, a, 1)),
        Matching("regexp_replace", [text, text], text,
            (regex, a) => Replace(regex, a, a[3].Bytes.Contains((byte)'g') ? -1 : 1), flags: "gi"),
    ];

    /// <summary>Matches in linear time, so that no pattern can stall a query. It keeps the last pattern compiled.
    /// </summary>
    /// <param name="flags">The letters that the last argument can have; null if it is not a list of flags.</param>
    private static Overload Matching(string names, SqlType[] more, SqlType result, Func<Regex, Datum[], Datum> function,
        RegexOptions options = RegexOptions.None, string? flags = null) =>
        new(names, [SqlType.Text, SqlType.Text, .. more], result, args =>
    {
        (Datum Pattern, RegexOptions Options, Regex? Regex) last = default;
        var letters = Encoding.ASCII.GetBytes(flags ?? "");
        return Strict(args, a =>
        {
            var given = flags is null ? [] : a[^1].Bytes;
            var all = given.ContainsAnyExcept(letters) ? throw Invalid($"the flags can have only the letters {flags}")
                : options | RegexOptions.Singleline | (given.Contains((byte)'i') ? RegexOptions.IgnoreCase : 0);
            try
            {
                if (a[1].Bytes.Length > MaxPatternLength)
                    throw new NotSupportedException($"it has more than {MaxPatternLength} bytes");
                if (Datum.Compare(last.Pattern, a[1]) != 0 || last.Options != all)
                    last = (a[1], all, LinearRegex.Compile(PosixPattern.ToDotNet(a[1].Text), all));
            }
            catch (Exception e) when (e is ArgumentException or NotSupportedException)
            {
                throw new SqlException(SqlState.InvalidRegex, $"invalid regular expression: {e.Message}");
            }
            return function(last.Regex!, a);
        });
    }, Subject: 0);

    private static Datum InitCap(Datum text)
    {
        var result = new StringBuilder();
        var isInWord = false;
        foreach (var rune in text.Text.EnumerateRunes())
        {
            result.Append((isInWord ? Rune.ToLowerInvariant(rune) : Rune.ToUpperInvariant(rune)).ToString());
            isInWord = Rune.IsLetterOrDigit(rune);
        }
        return Datum.Of(result.ToString());
    }

    private static Datum Group(Match match, long index) =>
        match.Groups[(int)index] is { Success: true } group ? Datum.Of(group.Value) : default;

    private static Datum Replace(Regex regex, Datum[] a, int count)
    {
        var replacement = a[2].Text;
        return Datum.Of(regex.Replace(a[0].Text, match =>
        {
            var part = new StringBuilder();
            for (var i = 0; i < replacement.Length; i++)
            {
                var next = replacement[i] == '\\' && i + 1 < replacement.Length ? replacement[++i] : '\0';
                var piece = next is '&' ? match.Value : char.IsAsciiDigit(next) ? match.Groups[next - '0'].Value
                    : replacement[i].ToString();
                part.Append(piece, 0, Limited(piece.Length));
            }
            return part.ToString();
        }, count));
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

    private static Datum Like(ReadOnlySpan<byte> text, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> escape)
    {
        var t = 0;
        var p = 0;
        var retryText = 0;
        var retryPattern = -1;
        while (t < text.Length)
        {
            var isEscaped = !escape.IsEmpty && pattern[p..].StartsWith(escape);
            var next = isEscaped ? p + escape.Length : p;
            if (!isEscaped && p < pattern.Length && pattern[p] == '%')
            {
                retryText = t;
                retryPattern = ++p;
            }
            else if (!isEscaped && p < pattern.Length && pattern[p] == '_')
            {
                t += Skip(text[t..], 1);
                p++;
            }
            else if (next < pattern.Length && pattern[next] == text[t])
            {
                t++;
                p = next + 1;
            }
            else if (retryPattern >= 0)
            {
                t = retryText += Skip(text[retryText..], 1);
                p = retryPattern;
            }
            else
                return Datum.Of(false);
        }
        return Datum.Of(!pattern[p..].ContainsAnyExcept((byte)'%'));
    }

    private static Datum Lower(Datum text)
    {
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
                return Datum.Of(at < 0 ? rest : rest[..at]);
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
