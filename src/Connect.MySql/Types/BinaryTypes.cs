using System.Buffers.Binary;
using System.Globalization;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Sessions;
using Millrace.Protocol.Records;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>The types whose values stay bytes in a row: binary strings, bits, geometries and vectors.</summary>
internal static class BinaryTypes
{
    private const int SridSize = 4;
    private static readonly byte[] NoPlaceholder = "null"u8.ToArray();

    public static ColumnType Binary(ValueModes modes)
    {
        ValueWriter write = modes.Binary switch
        {
            BinaryMode.Hex => WriteHex,
            BinaryMode.Base64UrlSafe => WriteUrlSafe,
            _ => (bytes, output) => output.Base64(bytes),
        };
        var placeholder = new JsonOutput();
        write(modes.Placeholder, placeholder);
        return new ColumnType(modes.Binary == BinaryMode.Bytes ? Schema.Bytes : Schema.String, write, "\"\"",
            placeholder.ToArray())
        {
            IsUtf8 = false,
        };
    }

    public static ColumnType Bits(int length) => length <= 1
        ? new ColumnType(Schema.Boolean, (bytes, output) => output.Bool(bytes is [not 0]), "false", NoPlaceholder)
        : new ColumnType(
            Schema.Bytes.Named("io.debezium.data.Bits", 1, ("length", length.ToString(CultureInfo.InvariantCulture))),
            WriteBits, "\"\"", NoPlaceholder);

    public static ColumnType Geometry(bool isPoint)
    {
        var srid = new Field("srid", Schema.Int32.AsOptional());
        var schema = isPoint
            ? Schema.Struct("io.debezium.data.geometry.Point", 1, new Field("x", Schema.Double),
                new Field("y", Schema.Double), new Field("wkb", Schema.Bytes.AsOptional()), srid)
            : Schema.Struct("io.debezium.data.geometry.Geometry", 1, new Field("wkb", Schema.Bytes), srid);
        return new ColumnType(schema with { Doc = isPoint ? "Geometry (POINT)" : "Geometry" },
            (bytes, output) => WriteGeometry(bytes, isPoint, output),
            $"{{{(isPoint ? "\"x\":0.0,\"y\":0.0," : "")}\"wkb\":\"\",\"srid\":null}}", NoPlaceholder, false);
    }

    public static ColumnType Vector() => new(Schema.ArrayOf(Schema.Float).Named("io.debezium.data.FloatVector"),
        WriteVector, "[]", NoPlaceholder, HasDefaults: false);

    private static void WriteHex(ReadOnlySpan<byte> bytes, JsonOutput output)
    {
        var digits = RecordPool.Rent(2 * bytes.Length);
        Convert.TryToHexStringLower(bytes, digits, out var length);
        output.String(digits.AsSpan(0, length));
        RecordPool.Return(digits);
    }

    private static void WriteUrlSafe(ReadOnlySpan<byte> bytes, JsonOutput output)
    {
        var start = output.Length;
        output.Base64(bytes);
        output.Since(start).AsSpan().Replace((byte)'+', (byte)'-');
        output.Since(start).AsSpan().Replace((byte)'/', (byte)'_');
    }

    /// <summary>Debezium's Bits are little-endian.</summary>
    private static void WriteBits(ReadOnlySpan<byte> bytes, JsonOutput output)
    {
        Span<byte> reversed = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(reversed, new ByteReader(bytes).BigEndian(bytes.Length));
        output.Base64(reversed[..Math.Min(bytes.Length, reversed.Length)]);
    }

    /// <summary>A value is its SRID and its WKB. It is empty in a NOT NULL column that was added to existing rows.
    /// </summary>
    private static void WriteGeometry(ReadOnlySpan<byte> bytes, bool isPoint, JsonOutput output)
    {
        var wkb = bytes[Math.Min(bytes.Length, SridSize)..];
        output.Raw((byte)'{');
        for (var i = 0; isPoint && i < 2; i++)
        {
            output.Raw(i == 0 ? "\"x\":"u8 : "\"y\":"u8);
            JavaNumber.Write(wkb.Length < 21 ? 0 : wkb[0] == 0
                ? BinaryPrimitives.ReadDoubleBigEndian(wkb[(5 + (8 * i))..])
                : BinaryPrimitives.ReadDoubleLittleEndian(wkb[(5 + (8 * i))..]), output);
            output.Raw((byte)',');
        }
        output.Raw("\"wkb\":"u8);
        output.Base64(wkb);
        output.Raw(",\"srid\":"u8);
        if (BinaryPrimitives.TryReadInt32LittleEndian(bytes, out var srid) && srid != 0)
            output.Long(srid);
        else
            output.Null();
        output.Raw((byte)'}');
    }

    private static void WriteVector(ReadOnlySpan<byte> bytes, JsonOutput output)
    {
        if (bytes.Length % sizeof(float) != 0)
            throw new FormatException($"a vector has {bytes.Length} bytes");
        output.Raw((byte)'[');
        for (var at = 0; at < bytes.Length; at += sizeof(float))
        {
            output.Raw(at > 0 ? ","u8 : []);
            StoredValues.Real(BinaryPrimitives.ReadSingleLittleEndian(bytes[at..]), isSingle: true, output);
        }
        output.Raw((byte)']');
    }
}
