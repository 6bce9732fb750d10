using Avro;
using Avro.File;
using Avro.Generic;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Types;
using Decoder = Avro.IO.Decoder;
using Value = Millrace.Schemas.Data.Value;

namespace Millrace.Connect.Objects.Formats;

/// <summary>
/// Reads Iceberg's manifests and manifest lists as rows of cells. Fields are matched by id, because their names differ
/// between writers. A struct column without children gets all of the file's fields.
/// </summary>
internal sealed class AvroInput(Column root, Schema schema) : DatumReader<Value>
{
    public Schema ReaderSchema => schema;

    public Schema WriterSchema => schema;

    public static List<Value> Read(Column root, byte[] file)
    {
        using var stream = new MemoryStream(file);
        using var reader = DataFileReader<Value>.OpenReader(stream, null, (written, _) => new AvroInput(root, written));
        return [.. reader.NextEntries];
    }

    public Value Read(Value reuse, Decoder decoder) => Read(root, schema, decoder);

    private static Value Read(Column? column, Schema type, Decoder decoder)
    {
        switch (type)
        {
            case LogicalSchema logical:
                return Read(column, logical.BaseSchema, decoder);
            case UnionSchema union:
                return Read(column, union[decoder.ReadUnionIndex()], decoder);
            case RecordSchema record:
                return ReadRecord(column?.Children ?? [], record, decoder);
            case FixedSchema { Size: var size }:
                var bytes = new byte[size];
                decoder.ReadFixed(bytes);
                return Value.OfBytes(bytes);
            case ArraySchema array:
                var element = column?.Kind == LogicalKind.Map ? column : column?.Children[0];
                var items = new List<Value>();
                for (var count = decoder.ReadArrayStart(); count > 0; count = decoder.ReadArrayNext())
                {
                    while (count-- > 0)
                        items.Add(Read(element, array.ItemSchema, decoder));
                }
                return Value.OfItems([.. items]);
        }
        return type.Tag switch
        {
            Schema.Type.Null => default,
            Schema.Type.Boolean => Value.Of(decoder.ReadBoolean()),
            Schema.Type.Int or Schema.Type.Long => Value.Of(decoder.ReadLong()),
            Schema.Type.Float => Value.OfFloat(decoder.ReadFloat()),
            Schema.Type.Double => Value.OfDouble(decoder.ReadDouble()),
            Schema.Type.String => Value.OfUtf8(decoder.ReadBytes()),
            Schema.Type.Bytes => Value.OfBytes(decoder.ReadBytes()),
            _ => throw new InvalidDataException($"a manifest has a field of the unexpected type {type.Tag}"),
        };
    }

    private static Value ReadRecord(Column[] columns, RecordSchema record, Decoder decoder)
    {
        var cells = new Value[columns.Length > 0 ? columns.Length : record.Count];
        foreach (var field in record.Fields)
        {
            var id = int.TryParse(field.GetProperty("field-id"), out var number) ? number : -1;
            var at = columns.Length > 0 ? Array.FindIndex(columns, column => column.Id == id) : field.Pos;
            var cell = Read(columns.ElementAtOrDefault(at), field.Schema, decoder);
            if (at >= 0)
                cells[at] = cell;
        }
        return Value.OfItems(cells);
    }
}
