using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Sources;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Topics.Formats;

/// <summary>A record of any format in plain JSON, in which equal rows have equal bytes.</summary>
/// <param name="Envelope">An object with before and after; null for a tombstone.</param>
internal readonly record struct DecodedEvent(byte[]? Key, byte[]? Envelope)
{
    /// <summary>The only field of the random key that a row without one has in a compacted topic.</summary>
    public const string FillerField = "__millrace_row";

    /// <summary>Empty for a row without a key.</summary>
    public List<string> KeyFields()
    {
        var names = new List<string>();
        for (var member = new JsonMembers(Key); member.MoveNext();)
            names.Add(JsonSerializer.Deserialize<string>(member.Name) ?? "");
        names.Remove(FillerField);
        return names;
    }
}

/// <summary>What a delete has as its old row if it is made of the row's last event.</summary>
internal enum OldRow
{
    /// <summary>The event has a document instead of columns.</summary>
    None,
    Key,
    Whole,
}

/// <summary>
/// Turns a plain connector's records into those of millrace.topics.events, and reads them back. Owned by one task.
/// </summary>
internal abstract class EventFormat
{
    private readonly JsonRecords _schemas = new(withSchemas: true, replaceNull: false);

    /// <summary>The key of the last encoded event in plain JSON. No change of its schema alters these bytes.</summary>
    public ArraySegment<byte> PlainKey { get; private set; }

    /// <summary>Holds each result until the next call.</summary>
    protected JsonOutput Output { get; } = new();

    private static ReadOnlySpan<byte> EndOfSchema => "},\"payload\":"u8;

    /// <summary>Converts a row's event or tombstone. The result is valid until the next call.</summary>
    public SourceRecord Encode(string topic, ReadRecord record)
    {
        var key = Split(record.KeyBytes);
        Output.Clear();
        PlainKey = WritePlainKey(key, record);
        return Encode(topic, key, Split(record.ValueBytes), record);
    }

    /// <summary>Returns a row's event as a reader of the topic would get it.</summary>
    public ReadRecord AsPublished(string topic, ReadRecord row)
    {
        var encoded = Encode(topic, row);
        return row with { Key = encoded.Key.Array is null ? null : encoded.Key.ToArray(), Value = [.. encoded.Value] };
    }

    /// <summary>The schema of the rows in a plain connector's event; null if it has none.</summary>
    public Schema? RowSchemaOf(ReadRecord record) => record.ValueBytes.IsNull ? null
        : TrySplit(record.ValueBytes)?.Schema.Fields?.FirstOrDefault(field => field.Name == "after")?.Schema;

    public Schema? KeySchemaOf(ReadRecord record) => record.KeyBytes.IsNull ? null : TrySplit(record.KeyBytes)?.Schema;

    /// <summary>Converts a record of no table, such as the end of a transaction.</summary>
    public virtual SourceRecord EncodeOther(string topic, ReadRecord record)
    {
        Output.Clear();
        return new SourceRecord(topic, WritePlain(record.KeyBytes), WritePlain(record.ValueBytes), record.Headers);
    }

    /// <exception cref="FormatException">The record has another format.</exception>
    public abstract DecodedEvent Decode(string topic, ReadRecord published);

