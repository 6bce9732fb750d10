using System.Buffers.Binary;
using System.Text.Unicode;
using Google.Cloud.PubSub.V1;
using Google.Protobuf;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;
using Encoding = System.Text.Encoding;
using Schema = Millrace.Schemas.Data.Schema;

namespace Millrace.Connect.PubSub;

/// <summary>Makes messages of records, within Pub/Sub's limits. Owned by one task.</summary>
internal sealed class MessageFormat(ConnectorConfig config)
{
    /// <summary>The attribute that is equal in all deliveries of a record.</summary>
    public const string Mark = "kafka.id";

    private const int MaxAttributes = 100;
    private const int MaxNameBytes = 256;
    private const int MaxValueBytes = 1024;
    private const int MaxMessageBytes = 9_999_000;
    private readonly string _bodyName = config[PubSubProperties.MessageBodyName];
    private readonly string _ordering = config[PubSubProperties.OrderingKeySource];
    private readonly bool _isJson = config[PubSubProperties.RequestBodyFormat] == "json";
    private readonly bool _hasMetadata = config[PubSubProperties.MetadataPublish];
    private readonly bool _hasHeaders = config[PubSubProperties.HeadersPublish];
    private readonly JsonOutput _json = new();

    /// <exception cref="SinkRecordException">The message would exceed a limit.</exception>
    public PubsubMessage MessageOf(SinkRecord record)
    {
        var message = new PubsubMessage { Attributes = { [Mark] = record.Id } };
        var key = TextOf(record.KeySchema, record.Key);
        Add("key", key);
        message.OrderingKey = _ordering == "partition" ? $"{record.Partition.Partition}"
            : _ordering == "key" ? key ?? "" : "";
        if (_hasMetadata)
        {
            Add("kafka.topic", record.Topic);
            Add("kafka.partition", $"{record.Partition.Partition}");
            Add("kafka.offset", $"{record.Offset}");
            Add("kafka.timestamp", $"{record.Timestamp}");
        }
        foreach (var header in _hasHeaders ? record.Headers.Reverse().DistinctBy(header => header.Name) : [])
            Add(header.Name, TextOf(header.Schema, header.Value));
        var fields = FlatFields(record);
        if (fields is null)
            message.Data = DataOf(record.ValueSchema, record.Value);
        else
            Add(SinkRecord.UnchangedColumn, record.UnchangedFields().Text);
        foreach (var (name, schema, value) in fields?.Where(field => !field.Value.IsUnchanged) ?? [])
        {
            if (name == _bodyName)
                message.Data = DataOf(schema, value);
            else
                Add(name, Logical.Text(schema, value));
        }
        return message.CalculateSize() <= MaxMessageBytes ? message
            : throw new SinkRecordException("the message is larger than Pub/Sub's limit of 10 MB", null, record);

        void Add(string name, string? value)
        {
            if (value is null)
                return;
            var problem = Encoding.UTF8.GetByteCount(name) is 0 or > MaxNameBytes
                || name.StartsWith("goog", StringComparison.OrdinalIgnoreCase)
                    ? $"an attribute's name must have 1 to {MaxNameBytes} bytes, and not begin with goog"
                : Encoding.UTF8.GetByteCount(value) > MaxValueBytes
                    ? $"an attribute's value may have at most {MaxValueBytes} bytes"
                : message.Attributes.TryGetValue(name, out var other)
                    ? other == value ? null : "the message has another attribute of this name"
                : message.Attributes.Count == MaxAttributes ? $"a message has at most {MaxAttributes} attributes"
                : null;
            message.Attributes[name] = problem is null ? value : throw new SinkRecordException(problem, name, record);
        }
    }

    private static string? TextOf(Schema? schema, Value value) => value.Kind == DataKind.Bytes
        && !DataType.Of(schema).IsNumeric && Utf8.IsValid(value.AsBytes.Span)
            ? Encoding.UTF8.GetString(value.AsBytes.Span) : Logical.Text(schema, value);

    /// <summary>The fields of a value whose declared schema has no nesting; null for any other value.</summary>
    private IEnumerable<(string Name, Schema? Schema, Value Value)>? FlatFields(SinkRecord record)
    {
        // The schema of a MongoDB document is inferred too, but has a name and BSON's types.
        if (_isJson || record.IsTombstone || record.ValueSchema is not { } schema
            || schema is { IsInferred: true, Name: null })
            return null;
        if (record.Value.Struct is { } row && row.Schema.Fields!.All(field => IsScalar(field.Schema)))
            return row.Schema.Fields!.Zip(row.Values, (field, value) => (field.Name, (Schema?)field.Schema, value));
        return record.Value.Kind != DataKind.Map || !IsScalar(schema.Values) ? null : record.Value.Entries.Select(
            entry => (Logical.Text(schema.Keys, entry.Key) ?? "null", schema.Values, entry.Value));

        static bool IsScalar(Schema? part) =>
            part?.Type is not ("struct" or "map") || part.Logical.IsNumeric;
    }

    private ByteString DataOf(Schema? schema, Value value)
    {
        var isPlain = DataType.Of(schema) is { Kind: not LogicalKind.Decimal, IsTemporal: false };
        if (value.IsNull)
            return ByteString.Empty;
        if (value.Kind == DataKind.String || (value.Kind == DataKind.Bytes && isPlain))
            return UnsafeByteOperations.UnsafeWrap(value.Kind == DataKind.String ? value.Utf8 : value.AsBytes);

        // Subscribers of Google's connector get a declared number as its big-endian bytes.
        var (length, bits) = (!_isJson && isPlain && schema is { IsInferred: false } ? schema.Type : null) switch
        {
            "boolean" => (1, value.AsBoolean ? 1 : 0),
            "int8" => (1, value.AsInt64),
            "int16" => (2, value.AsInt64),
            "int32" => (4, value.AsInt64),
            "int64" => (8, value.AsInt64),
            "float" => (4, BitConverter.SingleToInt32Bits((float)value.AsDouble)),
            "double" => (8, BitConverter.DoubleToInt64Bits(value.AsDouble)),
            _ => (0, 0L),
        };
        if (length > 0)
        {
            Span<byte> bytes = stackalloc byte[sizeof(long)];
            BinaryPrimitives.WriteInt64BigEndian(bytes, bits);
            return ByteString.CopyFrom(bytes[^length..]);
        }
        _json.Clear();
        Logical.WriteJson(schema, value, _json);
        return ByteString.CopyFrom(_json.Written);
    }
}
