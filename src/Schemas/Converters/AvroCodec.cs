using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Converters;

/// <summary>Avro's binary encoding of Connect's values.</summary>
internal sealed class AvroCodec : Codec
{
    public AvroCodec(AvroType type) => Root = NodeOf(type, []);

    public override Schema Schema => Root.Schema;

    public AvroNode Root { get; }

    public override (Schema? Schema, Value Value) Read(ReadOnlyMemory<byte> payload) =>
        (Schema, Read(payload, isInJson: false));

    /// <summary>Reads a record that contains its own type as nested structs instead of JSON text.</summary>
    public Value ReadNested(ReadOnlyMemory<byte> payload) => Read(payload, isInJson: true);

    public override void Write(Schema? from, Value value, CodecOptions options, WireOutput output)
    {
        value = options.Coercion.Fit(Schema, from, value);
        if (Root.Type.Kind == AvroKind.Bytes)
            output.Raw(value.AsBytes.Span);
        else
            Write(Root, value, output);
    }

    private static Value Read(AvroNode node, Schema schema, PayloadReader reader, int depth, bool isInJson)
    {
        reader.CountValue();
        if (node.Repeats is { } outer)
        {
            var inner = Read(outer, outer.Schema, reader, depth, isInJson: true);
            return isInJson ? inner : AsJsonText(outer.Schema, inner);
        }
        return node.Type.Kind switch
        {
            AvroKind.Null => default,
            AvroKind.Boolean => Value.Of(reader.Take(1).Span[0] == 1),
            AvroKind.Int => reader.Zigzag() is var number && number == (int)number ? Value.Of(number)
                : throw new FormatException("an int has more than 32 bits"),
            AvroKind.Long => Value.Of(reader.Zigzag()),
            AvroKind.Float => Value.OfFloat(BitConverter.UInt32BitsToSingle((uint)reader.Fixed32())),
            AvroKind.Double => Value.OfDouble(BitConverter.UInt64BitsToDouble(reader.Fixed64())),
            AvroKind.Bytes => Value.OfBytes(reader.Take((ulong)reader.Zigzag())),
            AvroKind.Fixed => Value.OfBytes(reader.Take((ulong)node.Type.Size)),
            AvroKind.String => Checked(reader.Take((ulong)reader.Zigzag())),
            AvroKind.Enum => Value.Of(node.Type.Symbols[Index(reader, node.Type.Symbols.Count)]),
            AvroKind.Union => ReadUnion(node, schema, reader, depth, isInJson),
            AvroKind.Record => ReadRecord(node, schema, reader, Deeper(depth), isInJson),
            _ => ReadBlocks(node, schema, reader, Deeper(depth), isInJson),
        };
    }

    private static int Index(PayloadReader reader, int count) => reader.Zigzag() is var index && index >= 0
        && index < count ? (int)index : throw new FormatException("an index of a union or enum is out of range");

    private static Value ReadUnion(AvroNode node, Schema schema, PayloadReader reader, int depth, bool isInJson)
    {
        var index = Index(reader, node.Children.Length);
        if (index == node.NullBranch)
            return default;
        if (!node.IsChoice)
            return Read(node.Children[index], schema, reader, depth, isInJson);
        var at = node.NullBranch >= 0 && index > node.NullBranch ? index - 1 : index;
        var values = new Value[schema.Fields!.Count];
        values[at] = Read(node.Children[index], schema.Fields[at].Schema, reader, depth, isInJson);
        return Value.Of(new Struct(schema, values));
    }

    private static Value ReadRecord(AvroNode node, Schema schema, PayloadReader reader, int depth, bool isInJson)
    {
        var values = new Value[node.Children.Length];
        for (var i = 0; i < values.Length; i++)
            values[i] = Read(node.Children[i], schema.Fields![i].Schema, reader, depth, isInJson);
        return Value.Of(new Struct(schema, values));
    }

    /// <summary>Reads blocks up to a count of 0. A negative count is followed by the block's size in bytes.</summary>
    private static Value ReadBlocks(AvroNode node, Schema schema, PayloadReader reader, int depth, bool isInJson)
    {
        var (child, items, entries) = (node.Children[0], new List<Value>(), new List<KeyValuePair<Value, Value>>());
        for (long count; (count = reader.Zigzag()) != 0;)
        {
            if (count < 0)
                reader.Zigzag();
            for (; count != 0; count -= Math.Sign(count))
            {
                var key = node.Type.Kind == AvroKind.Map ? Checked(reader.Take((ulong)reader.Zigzag())) : default;
                var value = Read(child, child.Schema, reader, depth, isInJson);
                if (schema.Keys is null)
                    items.Add(value);
                else
                    entries.Add(key.IsNull ? new(value.Struct!.Values[0], value.Struct.Values[1]) : new(key, value));
            }
        }
        return schema.Keys is null ? Value.OfItems([.. items]) : Value.OfEntries([.. entries]);
    }

