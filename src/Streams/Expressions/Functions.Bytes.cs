using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Millrace.Streams.Values;
using Org.BouncyCastle.Crypto.Digests;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static Overload[] ByteFunctions()
    {
        var bytes = SqlType.Bytea;
        var number = SqlType.Integer;
        var big = SqlType.BigInt;
        return
        [
            Of("octet_length length", bytes, number, a => Datum.Of(a.Bytes.Length)),
            Of("bit_length", bytes, number, a => Datum.Of(8L * a.Bytes.Length)),
            Of("bit_count", bytes, big, a => Datum.Of(a.Bytes.ToArray().Sum(it => BitOperations.PopCount(it)))),
            Of("||", [bytes, bytes], bytes, a => Join(Datum.Of(""u8), a)),
            Of("substring substr", bytes, number, bytes, (a, from) => SomeBytes(a, from.Long, uint.MaxValue)),
            Of("substring substr", [bytes, number, number], bytes, a => SomeBytes(a[0], a[1].Long, CountOf(a[2]))),
            Of("overlay", [bytes, bytes, number], bytes, a => Overlay(a, a[1].Bytes.Length, SomeBytes)),
            Of("overlay", [bytes, bytes, number, number], bytes, a => Overlay(a, a[3].Long, SomeBytes)),
            Of("strpos", bytes, bytes, number, (a, b) => Datum.Of(a.Bytes.IndexOf(b.Bytes) + 1)),
            Of("btrim", bytes, bytes, bytes, (a, b) => Datum.Of(a.Bytes.Trim(b.Bytes))),
            Of("ltrim", bytes, bytes, bytes, (a, b) => Datum.Of(a.Bytes.TrimStart(b.Bytes))),
            Of("rtrim", bytes, bytes, bytes, (a, b) => Datum.Of(a.Bytes.TrimEnd(b.Bytes))),
            Of("like", bytes, bytes, SqlType.Boolean, (a, b) => Like(Latin1(a).Bytes, Latin1(b).Bytes, @"\"u8)),
            Of("like", [bytes, bytes, bytes], SqlType.Boolean,
                a => Like(Latin1(a[0]).Bytes, Latin1(a[1]).Bytes, Latin1(a[2]).Bytes)),
            Of("get_byte", bytes, number, number, (a, at) => Datum.Of(a.Bytes[IndexIn(a, at.Long, 1)])),
            Of("get_bit", bytes, big, number,
                (a, at) => Datum.Of((a.Bytes[IndexIn(a, at.Long, 8)] >> (int)(at.Long % 8)) & 1)),
            Of("set_byte", [bytes, number, number], bytes, a => With(a[0], IndexIn(a[0], a[1].Long, 1), a[2].Long, -1)),
            Of("set_bit", [bytes, big, number], bytes, a => a[2].Long is 0 or 1
                ? With(a[0], IndexIn(a[0], a[1].Long, 8), -a[2].Long, 1 << (int)(a[1].Long % 8))
                : throw Invalid("new bit must be 0 or 1")),
            Of("md5", SqlType.Text, SqlType.Text, Md5),
            Of("md5", bytes, SqlType.Text, Md5),
            Of("sha224", bytes, bytes, Sha224),
            Of("sha256", bytes, bytes, a => Datum.Of(SHA256.HashData(a.Bytes).AsSpan())),
            Of("sha384", bytes, bytes, a => Datum.Of(SHA384.HashData(a.Bytes).AsSpan())),
            Of("sha512", bytes, bytes, a => Datum.Of(SHA512.HashData(a.Bytes).AsSpan())),
            .. EncodingFunctions(bytes, SqlType.Text),
        ];

        static int IndexIn(Datum value, long index, int perByte) => index >= 0 && index / perByte < value.Bytes.Length
            ? (int)(index / perByte)
            : throw BadSubscript($"index {index} out of valid range, 0..{((long)value.Bytes.Length * perByte) - 1}");

        static Datum With(Datum value, int index, long bits, int mask)
        {
            var copy = value.Bytes.ToArray();
            copy[index] = (byte)((copy[index] & ~mask) | (int)(bits & mask & 0xFF));
            return Datum.Of(copy.AsSpan());
        }
    }

    private static Overload[] EncodingFunctions(SqlType bytes, SqlType text) =>
    [
        Of("convert_from", bytes, text, text, ConvertFrom),
        Of("convert_to", text, text, bytes, ConvertTo),
        Of("convert", [bytes, text, text], bytes, a => ConvertTo(ConvertFrom(a[0], a[1]), a[2])),
        Of("int4send", SqlType.Integer, bytes, a => BigEndian(a.Long, 4)),
        Of("int8send", SqlType.BigInt, bytes, a => BigEndian(a.Long, 8)),
        Of("float4send", SqlType.Real, bytes, a => BigEndian(BitConverter.SingleToInt32Bits((float)a.Double), 4)),
        Of("float8send", SqlType.Double, bytes, a => BigEndian(BitConverter.DoubleToInt64Bits(a.Double), 8)),
        Of("encode", bytes, text, text, (a, format) => Datum.Of(format.Text.ToUpperInvariant() switch
        {
            "HEX" => Convert.ToHexStringLower(a.Bytes),
            "BASE64" => Convert.ToBase64String(a.Bytes),
            "ESCAPE" => ByteaText.ToEscapes(a.Bytes),
            _ => throw UnknownEncoding(),
        })),
        Of("decode", text, text, bytes, (a, format) => format.Text.ToUpperInvariant() switch
        {
            "HEX" => ByteaText.FromHex(a.Bytes),
            "BASE64" => ByteaText.FromBase64(a.Text),
            "ESCAPE" => ByteaText.FromEscapes(a.Bytes),
            _ => throw UnknownEncoding(),
        } is { IsNull: false } decoded ? decoded : throw Invalid($"the text is not in the encoding {format.Text}")),
    ];

    private static Datum ConvertFrom(Datum bytes, Datum encoding) => !IsUtf8(encoding) ? Latin1(bytes)
        : Utf8.IsValid(bytes.Bytes) ? bytes : throw Invalid("the bytes are not UTF8");

    private static Datum ConvertTo(Datum text, Datum encoding) => IsUtf8(encoding) ? text
        : text.Text.All(c => c <= 0xFF) ? Datum.Of(Encoding.Latin1.GetBytes(text.Text).AsSpan())
        : throw Invalid("a character is not in LATIN1");

    private static Datum BigEndian(long value, int length)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return Datum.Of(bytes[^length..]);
    }

    private static SqlException UnknownEncoding() => Invalid("the encoding must be hex, base64 or escape");

    private static bool IsUtf8(Datum encoding) => encoding.Text.ToUpperInvariant() switch
    {
        "UTF8" or "UTF-8" => true,
        "LATIN1" or "ISO-8859-1" or "ISO_8859_1" => false,
        _ => throw Invalid("the encoding must be UTF8 or LATIN1"),
    };

    /// <summary>The text that has one character for each byte.</summary>
    private static Datum Latin1(Datum bytes) => Datum.Of(Encoding.Latin1.GetString(bytes.Bytes));

    private static Datum SomeBytes(Datum value, long from, long length)
    {
        var start = (int)Math.Clamp(from - 1, 0, value.Bytes.Length);
        return Datum.Of(value.Bytes[start..(int)Math.Clamp(from - 1 + length, start, value.Bytes.Length)]);
    }

    [SuppressMessage("Security", "CA5351", Justification = "SQL's function md5, which queries use to make keys.")]
    private static Datum Md5(Datum value) => Datum.Of(Convert.ToHexStringLower(MD5.HashData(value.Bytes)));

    private static Datum Sha224(Datum value)
    {
        var digest = new Sha224Digest();
        Span<byte> hash = stackalloc byte[digest.GetDigestSize()];
        digest.BlockUpdate(value.Bytes);
        digest.DoFinal(hash);
        return Datum.Of(hash);
    }
}