    /// <summary>Returns null for a record that is neither a change event nor a tombstone of this format.</summary>
    public DecodedEvent? TryDecode(string topic, ReadRecord published)
    {
        try
        {
            var change = Decode(topic, published);
            var isValidKey = change.Key is null || JsonElement.Parse(change.Key).ValueKind == JsonValueKind.Object;
            var hasRow = change.Envelope is null;
            for (var member = new JsonMembers(change.Envelope); member.MoveNext();)
                hasRow |= member.Is("after"u8);
            return isValidKey && hasRow ? change : null;
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns the value of an event that deletes the row of a published one.</summary>
    /// <param name="source">The JSON of its source block, which also gives its times.</param>
    public abstract byte[] DeleteOf(string topic, ReadRecord published, OldRow old, byte[] source);

    protected abstract SourceRecord Encode(string topic, Part? key, Part? value, ReadRecord record);

    /// <exception cref="FormatException">The bytes are not JSON with a schema.</exception>
    protected Part? Split(RecordBytes bytes) =>
        bytes.IsNull ? null : TrySplit(bytes) ?? throw new FormatException("the record is not JSON with a schema");

    protected ArraySegment<byte> WritePlainEvent(Part? value, ReadOnlySpan<byte> key, ReadRecord record)
    {
        if (value is not { } envelope)
            return default;
        var start = Output.Length;
        new PlainEvent(record.Headers) { ListsOldFields = true }
            .Write(envelope.Schema, envelope.Payload.Span, key, Output);
        return Output.Since(start);
    }

    protected DecodedEvent Decoded(Part? key, Part? value, ReadRecord published)
    {
        Output.Clear();
        return new DecodedEvent(
            key is null ? null : WritePlainKey(key, published).ToArray(),
            value is null ? null : WritePlainEvent(value, [], published).ToArray());
    }

    /// <summary>Writes an envelope in JSON again, as the delete of its new row.</summary>
    protected void WriteDelete(ReadOnlySpan<byte> envelope, ReadOnlySpan<byte> key, OldRow old, byte[] source)
    {
        Output.Raw((byte)'{');
        for (var member = new JsonMembers(envelope); member.MoveNext();)
        {
            if (member.Is("unchanged"u8))
                continue;
            member.WriteLabel(Output);
            if (member.Is("before"u8) && old != OldRow.None)
                Output.Raw(old == OldRow.Key ? key : JsonMembers.Find(envelope, "after"u8));
            else if (member.Is("before"u8) || member.Is("after"u8) || member.Is("transaction"u8))
                Output.Null();
            else
                Output.Raw(member.Is("op"u8) ? "\"d\""u8 : Restamped(member, source));
        }
        Output.Raw((byte)'}');
    }

    /// <summary>The JSON of an envelope's member in an event with another source block and its times.</summary>
    protected static ReadOnlySpan<byte> Restamped(JsonMembers member, byte[] source)
    {
        if (member.Is("source"u8))
            return source;
        return member.Name.StartsWith("\"ts_"u8) ? JsonMembers.Find(source, member.Name[1..^1]) : member.Json;
    }

    private ArraySegment<byte> WritePlainKey(Part? key, ReadRecord record)
    {
        if (key is not { } fields)
            return default;
        var start = Output.Length;
        new PlainEvent(record.Headers).WriteKey(fields.Schema, fields.Payload.Span, Output);
        return Output.Since(start);
    }

    private ArraySegment<byte> WritePlain(RecordBytes bytes)
    {
        if (bytes.IsNull)
            return default;
        var start = Output.Length;
        if (TrySplit(bytes) is { } part)
            PlainJson.WritePayload(part.Schema, part.Payload.Span, Output);
        else
            Output.Raw(bytes.Whole().AsSpan());
        return Output.Since(start);
    }

    private Part? TrySplit(RecordBytes bytes)
    {
        if (bytes.Prefix is { } shared && shared.AsSpan().EndsWith(EndOfSchema))
            return PartOf(shared, bytes.Own);
        var whole = bytes.Whole() ?? [];
        if (_schemas.PrefixOf(whole) is { } known)
            return PartOf(known, whole.AsMemory(known.Length));
        var end = whole.AsSpan().StartsWith("{\"schema\":{"u8) ? whole.AsSpan().IndexOf(EndOfSchema) : -1;
        var length = end + EndOfSchema.Length;
        return end < 0 ? null : PartOf(whole[..length], whole.AsMemory(length));
    }

    private Part? PartOf(byte[] prefix, ReadOnlyMemory<byte> rest) =>
        rest.Length > 1 && _schemas.SchemaOf(prefix) is { } schema ? new Part(schema, rest[..^1]) : null;

    /// <summary>A key or value as Kafka Connect's JsonConverter writes it.</summary>
    protected readonly record struct Part(Schema Schema, ReadOnlyMemory<byte> Payload);
}
