using System.Buffers.Binary;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Keys of one column as Kafka's own serializers write them: big-endian numbers, and text or bytes as they
/// are.</summary>
internal static class KafkaKeys
{
    public static bool Supports(SqlType type) =>
        WidthOf(type) > 0 || type.Kind is TypeKind.Text or TypeKind.Uuid or TypeKind.Bytea;

    /// <summary>Whether a key has the width of its integer type, and a first byte that no number in text has.</summary>
    public static bool IsBinaryInteger(ReadOnlySpan<byte> key, SqlType type) =>
        type.IsInteger && key.Length == WidthOf(type) && key[0] is < (byte)'\t' or > (byte)'~';

    /// <exception cref="SqlException">The key is no value of the type.</exception>
    public static Datum Read(ReadOnlySpan<byte> key, SqlType type)
    {
        if (WidthOf(type) is > 0 and var width && key.Length != width)
            throw new SqlException(
                SqlState.InvalidText, $"the key has {key.Length} bytes, and one of type {type} has {width}");
        return type.Kind switch
        {
            TypeKind.SmallInt => Datum.Of(BinaryPrimitives.ReadInt16BigEndian(key)),
            TypeKind.Integer => Datum.Of(BinaryPrimitives.ReadInt32BigEndian(key)),
            TypeKind.BigInt => Datum.Of(BinaryPrimitives.ReadInt64BigEndian(key)),
            TypeKind.Double => Datum.Of(BinaryPrimitives.ReadDoubleBigEndian(key)),
            TypeKind.Bytea => Datum.Of(key),
            _ => System.Text.Unicode.Utf8.IsValid(key) ? SqlText.Parse(key, type) : throw SqlText.Invalid(key, type),
        };
    }

    public static byte[] Write(Datum value, SqlType type)
    {
        if (WidthOf(type) == 0)
            return value.Bytes.ToArray();
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(
            bytes, type.IsInteger ? value.Long : BitConverter.DoubleToInt64Bits(value.Double));
        return bytes[^WidthOf(type)..];
    }

    /// <summary>Returns 0 for a type that has no fixed width.</summary>
    private static int WidthOf(SqlType type) => type.Kind switch
    {
        TypeKind.SmallInt => sizeof(short),
        TypeKind.Integer => sizeof(int),
        TypeKind.BigInt or TypeKind.Double => sizeof(long),
        _ => 0,
    };
}
