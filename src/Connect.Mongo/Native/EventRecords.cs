using System.Text;
using Millrace.Connect.Cdc.Records;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Sinks;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>Turns change events into records, and writes them. Owned by one task.</summary>
internal sealed class EventRecords(NativeSettings settings, RecordOutput output)
{
    private const string Skipped = "document_skipped";
    private readonly bool _onlyDocuments = settings.Config[NativeProperties.PublishFullDocumentOnly];
    private readonly bool _hasTombstones = settings.Config[NativeProperties.TombstoneOnDelete];
    private readonly bool _keysByDocument = settings.Config[NativeProperties.DocumentKeyAsKey];

    /// <exception cref="ConnectorException">The event has no topic, or does not fit its schema.</exception>
    public ValueTask WriteAsync(ReadOnlySpan<byte> change, CancellationToken cancellation) =>
        RecordOf(change) is { } record ? output.WriteAsync(record, cancellation) : default;

    /// <summary>Whether an event says no more than that the stream has ended, as invalidate does.</summary>
    private static bool IsEmpty(ReadOnlySpan<byte> change)
    {
        for (var fields = new RawFields(change); fields.Next();)
        {
            if (Encoding.UTF8.GetString(fields.Name) is not ("_id" or "operationType" or "clusterTime" or "wallTime"))
                return RawFields.Find(change, "operationType"u8).Text.SequenceEqual("invalidate"u8);
        }
        return true;
    }

    private static byte[] DocumentOf(ReadOnlySpan<byte> field) =>
        [.. BitConverter.GetBytes(field.Length + 5), .. field, 0];

    private static Value Relaxed(ReadOnlySpan<byte> document) =>
        Value.OfUtf8(ExtendedJson.Of(BsonType.Document, document, JsonForm.Update).ToArray());

    private ConnectRecord? RecordOf(ReadOnlySpan<byte> change)
    {
        var place = RawFields.Find(change, "ns"u8).Document;
        var database = Encoding.UTF8.GetString(RawFields.Find(place, "db"u8).Text);
        if (database.Length == 0)
            return IsEmpty(change) ? null
                : throw new ConnectorException("an event has no ns.db, and so no topic", "let pipeline keep ns");
        var topic = settings.Topics.Of(database, Encoding.UTF8.GetString(RawFields.Find(place, "coll"u8).Text));
        var full = RawFields.Find(change, "fullDocument"u8);
        var value = _onlyDocuments ? full.Document : change;
        if (value.IsEmpty && !(_hasTombstones && full.Field.IsEmpty))
            return null;
        var key = settings.Keys.HasSchema ? change
            : _keysByDocument && RawFields.Find(change, "documentKey"u8).Document is { IsEmpty: false } own ? own
            : DocumentOf(RawFields.Find(change, "_id"u8).Field);
        try
        {
            var (keySchema, keyValue) = settings.Keys.Of(key);
            var record = new ConnectRecord(topic) { KeySchema = keySchema, Key = keyValue };
            if (value.IsEmpty)
                return record;
            var (schema, converted) = settings.Values.Of(value);
            return record with { ValueSchema = schema, Value = converted };
        }
        catch (FormatException e)
        {
            return Refused($"a document for {topic} does not fit its schema: {e.Message}", key, value);
        }
    }

    private ConnectRecord? Refused(string problem, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        const string Remedy = "change output.schema.key, output.schema.value or the output format";
        if (!settings.ToleratesErrors)
            throw new ConnectorException(problem, $"{Remedy}, allow {Losses.Property}=rounding, or skip such "
                + "documents with mongo.errors.tolerance=all");
        output.Report(finding => finding.Name == Skipped,
            [new Finding(Skipped, $"{problem}; it was skipped", Remedy) { Severity = Severity.Hint }]);
        return settings.DeadLetterTopic.Length == 0 ? null : new ConnectRecord(settings.DeadLetterTopic)
        {
            KeySchema = Schema.String,
            Key = Relaxed(key),
            ValueSchema = Schema.String,
            Value = value.IsEmpty ? Value.Of("{}") : Relaxed(value),
        };
    }
}
