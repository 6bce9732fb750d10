using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Journal;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Rules;

/// <summary>Reads the journal's changes for a rule, and makes the rule's own events. Owned by one task.</summary>
internal sealed class StoreEvents
{
    private readonly ChangeValues _values = new();
    private readonly ChangeReader _reader = new(placeholder: "");
    private readonly JsonOutput _buffer = new();

    public static byte[]? HeaderOf(ChangeEntry entry, string name) =>
        (entry.Row?.Headers ?? entry.Record.Headers).FirstOrDefault(header => header.Key == name).Value;

    /// <summary>Null for a tombstone.</summary>
    public Struct? EnvelopeOf(ChangeEntry entry) => _values.ValueOf(entry).Value.Struct;

    /// <summary>The schema of the rows, which for a migration is that after it.</summary>
    public Schema? RowSchemaOf(ChangeEntry entry) =>
        _values.ValueOf(entry).Schema?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema;

    /// <summary>The new row has its unchanged and verbatim values marked.</summary>
    public Change Read(ChangeEntry entry) => ChangeReader.Read(_reader.MarkUnchanged(
        ChangeReader.MarkVerbatim(_values.ValueOf(entry).Value, HeaderOf(entry, ChangeReader.VerbatimHeader)),
        HeaderOf(entry, ChangeReader.UnchangedHeader)));

    public ChangeEntry UpsertOf(ExtendedTable table, Value[] row) => table.UpsertOf(row, _buffer);

    /// <param name="row">Needs only the key's values.</param>
    public ChangeEntry DeleteOf(ExtendedTable table, Value[] row)
    {
        var upsert = UpsertOf(table, row);
        return upsert with { Record = upsert.Record with { Value = null } };
    }

    /// <summary>An update that leaves all columns but some as the target has them.</summary>
    public ChangeEntry UpdateOf(ExtendedTable table, Value[] row, IEnumerable<string> changed)
    {
        var upsert = UpsertOf(table, row);
        var envelope = EnvelopeOf(upsert) ?? throw new InvalidOperationException("An upsert has no envelope.");
        var unchanged = table.Fields.Select(it => it.Name).Except(table.Key).Except(changed).ToList();
        var update = envelope.With(envelope.Schema, "op", Value.Of("u"));
        var record = upsert.Record with
        {
            ValueBytes = BytesOf(update, upsert.Record.ValueBytes.Prefix),
            Headers = [new(ChangeReader.UnchangedHeader, JsonSerializer.SerializeToUtf8Bytes(unchanged))],
        };
        return upsert with { Record = record };
    }

    public RecordBytes BytesOf(Struct envelope, byte[]? prefix)
    {
        _buffer.Clear();
        Value.Of(envelope).WriteJson(_buffer);
        _buffer.Raw((byte)'}');
        return new RecordBytes(_buffer.ToArray(), prefix);
    }
}
