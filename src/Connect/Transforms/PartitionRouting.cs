using System.Globalization;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Debezium's PartitionRouting: chooses the partition from the Java hash codes of event fields. A tombstone goes to its
/// delete's partition, because it would delete nothing elsewhere.
/// </summary>
internal sealed class PartitionRouting : ITransform
{
    private readonly string[][] _fields;
    private readonly int _partitions;
    private (string? Key, int Partition) _deleted;

    public PartitionRouting(TransformOptions options)
    {
        options.Required("partition.payload.fields");
        _fields = [.. options.List("partition.payload.fields").Select(f => f.Split('.'))];
        _partitions = options.Number("partition.topic.num", 1);
        options.Choice("partition.hash.function", "java", "java");
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        if (record.Value.IsNull && _deleted.Key is { } deleted && record.Key.Text == deleted)
            return record with { Partition = _deleted.Partition };
        if (record.Envelope is not { } envelope || record.Operation == "t")
            return record;
        var found = false;
        var hash = 0;
        foreach (var path in _fields)
        {
            if (Find(envelope, path) is var (schema, value) && !value.IsNull && !value.IsUnchanged)
            {
                hash = unchecked(hash + HashCode(schema, value));
                found = true;
            }
        }
        var partition = (hash & int.MaxValue) % _partitions;
        if (record.Operation == "d")
            _deleted = (found ? record.Key.Text : null, partition);
        return found ? record with { Partition = partition } : record;
    }

    public ConnectRecord Locate(ConnectRecord row) => row;

    private static (Schema Schema, Value Value)? Find(Struct envelope, string[] path)
    {
        var owner = envelope;
        foreach (var name in path[..^1])
        {
            var field = name != "change" ? name : envelope["op"].Text == "d" ? "before" : "after";
            if (owner.Child(field) is not { } inner)
                return null;
            owner = inner;
        }
        var index = owner.Schema.IndexOf(path[^1]);
        return index < 0 ? null : (owner.Schema.Fields![index].Schema, owner.At(index));
    }

    private static int HashCode(Schema schema, Value value)
    {
        var text = value.Text!;
        switch (schema.Type)
        {
            case "int8" or "int16" or "int32":
                return int.Parse(text, CultureInfo.InvariantCulture);
            case "int64":
                return Folded(long.Parse(text, CultureInfo.InvariantCulture));
            case "boolean":
                return text == "true" ? 1231 : 1237;
            case "float":
                return BitConverter.SingleToInt32Bits(float.Parse(text, CultureInfo.InvariantCulture));
            case "double":
                return Folded(BitConverter.DoubleToInt64Bits(double.Parse(text, CultureInfo.InvariantCulture)));
            default:
                return text.Aggregate(0, (hash, c) => unchecked(hash * 31 + c));
        }
    }

    private static int Folded(long value) => unchecked((int)(value ^ (value >>> 32)));
}
