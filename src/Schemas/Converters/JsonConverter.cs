using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Kafka Connect's JsonConverter: the payload, with its schema around it if that is on. Owned by one task.
/// </summary>
public sealed class JsonConverter(bool withSchemas, bool replaceNull) : IRecordConverter
{
    private readonly ConditionalWeakTable<Schema, byte[]> _prefixes = [];
    private readonly JsonOutput _output = new();

    /// <summary>Whether decimals are JSON numbers instead of Base64 text.</summary>
    public bool IsNumeric { get; init; }

    internal JsonRecords Reader => field ??= new JsonRecords(withSchemas, replaceNull);

    /// <summary>The bytes of a value. As in Kafka, null is written as JSON unless it has no schema.
    /// </summary>
    public byte[]? Write(Schema? schema, Value value)
    {
        if (value.IsNull && schema is null)
            return null;
        _output.Clear();
        if (withSchemas)
            _output.Raw(schema is null ? "{\"schema\":null,\"payload\":"u8 : _prefixes.GetValue(schema, Prefix));
        WriteValue(schema, value, replaceNull, _output, IsNumeric);
        if (withSchemas)
            _output.Raw((byte)'}');
        return _output.ToArray();
    }

    /// <inheritdoc cref="JsonRecords.Read(byte[])"/>
    public (Schema? Schema, Value Value) Read(string topic, byte[]? bytes) =>
        bytes is null ? default : Reader.Read(bytes);

    /// <inheritdoc cref="JsonRecords.Read(byte[], ReadOnlyMemory{byte})"/>
    public Value ReadSplit(byte[]? prefix, ReadOnlyMemory<byte> rest) => Reader.Read(prefix, rest).Value;

    public static void WriteValue(
        Schema? schema, Value value, bool replaceNull, JsonOutput output, bool isNumeric = false)
    {
        if (value.IsNull && replaceNull && schema?.Default is { } standard)
            value = Value.OfJson(standard);
        if (value.Struct is not { } row)
        {
            if (isNumeric && NumericDecimals.HasDecimals(schema))
                NumericDecimals.Write(schema!, value.ToJson(), output);
            else
                value.WriteJson(output);
            return;
        }
        output.Raw((byte)'{');
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (i > 0)
                output.Raw((byte)',');
            output.String(row.Schema.Fields![i].Name);
            output.Raw((byte)':');
            WriteValue(row.Schema.Fields[i].Schema, row.Values[i], replaceNull, output, isNumeric);
        }
        output.Raw((byte)'}');
    }

    private byte[] Prefix(Schema schema) => Encoding.UTF8.GetBytes(
        $"{{\"schema\":{(IsNumeric ? NumericDecimals.WithDefaults(schema) : schema)},\"payload\":");
}
