using System.Text;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Changes;

/// <summary>
/// Makes the entries of a table whose rows a rule has derived, so that any target takes them for the journal's. Their
/// source block has only the table's names. Thread-safe.
/// </summary>
internal sealed class DerivedRows : IRowEvents
{
    private static readonly Schema SourceBlock = Schema.Struct("source", null,
        new Field("db", Schema.String), new Field("schema", Schema.String), new Field("table", Schema.String));

    private static readonly ReadRecord Blank = new(0, 0, DateTimeOffset.UnixEpoch, null, null, []);

    /// <summary>No time of reading, and no place in the source.</summary>
    private static readonly byte[] NoOrigin = new byte[4];

    [ThreadStatic]
    private static JsonOutput? _buffer;

    private readonly JournalTable _table;
    private readonly Schema _key;
    private readonly Schema _row;
    private readonly Schema _envelope;
    private readonly Value _source;
    private readonly RowDefinition _definition;

    public DerivedRows(JournalTable table, Schema key, Schema row)
    {
        (_table, _key, _row) = (table, key, row);
        _envelope = Schema.Struct($"{table.Topic}.Envelope", null, new Field("before", row), new Field("after", row),
            new Field("source", SourceBlock), new Field("op", Schema.String));
        var schema = Value.Of(table.Schema);
        _source = Value.Of(new Struct(SourceBlock, [schema, schema, Value.Of(table.Name)]));
        _definition = new RowDefinition(new ChannelName(table.Topic, table.Schema, table.Name),
            TableSchema.SchemaPrefix(key), TableSchema.SchemaPrefix(_envelope), NoTypesOf(key), NoTypesOf(row));
        byte[] control = [.. EnvelopeOf(ChangeOperation.Control, after: null).ToJson(), (byte)'}'];
        Skipped =
            new ChangeEntry(table, table.Topic, Blank with { ValueBytes = new(control, _definition.ValuePrefix) });

        static string[] NoTypesOf(Schema fields) => [.. (fields.Fields ?? []).Select(_ => "")];
    }

    /// <summary>An entry that changes no row.</summary>
    public ChangeEntry Skipped { get; }

    /// <summary>The entry of a migration that leads to this table.</summary>
    public ChangeEntry EntryOf(Migration migration, long offset) => Skipped with
    {
        Record = Skipped.Record with
        {
            Offset = offset,
            Headers = [new(Migration.Header, Encoding.UTF8.GetBytes(migration.ToJson()))],
        },
        Migration = migration,
    };

    /// <param name="row">The old row of a delete, or else the new one; null for a tombstone.</param>
    public ChangeEntry EntryOf(ChangeOperation operation, Struct key, Struct? row)
    {
        var output = EmptyBuffer();
        WriteCells(key, output);
        var keyLength = output.Length;
        var after = operation == ChangeOperation.Delete ? null : row;
        if (row is not null)
        {
            output.Raw((byte)Change.CodeOf(operation)[0]);
            WriteRow(after is null ? row : null, output);
            WriteRow(after, output);
        }

        var bytes = output.ToArray();
        var value = row is null ? default(ReadOnlyMemory<byte>) : bytes.AsMemory(keyLength..);
        var headers = ValueHeaders.Of(key, after);
        var stored = new StoredRow(_definition, bytes.AsMemory(..keyLength), NoOrigin, value, headers, this)
        {
            Time = Blank.Timestamp,
            IsDerived = true,
        };
        return new ChangeEntry(_table, stored);
    }

    /// <summary>The record by which a sink's reader finds a row.</summary>
    /// <param name="topic">The table's topic after the sink's transforms.</param>
    public SinkRecord LookupOf(Struct key, Struct row, string topic) => new(
        new(_table.Topic, 0), Blank, (_key, Value.Of(key)), (_envelope, EnvelopeOf(ChangeOperation.Read, row)))
    {
        Topic = topic,
    };

    ReadRecord IRowEvents.EventOf(StoredRow row)
    {
        var record = Blank with { KeyBytes = KeyOf(row), Headers = row.Headers };
        if (row.Value.IsEmpty)
            return record;
        var (output, parts, labels) = (EmptyBuffer(), row.Parts, _envelope.Labels);
        output.Raw((byte)'{');
        output.Raw(labels[0]);
        CellValues.WriteJson(Cell.Take(ref parts), _row, output);
        output.Raw(labels[1]);
        CellValues.WriteJson(Cell.Take(ref parts), _row, output);
        output.Raw(labels[2]);
        _source.WriteJson(output);
        output.Raw(labels[3]);
        output.String([(byte)row.Operation]);
        output.Raw("}}"u8);
        return record with { ValueBytes = new RecordBytes(output.ToArray(), _definition.ValuePrefix) };
    }

    public RecordBytes KeyOf(StoredRow row)
    {
        var output = EmptyBuffer();
        CellValues.WriteRow(row.Key, _key, output);
        output.Raw((byte)'}');
        return new RecordBytes(output.ToArray(), _definition.KeyPrefix);
    }

    (byte[] Source, byte[] Transaction) IRowEvents.BlocksOf(StoredRow row) => (_source.ToJson(), []);

    (RecordBytes Key, RecordBytes Value) IRowEvents.BoundaryOf(bool isEnd, byte[] content) =>
        throw new NotSupportedException("Derived rows have no transactions of their own.");

    private static JsonOutput EmptyBuffer()
    {
        (_buffer ??= new JsonOutput()).Clear();
        return _buffer;
    }

    private static void WriteRow(Struct? row, JsonOutput output)
    {
        var place = Cell.Begin(output);
        if (row is not null)
            WriteCells(row, output);
        Cell.End(place, row is null ? CellKind.Null : CellKind.Row, output);
    }

    private static void WriteCells(Struct row, JsonOutput output)
    {
        var fields = row.Schema.Fields ?? [];
        var values = row.Values.AsSpan();
        for (var i = 0; i < values.Length; i++)
            CellValues.Write(values[i], fields[i].Schema, output);
    }

    private Value EnvelopeOf(ChangeOperation operation, Struct? after) =>
        Value.Of(new Struct(_envelope, [default, Value.Of(after), _source, Value.Of(Change.CodeOf(operation))]));
}
