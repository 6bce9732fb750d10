using System.Numerics;
using System.Text.Json.Nodes;
using Avro.File;
using Avro.Generic;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Encoder = Avro.IO.Encoder;

namespace Millrace.Connect.Objects.Formats;

/// <summary>Writes rows of cells as an Avro container file.</summary>
internal sealed class AvroOutput : DatumWriter<Value>
{
    private readonly Column _root;
    private int _records;

    private AvroOutput(Column root)
    {
        _root = root;
        Schema = new SchemaText(TypeOf(root).ToJsonString());
    }

    public Avro.Schema Schema { get; }

    public static byte[] Write(
        Column root, IEnumerable<Value> rows, bool deflates, params IEnumerable<(string Key, string Value)> metadata)
    {
        using var file = new MemoryStream();
        var codec = Codec.CreateCodec(deflates ? Codec.Type.Deflate : Codec.Type.Null);
        using (var writer = DataFileWriter<Value>.OpenWriter(new AvroOutput(root), file, codec))
        {
            foreach (var (key, value) in metadata)
                writer.SetMeta(key, value);
            foreach (var row in rows)
                writer.Append(row);
        }
        return file.ToArray();
    }

    public void Write(Value datum, Encoder encoder) => WritePresent(_root, datum, encoder);

    private static void WriteCell(Column column, Value cell, Encoder encoder)
    {
        if (!column.IsRequired)
            encoder.WriteUnionIndex(cell.IsNull ? 0 : 1);
        if (!cell.IsNull)
            WritePresent(column, cell, encoder);
    }

    private static void WritePresent(Column column, Value cell, Encoder encoder)
    {
        switch (column.Kind)
        {
            case LogicalKind.Boolean: encoder.WriteBoolean(cell.AsBoolean); break;
            case LogicalKind.Float when column.Type.Bits == 32: encoder.WriteFloat((float)cell.AsDouble); break;
            case LogicalKind.Float: encoder.WriteDouble(cell.AsDouble); break;
            case LogicalKind.Decimal when !column.IsWideDecimal:
                encoder.WriteBytes(new BigInteger(cell.AsInt64).ToByteArray(isBigEndian: true));
                break;
            case LogicalKind.Struct: WriteChildren(column, cell, encoder); break;
            case LogicalKind.Array or LogicalKind.Map: WriteItems(column, cell.Items, encoder); break;
            case var _ when cell.Kind == DataKind.Integer: encoder.WriteLong(cell.AsInt64); break;
            default: encoder.WriteBytes((cell.Kind == DataKind.String ? cell.Utf8 : cell.AsBytes).ToArray()); break;
        }
    }

    private static void WriteChildren(Column column, Value cell, Encoder encoder)
    {
        for (var i = 0; i < column.Children.Length; i++)
            WriteCell(column.Children[i], cell.At(i), encoder);
    }

    /// <summary>Avro encodes a map as it does an array of pairs.</summary>
    private static void WriteItems(Column column, IReadOnlyList<Value> items, Encoder encoder)
    {
        encoder.WriteArrayStart();
        encoder.SetItemCount(items.Count);
        foreach (var item in items)
        {
            encoder.StartItem();
            if (column.Kind == LogicalKind.Array)
                WriteCell(column.Children[0], item, encoder);
            else
                WriteChildren(column, item, encoder);
        }
        encoder.WriteArrayEnd();
    }

    private static JsonObject Annotated(string type, string logicalType) =>
        new() { ["type"] = type, ["logicalType"] = logicalType };

    private static JsonObject With(JsonObject type, string property, JsonNode? value)
    {
        if (value is not null)
            type[property] = value;
        return type;
    }

    private static JsonNode? IdOf(Column column) => column.HasId ? column.Id : null;

    private JsonNode UnionOf(Column column) =>
        column.IsRequired ? TypeOf(column) : new JsonArray("null", TypeOf(column));

    private JsonNode TypeOf(Column column) => column.Kind switch
    {
        LogicalKind.Boolean or LogicalKind.Integer or LogicalKind.Float => (JsonNode)column.Type.Label!,
        LogicalKind.Decimal =>
            With(With(Annotated("bytes", "decimal"), "precision", column.Type.Precision), "scale", column.Type.Scale),
        LogicalKind.Date => Annotated("int", "date"),
        LogicalKind.Time => Annotated("long", "time-micros"),
        LogicalKind.Timestamp when !column.HasId => Annotated("long", "local-timestamp-micros"),
        LogicalKind.Timestamp or LogicalKind.ZonedTimestamp =>
            With(Annotated("long", "timestamp-micros"), "adjust-to-utc", column.Kind == LogicalKind.ZonedTimestamp),
        LogicalKind.Bytes or LogicalKind.Uuid => (JsonNode)"bytes",
        LogicalKind.Struct => RecordOf(column),
        LogicalKind.Array => With(new JsonObject { ["type"] = "array", ["items"] = UnionOf(column.Children[0]) },
            "element-id", IdOf(column.Children[0])),
        LogicalKind.Map when column.Children[0].Kind == LogicalKind.String =>
            new JsonObject { ["type"] = "map", ["values"] = UnionOf(column.Children[1]) },
        LogicalKind.Map => With(new JsonObject { ["type"] = "array", ["items"] = RecordOf(column) },
            "logicalType", column.HasId ? "map" : null),
        _ => (JsonNode)"string",
    };

    /// <summary>Avro's names have only ASCII letters, digits and underscores, and start with no digit.</summary>
    private JsonObject RecordOf(Column column)
    {
        var (record, fields, names) = (column.HasId ? $"r{column.Id}" : $"Record{_records++}", new JsonArray(),
            column.Children.Select(child => child.Name).ToHashSet());
        foreach (var child in column.Children)
        {
            var name = string.Concat(child.Name.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_'));
            name = name is "" or [>= '0' and <= '9', ..] ? "_" + name : name;
            while (name != child.Name && !names.Add(name))
                name += "_";
            var field = new JsonObject { ["name"] = name, ["type"] = UnionOf(child) };
            if (!child.IsRequired)
                field["default"] = null;
            fields.Add(With(field, "field-id", IdOf(child)));
        }
        return new JsonObject { ["type"] = "record", ["name"] = record, ["fields"] = fields };
    }

    /// <summary>The header's schema. The library's own classes drop the logical type that makes an array a map.
    /// </summary>
    private sealed class SchemaText(string json) : Avro.Schema(Avro.Schema.Type.Record, null)
    {
        public override string Name => "record";

        public override string ToString() => json;
    }
}
