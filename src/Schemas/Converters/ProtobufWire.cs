using System.Numerics;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;
using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;

namespace Millrace.Schemas.Converters;

/// <summary>Protobuf's tags and numbers, as Connect's values.</summary>
internal static class ProtobufWire
{
    /// <summary>
    /// Finds the fields of a message, in the order of its members. As in Protobuf's own parsers, a message that occurs
    /// again is merged, and the last of several scalars or of a oneof's members counts.
    /// </summary>
    /// <param name="layout">The message's type.</param>
    /// <param name="payload">The message.</param>
    /// <param name="extension">The number of an extension that the schema does not declare; 0 if there is none.</param>
    public static WireField[] Split(ProtoLayout layout, ReadOnlyMemory<byte> payload, out int extension)
    {
        var (found, reader) = (new WireField[layout.Members.Length], new PayloadReader(payload));
        Dictionary<int, int>? chosen = null;
        for (extension = 0; !reader.IsAtEnd;)
        {
            var tag = reader.Varint();
            var (number, wire) = ((int)(tag >> 3), (WireType)(tag & 7));
            var value = wire == WireType.StartGroup ? ReadGroup(tag, reader) : Read(wire, reader);
            if (!layout.Indexes.TryGetValue(number, out var index))
            {
                extension = layout.IsExtension(number) ? number : extension;
                continue;
            }
            var member = layout.Members[index];
            if (member.Oneof >= 0)
            {
                if ((chosen ??= []).TryGetValue(member.Oneof, out var earlier) && earlier != index)
                    found[earlier] = default;
                chosen[member.Oneof] = index;
            }
            found[index] = With(found[index], member, wire, value);
        }
        for (var i = 0; i < found.Length; i++)
        {
            if (found[i].Items is { } parts && !layout.Members[i].IsRepeated)
                found[i] = new(true, new WireValue(0, parts.SelectMany(part => part.Bytes.ToArray()).ToArray()), null);
        }
        return found;
    }

    /// <summary>The type of a scalar or enum. Unsigned numbers get the next wider one, so that none wraps around.
    /// </summary>
    public static Schema SchemaOf(Kind kind) => kind switch
    {
        Kind.TypeDouble => Schema.Double,
        Kind.TypeFloat => Schema.Float,
        Kind.TypeBool => Schema.Boolean,
        Kind.TypeString or Kind.TypeEnum => Schema.String,
        Kind.TypeBytes => Schema.Bytes,
        Kind.TypeInt32 or Kind.TypeSint32 or Kind.TypeSfixed32 => Schema.Int32,
        Kind.TypeUint64 or Kind.TypeFixed64 => LogicalTypes.Decimal(0, 20),
        _ => Schema.Int64,
    };

    public static Value ValueOf(Kind kind, ulong bits) => kind switch
    {
        Kind.TypeDouble => Value.OfDouble(BitConverter.UInt64BitsToDouble(bits)),
        Kind.TypeFloat => Value.OfFloat(BitConverter.UInt32BitsToSingle((uint)bits)),
        Kind.TypeBool => Value.Of(bits != 0),
        Kind.TypeInt32 or Kind.TypeSfixed32 or Kind.TypeEnum => Value.Of((int)bits),
        Kind.TypeUint32 or Kind.TypeFixed32 => Value.Of((uint)bits),
        Kind.TypeSint32 => Value.Of(PayloadReader.Unzigzag((uint)bits)),
        Kind.TypeSint64 => Value.Of(PayloadReader.Unzigzag(bits)),
        Kind.TypeUint64 or Kind.TypeFixed64 => Value.OfBytes(new BigInteger(bits).ToByteArray(isBigEndian: true)),
        _ => Value.Of((long)bits),
    };

    /// <exception cref="OverflowException">The value is outside an unsigned type's range.</exception>
    public static ulong BitsOf(Kind kind, Value value) => kind switch
    {
        Kind.TypeDouble => BitConverter.DoubleToUInt64Bits(value.AsDouble),
        Kind.TypeFloat => BitConverter.SingleToUInt32Bits(Coercion.FloatOf(value)),
        Kind.TypeBool => value.AsBoolean ? 1UL : 0UL,
        Kind.TypeUint32 or Kind.TypeFixed32 => checked((uint)value.AsInt64),
        Kind.TypeSint32 or Kind.TypeSint64 => (ulong)((value.AsInt64 << 1) ^ (value.AsInt64 >> 63)),
        Kind.TypeUint64 or Kind.TypeFixed64 => (ulong)new BigInteger(value.AsBytes.Span, isBigEndian: true),
        _ => (ulong)value.AsInt64,
    };

    public static void WriteBits(WireType wire, ulong bits, WireOutput output)
    {
        switch (wire)
        {
            case WireType.Fixed64: output.Fixed64(bits); break;
            case WireType.Fixed32: output.Fixed32((uint)bits); break;
            default: output.Varint(bits); break;
        }
    }

    public static void WriteTag(int number, WireType wire, WireOutput output) =>
        output.Varint((ulong)number << 3 | (uint)wire);

    /// <summary>Writes the tag of a delimited field, and returns what <see cref="End"/> needs.</summary>
    public static int Begin(int number, WireOutput output)
    {
        WriteTag(number, WireType.Bytes, output);
        return output.BeginPrefix();
    }

    public static void End(int prefix, WireOutput output) =>
        output.EndPrefix(prefix, (ulong)(output.Length - prefix - 1));

    private static WireField With(WireField field, ProtoMember member, WireType wire, WireValue value)
    {
        var isPacked = wire != member.Wire;
        if (isPacked && !(member.IsPackable && wire == WireType.Bytes))
            throw new FieldException(member.Descriptor.Name, "the wire type does not match the schema");
        if (!member.IsRepeated && !(member.IsMessage && field.IsPresent))
            return new(true, value, null);
        var items = field.Items ?? (member.IsRepeated ? [] : [field.Value]);
        for (var packed = isPacked ? new PayloadReader(value.Bytes) : null; packed is { IsAtEnd: false };)
            items.Add(Read(member.Wire, packed));
        if (!isPacked)
            items.Add(value);
        return new(true, default, items);
    }

    private static WireValue Read(WireType wire, PayloadReader reader) => wire switch
    {
        WireType.Varint => new(reader.Varint(), default),
        WireType.Fixed64 => new(reader.Fixed64(), default),
        WireType.Bytes => new(0, reader.Take(reader.Varint())),
        WireType.Fixed32 => new(reader.Fixed32(), default),
        _ => throw new FormatException("the payload is not Protobuf"),
    };

    /// <summary>Returns the fields between a group's tags.</summary>
    private static WireValue ReadGroup(ulong start, PayloadReader reader)
    {
        var body = reader.Rest;
        for (var depth = 1; ;)
        {
            var length = body.Length - reader.Rest.Length;
            var tag = reader.Varint();
            var wire = (WireType)(tag & 7);
            if (wire == WireType.StartGroup)
                depth++;
            else if (wire != WireType.EndGroup)
                _ = Read(wire, reader);
            else if (--depth == 0)
                return tag == start + 1 ? new(0, body[..length]) : throw new FormatException("a group is not closed");
        }
    }
}

/// <summary>The bits of a number, or else the bytes of a string or message.</summary>
internal readonly record struct WireValue(ulong Bits, ReadOnlyMemory<byte> Bytes);

/// <summary>What a message has for one field: a value, or the items of a repeated field.</summary>
internal readonly record struct WireField(bool IsPresent, WireValue Value, List<WireValue>? Items);
