using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;
using Millrace.Connect.Cdc;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>Integers, floating point numbers and decimals.</summary>
internal static class NumberTypes
{
    private const int LongDigits = 18;
    private static readonly byte[] NoPlaceholder = "null"u8.ToArray();

    /// <summary>A type whose text in a row is its JSON.</summary>
    public static ColumnType Plain(Schema schema, string zero = "0") =>
        new(schema, ValueWriters.Digits, zero, NoPlaceholder);

    public static ColumnType Boolean() =>
        new(Schema.Boolean, (text, output) => output.Bool(text is not [(byte)'0']), "false", NoPlaceholder);

    /// <summary>An unsigned integer takes the next larger type, if there is one.</summary>
    public static ColumnType Integer(DeclaredColumn column, TypeModes modes) =>
        (column.Type, column.Unsigned || column.Zerofill) switch
        {
            ("tinyint", _) or ("smallint", false) => Plain(Schema.Int16),
            ("smallint" or "mediumint", _) or ("int", false) => Plain(Schema.Int32),
            ("bigint", true) when modes.IsUnsignedPrecise => Precise(column.Length ?? 20, 0),
            ("bigint", true) => new ColumnType(Schema.Int64, WriteWrapped, "0", NoPlaceholder),
            _ => Plain(Schema.Int64),
        };

    public static ColumnType Decimal(DeclaredColumn column, DecimalMode mode) => mode switch
    {
        DecimalMode.Double => new ColumnType(Schema.Double,
            (text, output) => JavaNumber.Write(JavaNumber.ParseDouble(text), output), "0.0", NoPlaceholder),
        DecimalMode.String =>
            new ColumnType(Schema.String, ValueWriters.String, "\"0\"", NoPlaceholder),
        _ => Precise(column.Length is > 0 and { } precision ? precision : 10, column.Scale ?? 0),
    };

    private static ColumnType Precise(int precision, int scale) => new(
        Schema.Bytes.Named("org.apache.kafka.connect.data.Decimal", 1,
            ("scale", scale.ToString(CultureInfo.InvariantCulture)),
            ("connect.decimal.precision", precision.ToString(CultureInfo.InvariantCulture))),
        WriteUnscaled, "\"AA==\"", NoPlaceholder);

    private static void WriteWrapped(ReadOnlySpan<byte> text, JsonOutput output)
    {
        if (text.Length > LongDigits && Utf8Parser.TryParse(text, out ulong value, out _))
            output.Long((long)value);
        else
            output.Raw(text);
    }

    /// <summary>Writes the digits as the shortest big-endian two's complement. The text always has the column's scale,
    /// and its 65 digits fit into 256 bits.</summary>
    private static void WriteUnscaled(ReadOnlySpan<byte> text, JsonOutput output)
    {
        Span<ulong> words = stackalloc ulong[4];
        words = words[..(text.Length <= LongDigits ? 1 : 4)];
        foreach (var digit in text)
        {
            var carry = (ulong)(digit - '0');
            for (var i = 0; digit >= '0' && i < words.Length; i++)
            {
                var high = Math.BigMul(words[i], 10UL, out var low);
                words[i] = low + carry;
                carry = high + (words[i] < low ? 1UL : 0);
            }
        }
        Span<byte> bytes = stackalloc byte[32];
        bytes = bytes[..(8 * words.Length)];
        var addsOne = true;
        for (var i = 0; i < words.Length; i++)
        {
            var word = text[0] == '-' ? ~words[i] + (addsOne ? 1UL : 0) : words[i];
            addsOne &= word == 0;
            BinaryPrimitives.WriteUInt64BigEndian(bytes[^(8 * (i + 1))..], word);
        }
        while (bytes is [0, < 0x80, ..] or [0xFF, >= 0x80, ..])
            bytes = bytes[1..];
        output.Base64(bytes);
    }
}
