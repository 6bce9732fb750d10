using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Admin.Records;

/// <summary>The detected format of a key or value.</summary>
public enum DecodedKind
{
    /// <summary>Null. A null value is a tombstone.</summary>
    Null,
    Text,
    Json,

    /// <summary>A row change in Debezium's form.</summary>
    Debezium,

    /// <summary>Avro, Protobuf or JSON with Confluent's schema registry header.</summary>
    Registry,

    /// <summary>A whole number of 4 or 8 bytes, as Java's serializers write it.</summary>
    Number,

    /// <summary>A record of one of Kafka's own topics, as JSON.</summary>
    Internal,

    /// <summary>Anything else, in hexadecimal.</summary>
    Binary,
}

/// <summary>A key or value formatted for display.</summary>
public sealed record DecodedValue(DecodedKind Kind, string Text)
{
    public DebeziumChange? Debezium { get; init; }

    /// <summary>The schema id, if the kind is <see cref="DecodedKind.Registry"/>.</summary>
    public int? SchemaId { get; init; }
}

/// <summary>A row change: its operation (c, u, d, r, t or m) and the readable JSON of its parts, each null if absent.
/// </summary>
public sealed record DebeziumChange(string Operation, string? Before, string? After, string? Source)
{
    /// <summary>What a pipeline's migration does, such as "adds column due"; null for any other event.</summary>
    public string? Migration { get; init; }
}

/// <summary>
/// Detects the format of keys and values. JSON keeps its original text, so that no number is rounded.
/// </summary>
public static class RecordText
{
    private const int RegistryHeader = 5;

    /// <param name="bytes">A key or value.</param>
    /// <param name="topic">The record's topic. Values of internal topics cannot be decoded without their keys.</param>
    /// <param name="isKey">True for a key, false for a value.</param>
    public static DecodedValue Decode(byte[]? bytes, string topic, bool isKey)
    {
        if (bytes is null)
            return new DecodedValue(DecodedKind.Null, "null");
        if (isKey && InternalRecords.Decode(topic, bytes, null) is { } known)
            return new DecodedValue(DecodedKind.Internal, $"{known.Type} {known.Key}");
        var span = bytes.AsSpan();
        if (span is [(byte)'{' or (byte)'[', ..] && Json(bytes) is { } json)
            return json;
        if (Utf8.IsValid(span) && !HasControls(span))
            return new DecodedValue(DecodedKind.Text, Encoding.UTF8.GetString(span));
        if (span.Length is sizeof(int) or sizeof(long))
            return new DecodedValue(DecodedKind.Number, (span.Length == sizeof(int)
                ? BinaryPrimitives.ReadInt32BigEndian(span) : BinaryPrimitives.ReadInt64BigEndian(span))
                .ToString(CultureInfo.InvariantCulture));
        if (span.Length > RegistryHeader && span[0] == 0)
            return new DecodedValue(DecodedKind.Registry, Convert.ToHexStringLower(span[RegistryHeader..]))
            {
                SchemaId = BinaryPrimitives.ReadInt32BigEndian(span[1..]),
            };
        return new DecodedValue(DecodedKind.Binary, Convert.ToHexStringLower(span));
    }

    /// <summary>Decodes a record's key and value, including those of internal topics.</summary>
    public static (DecodedValue Key, DecodedValue Value) Decode(ReadRecord record, string topic)
    {
        if (InternalRecords.Decode(topic, record.Key, record.Value) is not { } known)
            return (Opened(record.KeyJson) ?? Decode(record.Key, topic, isKey: true),
                WithNotes(Opened(record.ValueJson) ?? Decode(record.Value, topic, isKey: false), record));
        return (new DecodedValue(DecodedKind.Internal, known.Key is null ? known.Type : $"{known.Type} {known.Key}"),
            record.Value is null ? new DecodedValue(DecodedKind.Null, "null")
                : new DecodedValue(DecodedKind.Internal, known.Value ?? Convert.ToHexStringLower(record.Value)));
    }

