using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Sessions;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>
/// Gives a column's values one text, whether they come from a row image or from a query: numbers and times as the
/// server prints them in UTC, strings in UTF-8, and binary values as they are. Immutable.
/// </summary>
internal sealed class ColumnReader(DeclaredColumn column, TextDecoder text, bool isMariaDb)
{
    private readonly byte[][] _labels = [.. column.Labels.Select(Encoding.UTF8.GetBytes)];
    private readonly bool _isUnsigned = column.Unsigned || column.Zerofill;

    public DeclaredColumn Column => column;

    /// <summary>MariaDB's JSON is a LONGTEXT.</summary>
    public TypeFamily Family { get; } = isMariaDb && column.Type == "json" ? TypeFamily.Text : column.Family();

    /// <summary>A query prints floating point numbers rounded, unless they are the result of an expression.</summary>
    public string Selected =>
        $"`{column.Name.Replace("`", "``")}`{(Family is TypeFamily.Float or TypeFamily.Double ? " * 1e0" : "")}";

    /// <exception cref="InvalidDataException">The value is malformed.</exception>
    public void ReadStored(ref ByteReader reader, BinlogColumn stored, JsonOutput output)
    {
        var meta = stored.Meta;
        switch (stored.Type)
        {
            case FieldType.Tiny: StoredValues.Integer(reader.Byte(), 1, _isUnsigned, output); break;
            case FieldType.Short: StoredValues.Integer(reader.UInt16(), 2, _isUnsigned, output); break;
            case FieldType.Int24: StoredValues.Integer(reader.Integer(3), 3, _isUnsigned, output); break;
            case FieldType.Long: StoredValues.Integer(reader.UInt32(), 4, _isUnsigned, output); break;
            case FieldType.LongLong: StoredValues.Integer((long)reader.UInt64(), 8, _isUnsigned, output); break;
            case FieldType.Year: output.Long(reader.Byte() is > 0 and var year ? 1900 + year : 0); break;
            case FieldType.Decimal: StoredValues.Decimal(ref reader, meta >> 8, meta & 0xFF, output); break;
            case FieldType.Float:
                StoredValues.Real(BitConverter.UInt32BitsToSingle(reader.UInt32()), Family == TypeFamily.Float, output);
                break;
            case FieldType.Double: JavaNumber.Write(BitConverter.UInt64BitsToDouble(reader.UInt64()), output); break;
            case FieldType.Bit: output.Raw(reader.Take((meta + 7) / 8)); break;
            case FieldType.Enum: WriteEnum(reader.Integer(meta), output); break;
            case FieldType.Set: WriteSet((ulong)reader.Integer(meta), output); break;
            case FieldType.VarChar: WriteString(reader.Take(reader.Integer(meta < 256 ? 1 : 2)), 0, output); break;
            case FieldType.String: WriteString(reader.Take(reader.Integer(meta < 256 ? 1 : 2)), meta, output); break;
            case FieldType.Blob or FieldType.Geometry or FieldType.Vector or FieldType.TypedArray:
                WriteString(reader.Take(reader.Integer(meta)), 0, output);
                break;
            case FieldType.CompressedBlob: WriteCompressed(reader.Take(reader.Integer(meta)), output); break;
            case FieldType.CompressedVarChar:
                WriteCompressed(reader.Take(reader.Integer(meta < 256 ? 1 : 2)), output);
                break;
            case FieldType.Json: JsonDocuments.FromBinary(reader.Take(reader.Integer(meta)), output); break;
            default: ReadTemporal(ref reader, stored, output); break;
        }
    }

    public void ReadSelected(ReadOnlySpan<byte> value, JsonOutput output)
    {
        switch (Family)
        {
            case TypeFamily.Integer or TypeFamily.Decimal or TypeFamily.Year:
                while (value is [(byte)'0', not (byte)'.', ..]) // ZEROFILL
                    value = value[1..];
                output.Raw(value);
                break;
            case TypeFamily.Float or TypeFamily.Double:
                StoredValues.Real(JavaNumber.ParseDouble(value), Family == TypeFamily.Float, output);
                break;
            case TypeFamily.Text or TypeFamily.Enum or TypeFamily.Set: text.Write(value, output); break;
            case TypeFamily.Json: JsonDocuments.FromText(value, output); break;
            default: output.Raw(value); break;
        }
    }

