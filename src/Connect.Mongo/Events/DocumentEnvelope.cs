using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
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
        output.Raw("{\"before\":"u8);
        Write(table, change.Before, Collections.Document,
            change.BeforeKind == BeforeKind.Full && operation is Operation.Update or Operation.Delete, output);
        output.Raw(",\"after\":"u8);
        var hasDocument = Write(table, change.After, Collections.Document,
            operation is not (Operation.Delete or Operation.Truncate), output);
        var hints = ExtendedJson.TakeHints();
        output.Raw(",\"updateDescription\":"u8);
        Write(table, change.After, Collections.Update, operation == Operation.Update, output);
        var isPartial = operation == Operation.Update && !hasDocument;
        hints = hasDocument ? hints : isPartial ? ExtendedJson.TakeHints() : null;
        _header = isPartial && looksUp ? RecordHeader.Text(DocumentEvents.DeletedHeader, "true")
            : hints is null ? null : RecordHeader.Text(TypeHints.Header, hints);
        _source.WriteSource(table.Schema, table.Table, position, output);
        output.Raw(",\"op\":\""u8);
        output.Raw((byte)operation);
        output.Raw("\",\"ts_ms\":"u8);
        output.Long(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        SourceBlock.WriteTransaction(position, output);
        output.Raw(table.ValuePrefix.Length > 0 ? "}}"u8 : "}"u8);
    }

    /// <summary>Returns whether it has written a value instead of null.</summary>
    private static bool Write(TableSchema table, Row row, int column, bool applies, JsonOutput output)
    {
        var hasValue = applies && row.Kind(column) == ValueKind.Text;
        if (hasValue)
            table.Row[column].Type.Write(row.Text(column), output);
        else
            output.Null();
        return hasValue;
    }
}