    /// <summary>The readable JSON of a row or a key, without its schema; null if it is no JSON object.</summary>
    public static string? RowOf(DecodedValue part) => part.Kind == DecodedKind.Json
        && JsonChanges.Read(Encoding.UTF8.GetBytes(part.Text)).Struct is { } row ? JsonChanges.Readable(row) : null;

    /// <summary>Wraps JSON that was decoded with a schema. A JSON string is shown as plain text.</summary>
    private static DecodedValue? Opened(byte[]? json) => json is [(byte)'"', ..]
        ? new DecodedValue(DecodedKind.Text, JsonSerializer.Deserialize<string>(json)!)
        : json is null ? null : Json(json);

    /// <summary>Decodes JSON; returns null if the bytes are not valid JSON.</summary>
    internal static DecodedValue? Json(byte[] bytes)
    {
        try
        {
            using var document = JsonDocument.Parse(bytes);
            CheckStrings(document.RootElement);
            var text = Encoding.UTF8.GetString(bytes);
            return Change(bytes, null) is { } change
                ? new DecodedValue(DecodedKind.Debezium, text) { Debezium = change }
                : new DecodedValue(DecodedKind.Json, text);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>
    /// Rejects unpaired surrogates such as "\ud800", which the parser accepts but cannot convert to a string.
    /// </summary>
    /// <exception cref="InvalidOperationException">A string has an unpaired surrogate.</exception>
    private static void CheckStrings(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.String)
            value.GetString();
        else if (value.ValueKind == JsonValueKind.Array)
            foreach (var item in value.EnumerateArray())
                CheckStrings(item);
        else if (value.ValueKind == JsonValueKind.Object)
            foreach (var (name, field) in value.EnumerateObject().Select(property => (property.Name, property.Value)))
                CheckStrings(field);
    }

    /// <summary>Reads a change again if its record has more to say: a registry's schema, or our headers.</summary>
    private static DecodedValue WithNotes(DecodedValue value, ReadRecord record)
    {
        var hasNotes = record.ValueWithSchema is not null
            || record.Headers.Any(
                it => it.Key is ChangeReader.UnchangedHeader or ChangeReader.VerbatimHeader or Migration.Header);
        if (!hasNotes || value.Kind is not (DecodedKind.Json or DecodedKind.Debezium)
            || !value.Text.Contains("\"op\"", StringComparison.Ordinal))
            return value;
        var change = Change(record.ValueWithSchema?.Invoke() ?? record.ValueJson ?? record.Value!, record);
        return value with { Kind = change is null ? DecodedKind.Json : DecodedKind.Debezium, Debezium = change };
    }

    private static DebeziumChange? Change(byte[] json, ReadRecord? record)
    {
        if (json.AsSpan().IndexOf("\"op\""u8) < 0 || JsonChanges.EventOf(Marked(JsonChanges.Read(json), record))
            is not { } change)
            return null;
        return new DebeziumChange(change.Code!, Part(change.Before),
            Part(change.Row) ?? (change.Document.IsNull ? null : Encoding.UTF8.GetString(change.Document.ToJson())),
            Part(change.Source))
        {
            Migration = record?.Header(Migration.Header) is { } header ? MigrationText.Of(header) : null,
        };

        static string? Part(Struct? part) => part is null ? null : JsonChanges.Readable(part);
    }

    private static Value Marked(Value value, ReadRecord? record)
    {
        try
        {
            return ChangeReader.MarkVerbatim(
                ChangeReader.Default.MarkUnchanged(value, record?.Header(ChangeReader.UnchangedHeader)),
                record?.Header(ChangeReader.VerbatimHeader));
        }
        catch (FormatException)
        {
            return value; // Another producer has written the header.
        }
    }

    /// <summary>Returns whether the bytes contain control characters other than tabs and line breaks.</summary>
    private static bool HasControls(ReadOnlySpan<byte> bytes)
    {
        foreach (var one in bytes)
        {
            if (one is < (byte)' ' and not ((byte)'\t' or (byte)'\n' or (byte)'\r') or 0x7f)
                return true;
        }

        return false;
    }
}
