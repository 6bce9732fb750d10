using Millrace.Schemas.Changes;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Reads values in Avro, Protobuf and JSON Schema, through their converter.</summary>
internal sealed class RegistryValue(Relation relation, RowFields fields) : RecordValue(relation, fields)
{
    private readonly RegistryRecords _records = new(relation, relation.Topic!, isKey: false);

    protected override ChangeOperation ReadValue(ReadOnlySpan<byte> value, bool hasKey, Datum[] row)
    {
        var (schema, content) = _records.Read(value);
        if (content.IsNull)
            return ChangeOperation.Delete;
        var record = content.Struct ?? throw new FormatException("the value is not a record");
        if (Relation.IsDebezium)
            return ReadEvent(record, LogicalMapping.RowOf(Relation, schema), hasKey, row);
        var operation = OperationOfRow(record);
        Fields = Needed.Read(record, row);
        return operation;
    }
}