    private static void Write(AvroNode node, Value value, WireOutput output)
    {
        if (node.Repeats is { } outer)
        {
            Write(outer, Coercion.To(outer.Schema, null, value.IsNull ? value : OfJsonText(value)), output);
            return;
        }
        switch (node.Type.Kind)
        {
            case AvroKind.Null when !value.IsNull: throw new FieldException(null, "the value must be null");
            case AvroKind.Null: break;
            case AvroKind.Boolean: output.Byte(value.AsBoolean ? (byte)1 : (byte)0); break;
            case AvroKind.Int or AvroKind.Long: output.Zigzag(value.AsInt64); break;
            case AvroKind.Float: output.Fixed32(BitConverter.SingleToUInt32Bits(Coercion.FloatOf(value))); break;
            case AvroKind.Double: output.Fixed64(BitConverter.DoubleToUInt64Bits(value.AsDouble)); break;
            case AvroKind.Bytes: WriteBytes(value.AsBytes.Span, output); break;
            case AvroKind.String: WriteBytes(value.Utf8.Span, output); break;
            case AvroKind.Fixed: WriteFixed(node, value.AsBytes.Span, output); break;
            case AvroKind.Enum:
                output.Zigzag(node.Type.Symbols.IndexOf(value.Text!) is >= 0 and var symbol ? symbol
                    : throw new FieldException(null, $"the value is none of {string.Join(", ", node.Type.Symbols)}"));
                break;
            case AvroKind.Union: WriteUnion(node, value, output); break;
            case AvroKind.Record: WriteFields(node, value.Struct!.Values, output); break;
            default: WriteBlock(node, value, output); break;
        }
    }

    private static void WriteBytes(ReadOnlySpan<byte> bytes, WireOutput output)
    {
        output.Zigzag(bytes.Length);
        output.Raw(bytes);
    }

    private static void WriteFixed(AvroNode node, ReadOnlySpan<byte> bytes, WireOutput output)
    {
        var missing = node.Type.Size - bytes.Length;
        if (missing < 0 || (missing > 0 && (!LogicalTypes.IsDecimal(node.Schema) || missing > ushort.MaxValue)))
            throw new FieldException(null, $"the value has {bytes.Length} bytes, but its schema {node.Type.Size}");
        for (; missing > 0; missing--)
            output.Byte(bytes is [>= 0x80, ..] ? (byte)0xFF : (byte)0); // a decimal's sign
        output.Raw(bytes);
    }

    private static void WriteUnion(AvroNode node, Value value, WireOutput output)
    {
        var index = 0;
        if (node.IsChoice && value.Struct is { } choice)
        {
            var set = choice.Values.Index().Where(branch => !branch.Item.IsNull).ToList();
            (index, value) = set.Count <= 1 ? set.FirstOrDefault()
                : throw new FieldException(null, "several branches of the union are set");
        }
        index = value.IsNull ? node.NullBranch : node.NullBranch >= 0 && index >= node.NullBranch ? index + 1 : index;
        if (index < 0 || index >= node.Children.Length)
            throw new FieldException(null, "the union has no branch for the value");
        output.Zigzag(index);
        Write(node.Children[index], value, output);
    }

    private static void WriteFields(AvroNode node, IReadOnlyList<Value> values, WireOutput output)
    {
        var i = 0;
        try
        {
            for (; i < values.Count; i++)
                Write(node.Children[i], values[i], output);
        }
        catch (FieldException wrong)
        {
            throw wrong.In(node.Type.Fields[i].Name);
        }
    }

    private static void WriteBlock(AvroNode node, Value value, WireOutput output)
    {
        var (child, count) = (node.Children[0], value.Kind == DataKind.Map ? value.Entries.Count : value.Items.Count);
        if (count > 0)
            output.Zigzag(count);
        for (var i = 0; i < count; i++)
        {
            if (value.Kind != DataKind.Map)
            {
                Write(child, value.Items[i], output);
            }
            else if (node.Type.Kind == AvroKind.Map)
            {
                WriteBytes(value.Entries[i].Key.Utf8.Span, output);
                Write(child, value.Entries[i].Value, output);
            }
            else
            {
                WriteFields(child, [value.Entries[i].Key, value.Entries[i].Value], output);
            }
        }
        output.Byte(0);
    }

    private Value Read(ReadOnlyMemory<byte> payload, bool isInJson)
    {
        if (Root.Type.Kind == AvroKind.Bytes)
            return Value.OfBytes(payload); // Confluent's serializers omit the length of top-level bytes.
        var reader = new PayloadReader(payload);
        var value = Read(Root, Schema, reader, 0, isInJson);
        return reader.IsAtEnd ? value : throw new FormatException("the payload has trailing bytes");
    }

    private AvroNode NodeOf(AvroType type, List<AvroNode> enclosing)
    {
        CountType();
        if (type.Kind == AvroKind.Record && enclosing.Find(outer => ReferenceEquals(outer.Type, type)) is { } repeated)
            return new AvroNode(type) { Repeats = repeated, Schema = JsonSchemaOfText };
        var node = new AvroNode(type);
        Deeper(enclosing.Count / 2);
        enclosing.Add(node);
        IEnumerable<AvroType> children = type.Kind switch
        {
            AvroKind.Record => type.Fields.Select(field => field.Type),
            AvroKind.Union => type.Branches,
            AvroKind.Array or AvroKind.Map => [type.Item!],
            _ => [],
        };
        node.Children = [.. children.Select(child => NodeOf(child, enclosing))];
        enclosing.RemoveAt(enclosing.Count - 1);
        node.Describe();
        return node;
    }
}
