using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>What a record does to the row of its key.</summary>
public enum ChangeKind
{
    /// <summary>A create, an update, a snapshot's row, or any plain record.</summary>
    Upsert,

    /// <summary>A delete event, a tombstone, or a flattened row with __deleted.</summary>
    Delete,

    /// <summary>All rows of the topic's table are removed.</summary>
    Truncate,

    /// <summary>Debezium's messages, heartbeats, transaction boundaries and schema changes.</summary>
    Skip,
}

/// <summary>
/// A record after converters and transforms, with the change that it means, whether it is Debezium's envelope, a
/// flattened row or a plain record. Immutable.
/// </summary>
public sealed record SinkRecord
{
    /// <summary>The bits of <see cref="Version"/> that hold the offset.</summary>
    public const int OffsetBits = 48;

    /// <param name="partition">The partition that the record was read from.</param>
    /// <param name="raw">The record as it was read.</param>
    /// <param name="key">The key after transforms.</param>
    /// <param name="value">The value after transforms.</param>
    /// <param name="takesDocuments">Whether an event of MongoDB, which has no row, can be applied.</param>
    /// <exception cref="FormatException">The value is a change event that cannot be applied.</exception>
    public SinkRecord(TopicPartition partition, ReadRecord raw, (Schema? Schema, Value Value) key,
        (Schema? Schema, Value Value) value, bool takesDocuments = false)
    {
        (Partition, Raw, Topic, Version) = (partition, raw, partition.Topic, raw.Offset);
        Timestamp = raw.Timestamp.ToUnixTimeMilliseconds();
        ((KeySchema, Key), (ValueSchema, Value)) = (key, value);
        if (Value.Struct is not { } content)
        {
            Kind = Value.IsNull ? ChangeKind.Delete : ChangeKind.Upsert;
            return;
        }
        var layout = ChangeLayout.Of(content.Schema);
        (Operation, Kind) = layout.ChangeOf(content);
        Source = ChangeLayout.Child(content, layout.Source);
        Before = ChangeLayout.Child(content, layout.Before);
        Row = layout.IsEnvelope ? ChangeLayout.Child(content, layout.After) : content;
        if (Kind == ChangeKind.Upsert && Row is null && !takesDocuments)
            throw new FieldException("after", content.Schema.IndexOf("updateDescription") < 0
                ? "the change event has no row" : "a MongoDB event has its document as text. Add the transform "
                    + "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState to the sink, or set "
                    + "change.data.capture.handler to a handler for MongoDB in the MongoDB sink");
    }

    /// <summary>The topic after transforms, which names the table or index.</summary>
    public string Topic { get; init; }

    /// <summary>The partition that the record was read from.</summary>
    public TopicPartition Partition { get; }

    public long Offset => Raw.Offset;

    /// <summary>Orders the records of a key: version.epoch above the offset. It may exceed 2^53.</summary>
    public long Version { get; init; }

    /// <summary>Names the record in all its deliveries: topic-partition-offset.</summary>
    public string Id => $"{Partition}-{Offset}";

    /// <summary>Milliseconds since the Unix epoch.</summary>
    public long Timestamp { get; init; }

    public Schema? KeySchema { get; }

    public Value Key { get; }

    public Schema? ValueSchema { get; }

    public Value Value { get; }

    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>The bytes as they are in the topic.</summary>
    public ReadRecord Raw { get; }

    public ChangeKind Kind { get; }

    /// <summary>Debezium's op: c, r, u, d, t or m; null if the value is no envelope.</summary>
    public string? Operation { get; }

    /// <summary>The envelope's after, or else the value; null if that is not a struct.</summary>
    public Struct? Row { get; init; }

    /// <summary>The envelope's before. It may be null, or have only the key's columns.</summary>
    public Struct? Before { get; }

    /// <summary>The envelope's source block.</summary>
    public Struct? Source { get; }

    public bool IsTombstone => Value.IsNull;

    /// <summary>The connector's unavailable.value.placeholder.</summary>
    public Placeholder Placeholder { get; init; } = Placeholder.Default;

    /// <summary>Whether a field stands for an unchanged TOAST value, so that the target must keep its own.</summary>
    public bool IsUnavailable(Value field) => Placeholder.Matches(field);

    /// <summary>Returns the record with its unavailable fields taken from the previous record of its key.</summary>
    public SinkRecord After(SinkRecord previous)
    {
        if (Kind != ChangeKind.Upsert || previous.Kind != ChangeKind.Upsert || Row is not { } row
            || previous.Row is not { } old)
            return this;
        Value[]? filled = null;
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (IsUnavailable(row.Values[i]) && old.Schema.IndexOf(row.Schema.Fields![i].Name) is var at and >= 0)
                (filled ??= [.. row.Values])[i] = old.Values[at];
        }
        return filled is null ? this : this with { Row = new Struct(row.Schema, filled) };
    }

    /// <summary>Names the record without its content, which may be secret.</summary>
    public override string ToString() => Id;
}

/// <summary>Recognises Debezium's stand-in for an unchanged TOAST value, in the form of each column type.</summary>
public sealed class Placeholder
{
    public const string DefaultText = "__debezium_unavailable_value";
    private readonly byte[] _bytes;
    private readonly byte[] _base64;
    private readonly Value _uuid;

    /// <param name="text">The value of unavailable.value.placeholder; hex: introduces bytes.</param>
    /// <exception cref="FormatException">The digits after hex: are wrong.</exception>
    public Placeholder(string text)
    {
        _bytes = text.StartsWith("hex:", StringComparison.Ordinal) ? Convert.FromHexString(text[4..])
            : Encoding.UTF8.GetBytes(text);
        _base64 = Encoding.ASCII.GetBytes(Convert.ToBase64String(_bytes));
        _uuid = Value.Of(text == DefaultText ? "b68a35a7-17ad-35b3-af2a-ae46edb4545a" : null);
    }

    public static Placeholder Default { get; } = new(DefaultText);

    public bool Matches(Value value) => _bytes.Length > 0 && (value.Kind >= DataKind.Array ? MatchesComposite(value)
        : value.Is(_bytes) || (value.Kind == DataKind.String && value.Is(_base64)));

    private bool MatchesComposite(Value value) => value.Kind switch
    {
        DataKind.Array => value.Items is [var only] ? Matches(only) || (!only.IsNull && only == _uuid)
            : value.Items.Count == _bytes.Length
                && value.Items.SequenceEqual(_bytes.Select(b => Value.Of((sbyte)b))),
        DataKind.Map => value.Entries is [var entry] && Matches(entry.Key),
        DataKind.Struct => value.Struct!.Schema.Fields is [var field] && Matches(value.Struct.Values[0])
            && Matches(Value.Of(field.Name)),
        _ => false,
    };
}
