using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Mongo.Events;

/// <summary>Debezium's envelope for MongoDB, in which documents are strings of extended JSON.</summary>
/// <param name="source">Writes the source block.</param>
/// <param name="looksUp">Whether an update has its whole document unless that has been deleted since.</param>
internal sealed class DocumentEnvelope(SourceBlock source, bool looksUp) : Envelope(source)
{
    private readonly SourceBlock _source = source;
    private RecordHeader? _header;

    public override RecordHeader[] AddHeaders(RecordHeader[] headers) =>
        _header is { } header ? [.. headers, header] : headers;

    public override void Write(
        TableSchema table, RowChange change, Operation operation, in SourcePosition position, JsonOutput output)
    {
        output.Raw(table.ValuePrefix);
        WriteDocuments(table, change, operation, asCells: false, output);
        _source.WriteSource(table.Schema, table.Table, position, output);
        output.Raw(",\"op\":\""u8);
        output.Raw((byte)operation);
        output.Raw("\",\"ts_ms\":"u8);
        output.Long(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        _source.WriteTransaction(position, output);
        output.Raw(table.ValuePrefix.Length > 0 ? "}}"u8 : "}"u8);
    }

    public override void WriteCells(TableSchema table, RowChange change, Operation operation, JsonOutput output) =>
        WriteDocuments(table, change, operation, asCells: true, output);

    private void WriteDocuments(
        TableSchema table, RowChange change, Operation operation, bool asCells, JsonOutput output)
    {
        Write("{\"before\":"u8, change.Before, Collections.Document,
            change.BeforeKind == BeforeKind.Full && operation is Operation.Update or Operation.Delete);
        var hasDocument = Write(",\"after\":"u8, change.After, Collections.Document,
            operation is not (Operation.Delete or Operation.Truncate));
        var hints = ExtendedJson.TakeHints();
        Write(",\"updateDescription\":"u8, change.After, Collections.Update, operation == Operation.Update);
        var isPartial = operation == Operation.Update && !hasDocument;
        hints = hasDocument ? hints : isPartial ? ExtendedJson.TakeHints() : null;
        _header = isPartial && looksUp ? RecordHeader.Text(DocumentEvents.DeletedHeader, "true")
            : hints is null ? null : RecordHeader.Text(TypeHints.Header, hints);

        // Returns whether it has written a value instead of null.
        bool Write(ReadOnlySpan<byte> member, Row row, int column, bool applies)
        {
            var hasValue = applies && row.Kind(column) == ValueKind.Text;
            if (!asCells)
                output.Raw(member);
            switch (asCells, hasValue)
            {
                case (true, true): RowCells.WriteValue(table.Row[column].Type, row.Text(column), output); break;
                case (true, false): Cell.Write(CellKind.Null, [], output); break;
                case (false, true): table.Row[column].Type.Write(row.Text(column), output); break;
                default: output.Null(); break;
            }
            return hasValue;
        }
    }
}
