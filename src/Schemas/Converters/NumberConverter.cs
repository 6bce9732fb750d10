using System.Buffers.Binary;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>Kafka Connect's ShortConverter, IntegerConverter and LongConverter: a big-endian number.</summary>
/// <param name="size">The number's bytes.</param>
internal sealed class NumberConverter(int size) : IRecordConverter
{
    private readonly Schema _schema = new Schema($"int{size * 8}").AsOptional();

    public byte[]? Write(Schema? schema, Value value)
    {
        if (value.IsNull)
            return null;
        if (value.Kind != DataKind.Integer || value.AsInt64 >> (size * 8 - 1) is not (0 or -1))
            throw new FormatException($"the value is not a whole number of {size * 8} bits");
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value.AsInt64);
        return bytes[^size..];
    }

    public (Schema? Schema, Value Value) Read(string topic, byte[]? bytes) => (_schema, bytes switch
    {
        null => default,
        _ when bytes.Length != size => throw new FormatException($"the number has {bytes.Length} bytes, not {size}"),
        { Length: sizeof(short) } => Value.Of(BinaryPrimitives.ReadInt16BigEndian(bytes)),
        { Length: sizeof(int) } => Value.Of(BinaryPrimitives.ReadInt32BigEndian(bytes)),
        _ => Value.Of(BinaryPrimitives.ReadInt64BigEndian(bytes)),
    });
}
