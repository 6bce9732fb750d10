using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Reads values in Avro, Protobuf and JSON Schema, through their converter.</summary>
internal sealed class RegistryValue(Relation relation, RowFields fields) : RecordValue(relation, fields)
{
    private readonly RegistryRecords _records = new(relation, relation.Topic!, isKey: false);

    protected override ChangeOperation ReadValue(ReadOnlySpan<byte> value, bool hasKey, Datum[] row)
    {
        var content = _records.Read(value).Value;
        if (content.IsNull)
            return ChangeOperation.Delete;
        var record = content.Struct ?? throw new FormatException("the value is not a record");
        if (Relation.IsDebezium)
            return ReadEvent(record, hasKey, row);
        var operation = OperationOfRow(record);
        Fields = Needed.Read(record, row);
        return operation;
    }

    private ChangeOperation ReadEvent(Struct envelope, bool hasKey, Datum[] row)
    {
        var change = ChangeReader.Read(Value.Of(envelope));
        if (!change.IsEnvelope)
            return change.Operation == ChangeOperation.Control ? change.Operation : throw IsNoEnvelope();
        IsEvent = true;
        if (change.Source?["ts_ms"] is { Kind: DataKind.Integer } time)
            SourceTime = time.AsInt64;
        if (change.Transaction is { } place)
            Transaction = new TransactionPlace(
                change.Source?["name"].Text ?? "", change.Source?["table"].Text ?? change.Source?["collection"].Text,
                TransactionPlace.IdOf(place["id"].Text ?? ""), place["total_order"].AsInt64);
        if (change.Row is { } after)
            Fields = Needed.Read(after, row);
        else if (!change.Document.IsNull)
            Documents.Read(change.Document.Text!, row);
        else if (change.Operation == ChangeOperation.Update && envelope.Child("updateDescription") is { } update)
            Documents.ReadUpdate(update, row);
        else if (NeedsRow(change.Operation))
            throw LacksRow();
        else if (!hasKey && change.Before is { } before)
            Needed.Read(before, row);
        return change.Operation;
    }
}
