using Millrace.Client.Consuming;
using Millrace.Connect.Config;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Gives a source's records, and the rows that they are compared with, one form: JSON where the converter uses a schema
/// registry, and otherwise the converter's own bytes. Equal values are then equal whatever their schemas' ids are.
/// Owned by one task.
/// </summary>
internal sealed class ComparableRecords(ConnectorConfig config)
{
    private readonly IRecordConverter _keys = config.KeyConverter();
    private readonly IRecordConverter _values = config.ValueConverter();

    public byte[]? Key(ConnectRecord record) => Written(_keys, record.Topic, record.KeySchema, record.Key);

    public byte[]? Value(ConnectRecord record) => Written(_values, record.Topic, record.ValueSchema, record.Value);

    /// <exception cref="ConnectorException">The record names a schema that it cannot be read with.</exception>
    public byte[]? Key(string topic, byte[]? key) => Read(_keys, topic, key);

    /// <inheritdoc cref="Key(string, byte[])"/>
    public ReadRecord Of(string topic, ReadRecord record) =>
        _keys is not RegistryConverter && _values is not RegistryConverter ? record
            : record with { Key = Key(topic, record.Key), Value = Read(_values, topic, record.Value) };

    private static byte[]? Written(IRecordConverter converter, string topic, Schema? schema, Value value)
    {
        try
        {
            return converter is not RegistryConverter registry ? converter.Write(topic, schema, value)
                : value.IsNull ? null : registry.AsRead(topic, schema, value).ToJson();
        }
        catch (SubjectException refused)
        {
            throw new ConnectorException(refused.Problem, refused.Remedy, refused);
        }
    }

    /// <summary>Leaves alone what is not in the wire format, such as JSON from before a change of converter.</summary>
    private static byte[]? Read(IRecordConverter converter, string topic, byte[]? bytes)
    {
        try
        {
            return converter is RegistryConverter && bytes is [0, _, _, _, _, ..]
                ? converter.Read(topic, bytes).Value.ToJson() : bytes;
        }
        catch (Exception e) when (e is FormatException or SubjectException)
        {
            throw new ConnectorException(
                $"a record of {topic} cannot be read: {(e as SubjectException)?.Problem ?? e.Message}",
                (e as SubjectException)?.Remedy ?? "set its converters' schema.registry.url to the right registry", e);
        }
    }
}
