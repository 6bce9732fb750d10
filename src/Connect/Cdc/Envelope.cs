using System.Buffers.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>Debezium's envelope around row changes, written directly as JSON. Owned by one task.</summary>
internal class Envelope(ISourceBlock source)
{
    public static readonly Schema TransactionSchema = Schema.Struct("event.block", 1,
        Required("id", Schema.String), Required("total_order", Schema.Int64),
        Required("data_collection_order", Schema.Int64)).AsOptional();

    private readonly JsonOutput _now = new();
    private long _readMs = -1; // snapshot rows share one timestamp per millisecond

    public static Schema SchemaOf(string topic, Schema row, Schema source) => Schema.Struct($"{topic}.Envelope", 2,
        new Field("before", row), new Field("after", row), Required("source", source),
        new Field("transaction", TransactionSchema), Required("op", Schema.String),
        Optional("ts_ms", Schema.Int64), Optional("ts_us", Schema.Int64), Optional("ts_ns", Schema.Int64));

    /// <summary>
    /// Writes one event. <paramref name="operation"/> differs from the change's own when a key change is published as a
    /// delete and a create.
    /// </summary>
    public virtual void Write(TableSchema table, RowChange change, Operation operation, in SourcePosition position,
        JsonOutput output)
    {
        output.Raw(table.ValuePrefix);
        if (HasOldRow(change, operation))
        {
            output.Raw("{\"before\":"u8);
            table.WriteRow(change.Before, change.BeforeKind, null, output);
            output.Raw(",\"after\":"u8);
        }
        else
        {
            output.Raw("{\"before\":null,\"after\":"u8);
        }
        if (operation is Operation.Delete or Operation.Truncate or Operation.Migration)
            output.Null();
        else
            table.WriteRow(change.After, BeforeKind.None, change.Before, output);
        source.WriteSource(table.Schema, table.Table, position, output);
        source.WriteTransaction(position, output);
        WriteEnd(table, operation, output);
    }

    /// <summary>Writes a journal's cell for each field of the envelope that has rows, in the schema's order.</summary>
    public virtual void WriteCells(TableSchema table, RowChange change, Operation operation, JsonOutput output)
    {
        if (HasOldRow(change, operation))
            table.WriteRowCell(change.Before, change.BeforeKind, null, output);
        else
            Cell.Write(CellKind.Null, [], output);
        if (operation == Operation.Delete)
            Cell.Write(CellKind.Null, [], output);
        else
            table.WriteRowCell(change.After, BeforeKind.None, change.Before, output);
    }

    /// <summary>Returns the headers with those of the event that was written last.</summary>
    public virtual RecordHeader[] AddHeaders(RecordHeader[] headers) => headers;

    /// <summary>Writes op and the timestamps, and closes the event.</summary>
    protected void WriteEnd(TableSchema table, Operation operation, JsonOutput output)
    {
        output.Raw(",\"op\":\""u8);
        output.Raw((byte)operation);
        if (operation != Operation.Read || Environment.TickCount64 != _readMs)
        {
            _readMs = Environment.TickCount64;
            _now.Clear();
            WriteNow(_now);
        }
        output.Raw(_now.Written);
        output.Raw(table.ValuePrefix.Length > 0 ? "}}"u8 : "}"u8);
    }

    private static bool HasOldRow(RowChange change, Operation operation) =>
        change.BeforeKind != BeforeKind.None && operation is Operation.Update or Operation.Delete;

    /// <summary>Writes ts_ms, ts_us and ts_ns, formatting their shared digits once.</summary>
    private static void WriteNow(JsonOutput output)
    {
        Span<byte> digits = stackalloc byte[20];
        var nanoseconds = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;
        Utf8Formatter.TryFormat(nanoseconds, digits, out var length);
        output.Raw("\",\"ts_ms\":"u8);
        output.Raw(digits[..(length - 6)]);
        output.Raw(",\"ts_us\":"u8);
        output.Raw(digits[..(length - 3)]);
        output.Raw(",\"ts_ns\":"u8);
        output.Raw(digits[..length]);
    }

    private static Field Required(string name, Schema schema) => new(name, schema);

    private static Field Optional(string name, Schema schema) => new(name, schema.AsOptional());
}
