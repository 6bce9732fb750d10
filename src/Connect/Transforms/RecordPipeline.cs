using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Applies the transforms and then the key, value and header converters. With JSON converters and no transforms, the
/// payloads are already final and are not parsed; Avro is written straight from them. Owned by one task.
/// </summary>
internal sealed class RecordPipeline
{
    private readonly TransformChain? _transforms;
    private readonly string[] _keyFields;
    private readonly bool _tolerates;
    private readonly Action<Notice> _log;
    private readonly bool _isWritten;
    private readonly IRecordConverter _keys;
    private readonly IRecordConverter _values;
    private readonly IRecordConverter _headers;
    private readonly ComparableRecords _comparable;
    private (IReadOnlyList<RecordHeader> From, KeyValuePair<string, byte[]?>[] Written) _last = ([], []);

    public RecordPipeline(ConnectorConfig config, Action<Notice> log, Action<Finding>? found = null)
    {
        _transforms = TransformChain.Of(config.All, log, found);
        _keyFields = FillerKeys.FieldsOf(config.All);
        _tolerates = config[CaptureProperties.ErrorsTolerance] == "all";
        _log = log;
        _isWritten = !config.ChangesRecords();
        _keys = config.KeyConverter();
        _values = config.ValueConverter();
        _headers = config.HeaderConverter();
        _comparable = new ComparableRecords(config);
    }

    /// <summary>Hands the record to a writer, unless a transform drops it.</summary>
    public ValueTask WriteAsync(IRecordWriter writer, string topic, in Payload key, in Payload value,
        IReadOnlyList<RecordHeader> headers, CancellationToken cancellation) => _isWritten
            ? writer.WriteAsync(new SourceRecord(topic, key.Json, value.Json, Written(headers)), cancellation)
            : Finish(topic, key, value, headers) is { } record ? writer.WriteAsync(record, cancellation) : default;

    /// <summary>Transforms and converts a record; null if a transform drops it, or its failure is tolerated.</summary>
    public SourceRecord? Finish(ConnectRecord record)
    {
        try
        {
            return Serialized(Transformed(record));
        }
        catch (SubjectException refused)
        {
            throw Stopped(refused);
        }
        catch (FieldException unfit)
        {
            return Skipped(record.Topic, unfit);
        }
    }

    /// <summary>Returns a notification's record. It stays JSON unless its converter uses a schema registry.</summary>
    public SourceRecord Notification(string topic, in Payload key, in Payload value) => new(topic,
        _keys is RegistryConverter ? Converted(_keys, topic, key) : key.Json,
        _values is RegistryConverter ? Converted(_values, topic, value) : value.Json);

    private static ArraySegment<byte> Converted(IRecordConverter converter, string topic, in Payload payload)
    {
        try
        {
            return payload.IsNull ? default
                : converter is RegistryConverter registry ? registry.WriteJson(topic, payload.Schema!, payload.Json)
                : converter.Write(topic, payload.Schema, JsonPayload.Open(payload.Schema!, payload.Json))!;
        }
        catch (SubjectException refused)
        {
            throw Stopped(refused);
        }
    }

    private static ConnectorException Stopped(SubjectException refused) =>
        new(refused.Problem, refused.Remedy, refused);

    /// <summary>The record to send and where; null if a transform dropped it, or it is tolerated that it does not fit.
    /// </summary>
    private SourceRecord? Finish(string topic, in Payload key, in Payload value, IReadOnlyList<RecordHeader> headers)
    {
        try
        {
            return _transforms is not null ? Transform(topic, key, value, headers) : new SourceRecord(
                topic, Converted(_keys, topic, key), Converted(_values, topic, value), Written(headers));
        }
        catch (SubjectException refused)
        {
            throw Stopped(refused);
        }
        catch (FieldException unfit)
        {
            return Skipped(topic, unfit);
        }
    }

    private SourceRecord? Skipped(string topic, FieldException unfit)
    {
        var problem = (unfit.Field is null ? "" : $"field {unfit.Field}: ") + unfit.Message;
        if (!_tolerates)
            throw new ConnectorException($"a record for {topic} does not fit its subject's schema: {problem}",
                "register a schema that allows the value, or skip such records with errors.tolerance=all", unfit);
        _log($"skipped a record for {topic.As("record_topic")} (errors.tolerance=all): {problem.As("e_message")}");
        return null;
    }

    private SourceRecord? Transform(string topic, Payload key, Payload value, IReadOnlyList<RecordHeader> headers)
    {
        var record = Transformed(new ConnectRecord(topic)
        {
            KeySchema = key.IsNull ? null : key.Schema,
            Key = key.IsNull ? default : JsonPayload.Open(key.Schema!, key.Json),
            ValueSchema = value.IsNull ? null : value.Schema,
            Value = value.IsNull ? default : JsonPayload.Open(value.Schema!, value.Json),
            Headers = headers,
        });
        return Serialized(record);
    }

    private SourceRecord? Serialized(ConnectRecord? record)
    {
        return record is null ? null : new SourceRecord(
            record.Topic, _keys.Write(record.Topic, record.KeySchema, record.Key)!,
            _values.Write(record.Topic, record.ValueSchema, record.Value)!, Written(record.Headers))
        {
            Partition = record.Partition,
            Timestamp = record.Timestamp,
        };
    }

    /// <summary>
    /// Topic and key of a row's records, as <see cref="TransformChain.Locate"/> has them. The key is in the form of
    /// <see cref="ComparableRecords"/>.
    /// </summary>
    public SourceRecord Locate(string topic, Payload key, out string? obstacle)
    {
        obstacle = null;
        if (_isWritten)
            return new SourceRecord(topic, key.Json, default);
        var row = new ConnectRecord(topic)
        {
            KeySchema = key.IsNull ? null : key.Schema,
            Key = key.IsNull ? default : JsonPayload.Open(key.Schema!, key.Json),
        };
        row = _transforms?.Locate(row, out obstacle) ?? row;
        return new SourceRecord(row.Topic, _comparable.Key(row)!, default);
    }

    private ConnectRecord? Transformed(ConnectRecord record)
    {
        try
        {
            if (_transforms is null)
                return record;
            if (_transforms.Apply(record) is not { } changed)
                return null;
            if (FillerKeys.Find(record.Key, record.Value, _keyFields) is { } filler)
                throw new ConnectorException($"topic {record.Topic}, field {filler}: {FillerKeys.Problem}",
                    "remove ValueToKey, or set REPLICA IDENTITY FULL on the table and take a new snapshot");
            return UnchangedHeader.Rewrite(_transforms, record, changed);
        }
        catch (Exception e) when (_tolerates)
        {
            _log($"skipped a record for {record.Topic.As("record_topic")} (errors.tolerance=all): "
                + $"{e.Message.As("e_message")}");
            return null;
        }
    }

    /// <summary>Converts headers, caching the last result because consecutive records usually share them.</summary>
    private KeyValuePair<string, byte[]?>[] Written(IReadOnlyList<RecordHeader> headers)
    {
        if (headers.Count == 0)
            return [];
        if (ReferenceEquals(headers, _last.From))
            return _last.Written;
        var written = new KeyValuePair<string, byte[]?>[headers.Count];
        for (var i = 0; i < written.Length; i++)
        {
            // Our own headers have one form, whichever converter the user has chosen for the others.
            var (name, schema, value) = headers[i];
            var isOwn = name is ChangeReader.UnchangedHeader or ChangeReader.VerbatimHeader;
            written[i] = new(name, isOwn ? value.Utf8.ToArray() : _headers.Write(schema, value));
        }
        _last = (headers, written);
        return written;
    }
}
