using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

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
/// flattened row or a plain record. Immutable. <see cref="ISink.KeepsRecords"/> says how long it is valid.
/// </summary>
public sealed record SinkRecord
{
    /// <summary>The bits of <see cref="Version"/> that hold the offset.</summary>
    public const int OffsetBits = 48;

    /// <summary>In a target that appends rows: the column that names the null columns whose values are unchanged.
    /// </summary>
    public const string UnchangedColumn = "__unchanged";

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
        var change = ChangeReader.Read(Value);
        Kind = change.Operation switch
        {
            ChangeOperation.Delete => ChangeKind.Delete,
            ChangeOperation.Truncate => ChangeKind.Truncate,
            ChangeOperation.Control => ChangeKind.Skip,
            _ => ChangeKind.Upsert,
        };
        IsOfDeletedRow = Kind == ChangeKind.Delete;
        Operation = change.Code;
        Source = change.Source;
        Before = change.Before;
        Row = change.Row;
        if (Kind == ChangeKind.Upsert && change is { IsEnvelope: true, Row: null } && !takesDocuments)
            throw new FieldException("after", Value.Struct!.Schema.IndexOf("updateDescription") < 0
                ? "the change event has no row" : "a MongoDB event has its document as text. Add the transform "
                    + "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState to the sink, or set "
                    + "change.data.capture.handler to a handler for MongoDB in the MongoDB sink");
    }

    /// <summary>Keeps only the row of an event that writes one, and a source block that other records share.</summary>
    internal SinkRecord(TopicPartition partition, ReadRecord raw, (Schema? Schema, Value Value) key,
        (Schema? Schema, Value Value) value, bool takesDocuments, SharedSources? sources)
        : this(partition, raw, key, value, takesDocuments)
    {
        if (sources is null || this is not { Kind: ChangeKind.Upsert, Row: { } row, Source: { } source })
            return;
        ValueSchema = row.Schema;
        Value = Value.Of(row);
        Source = sources.Like(partition.Topic, source);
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

    public Value Key { get; internal init; }

    public Schema? ValueSchema { get; }

    public Value Value { get; internal init; }

    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>The bytes as they are in the topic.</summary>
    public ReadRecord Raw { get; internal init; }

    public ChangeKind Kind { get; init; }

    /// <summary>Whether the source has deleted the row, even if the target keeps it with __deleted.</summary>
    public bool IsOfDeletedRow { get; }

    /// <summary>Debezium's op: c, r, u, d, t or m; null if the value is no envelope.</summary>
    public string? Operation { get; }

    /// <summary>The envelope's after, or else the value; null if that is not a struct.</summary>
    public Struct? Row
    {
        get;
        init
        {
            field = value;
            HasUnchangedFields = HasUnchanged(value ?? Before);
        }
    }

    /// <summary>The envelope's before. It may be null, or have only the key's columns.</summary>
    public Struct? Before { get; private init; }

    /// <summary>The envelope's source block.</summary>
    public Struct? Source { get; init; }

    /// <summary>Whether the record is a source's event about its table's definition. Its kind is Skip.</summary>
    public bool IsMigration => Kind == ChangeKind.Skip && Raw.Header(Migration.Header) is not null;

    public bool IsTombstone => Value.IsNull;

    public bool HasUnchangedFields { get; private init; }

    /// <summary>The value of <see cref="UnchangedColumn"/>: a JSON array of names as text, or null if there are none.
    /// </summary>
    /// <param name="includes">Selects the fields that the target gets; all by default.</param>
    public Value UnchangedFields(Func<string, bool>? includes = null)
    {
        List<Value>? names = null;
        for (var i = 0; i < Row?.Values.Count; i++)
        {
            if (Row.Values[i].IsUnchanged && Row.Schema.Fields![i].Name is var name && includes?.Invoke(name) != false)
                (names ??= []).Add(Value.Of(name));
        }
        return names is null ? default : Value.OfUtf8(Value.OfItems([.. names]).ToJson());
    }

    /// <summary>
    /// Returns the record with its unchanged fields taken from the previous record of its key. Each keeps the schema
    /// that it had there.
    /// </summary>
    public SinkRecord After(SinkRecord previous)
    {
        if (Kind != ChangeKind.Upsert || previous.Kind != ChangeKind.Upsert || Row is not { } row
            || previous.Row is not { } old)
            return this;
        Value[]? filled = null;
        Field[]? retyped = null;
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (!row.Values[i].IsUnchanged || old.Schema.IndexOf(row.Schema.Fields![i].Name) is not (var at and >= 0))
                continue;
            (filled ??= [.. row.Values])[i] = old.Values[at];
            if (old.Schema.Fields![at] != row.Schema.Fields[i])
                (retyped ??= [.. row.Schema.Fields])[i] = old.Schema.Fields[at];
        }
        var schema = retyped is null ? row.Schema : row.Schema with { Fields = retyped };
        return filled is null ? this : this with { Row = new Struct(schema, filled) };
    }

    /// <summary>Returns a record that refers to no reused buffer, and so may be kept beyond its batch.</summary>
    public SinkRecord Copy() => this with
    {
        Raw = Raw with { Key = Raw.Key, Value = Raw.Value },
        Key = Key.Copy(),
        Value = Value.Copy(),
        Before = Before?.Copy(),
        Row = Row?.Copy(),
        Source = Source?.Copy(),
    };

    /// <summary>Names the record without its content, which may be secret.</summary>
    public override string ToString() => Id;

    internal static bool HasUnchanged(Struct? row)
    {
        foreach (var value in row is null ? [] : row.Values.AsSpan())
        {
            if (value.IsUnchanged)
                return true;
        }
        return false;
    }
}
