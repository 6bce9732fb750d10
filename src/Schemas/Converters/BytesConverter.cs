using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Debezium's ByteArrayConverter and BinaryDataConverter: passes bytes through and delegates all other types to another
/// converter.
/// </summary>
public sealed class BytesConverter(IRecordConverter others) : IRecordConverter
{
    private static readonly Schema Optional = Schema.Bytes.AsOptional();

    public byte[]? Write(Schema? schema, Value value) => Write("", schema, value);

    public byte[]? Write(string topic, Schema? schema, Value value) =>
        schema is not { Type: "bytes" } ? others.Write(topic, schema, value)
        : value.IsNull ? null : value.AsBytes.ToArray();

    public (Schema? Schema, Value Value) Read(string topic, byte[]? bytes) =>
        (Optional, bytes is null ? default : Value.OfBytes(bytes));
}