    /// <summary>A value as an SQL literal that compares as the column's index sorts. It needs no escapes.</summary>
    public string Literal(ReadOnlySpan<byte> value)
    {
        var plain = Encoding.UTF8.GetString(value);
        var labels = column.Labels.ToList();
        return Family switch
        {
            TypeFamily.Integer or TypeFamily.Decimal or TypeFamily.Year when IsPlain(plain) => plain,
            TypeFamily.Float when Utf8Parser.TryParse(value, out float single, out _) => Exact(single),
            TypeFamily.Double when Utf8Parser.TryParse(value, out double wide, out _) => Exact(wide),
            TypeFamily.Bit => Whole((ulong)new ByteReader(value).BigEndian(value.Length)),
            TypeFamily.Enum => Whole((ulong)(labels.IndexOf(plain) + 1)),
            TypeFamily.Set => plain.Split(',').Select(label => labels.IndexOf(label)) // compared as a signed number
                .Aggregate(0L, (bits, index) => index < 0 ? bits : bits | (1L << index))
                .ToString(CultureInfo.InvariantCulture),
            TypeFamily.Binary or TypeFamily.Geometry or TypeFamily.Vector => $"X'{Convert.ToHexString(value)}'",
            not TypeFamily.Text when IsPlain(plain.Replace(' ', ':').Replace(':', '-')) => $"'{plain}'",
            _ => $"_utf8mb4 X'{Convert.ToHexString(value)}'",
        };

        static bool IsPlain(string text) =>
            text.Length > 0 && text.All(c => char.IsAsciiHexDigit(c) || c is '-' or '.');

        static string Exact(double number) => number.ToString("E16", CultureInfo.InvariantCulture);

        static string Whole(ulong number) => number.ToString(CultureInfo.InvariantCulture);
    }

    private static void ReadTemporal(ref ByteReader reader, BinlogColumn stored, JsonOutput output)
    {
        var digits = stored.Meta;
        long value;
        switch (stored.Type)
        {
            case FieldType.Date:
                value = reader.Integer(3);
                StoredValues.Date(value >> 9, (value >> 5) & 15, value & 31, output);
                break;
            case FieldType.DateTime2:
                value = (reader.BigEndian(5) - 0x80_0000_0000) << 24;
                StoredValues.DateTime(value + StoredValues.Micros(ref reader, digits), digits, output);
                break;
            case FieldType.Timestamp2:
                StoredValues.Timestamp(reader.BigEndian(4), StoredValues.Micros(ref reader, digits), digits, output);
                break;
            case FieldType.Time2: StoredValues.Time(ref reader, digits, output); break;
            // Tables from before MySQL 5.6 have seconds since 1970, or the decimal digits as one number.
            case FieldType.Timestamp: StoredValues.Timestamp(reader.UInt32(), 0, 0, output); break;
            case FieldType.DateTime:
                value = reader.Integer(8);
                StoredValues.Date(value / 10_000_000_000, value / 100_000_000 % 100, value / 1_000_000 % 100, output);
                output.Raw((byte)' ');
                StoredValues.Clock(value / 10_000 % 100, value / 100 % 100, value % 100, output);
                break;
            case FieldType.Time:
                value = reader.Integer(3) << 40 >> 40;
                output.Raw(value < 0 ? "-"u8 : []);
                value = Math.Abs(value);
                StoredValues.Clock(value / 10_000, value / 100 % 100, value % 100, output);
                break;
            default: throw new InvalidDataException($"a column of the type {stored.Type} has a value");
        }
    }

    /// <param name="value">The stored bytes.</param>
    /// <param name="fixedLength">The length of a BINARY, which is logged without its trailing zero bytes.</param>
    /// <param name="output">The target.</param>
    private void WriteString(ReadOnlySpan<byte> value, int fixedLength, JsonOutput output)
    {
        if (Family == TypeFamily.Text)
        {
            text.Write(value, output);
        }
        else if (Family is TypeFamily.Uuid or TypeFamily.Inet4 or TypeFamily.Inet6)
        {
            StoredValues.Address(value, Family, output);
        }
        else
        {
            output.Raw(value);
            for (var i = value.Length; i < fixedLength; i++)
                output.Raw(0);
        }
    }

    /// <summary>A value of MariaDB's COMPRESSED columns starts with 0 if compressing it gained nothing.</summary>
    private void WriteCompressed(ReadOnlySpan<byte> value, JsonOutput output) => WriteString(value switch
    {
        [] => [],
        [0, .. var plain] => plain,
        _ => new Inflater().Inflate(value.ToArray()).Span,
    }, 0, output);

    /// <summary>The number 0 is the empty string that an invalid value becomes without strict mode.</summary>
    private void WriteEnum(long number, JsonOutput output)
    {
        if (number > _labels.Length)
            throw UnknownLabel();
        if (number > 0)
            output.Raw(_labels[number - 1]);
    }

    private void WriteSet(ulong bits, JsonOutput output)
    {
        for (var start = output.Length; bits != 0; bits &= bits - 1)
        {
            var index = (int)ulong.TrailingZeroCount(bits);
            output.Raw(output.Length > start ? ","u8 : []);
            output.Raw(index < _labels.Length ? _labels[index] : throw UnknownLabel());
        }
    }

    private KeyNotFoundException UnknownLabel() => new(
        $"column {column.Name} has a value beyond the {_labels.Length} labels of its definition");
}
