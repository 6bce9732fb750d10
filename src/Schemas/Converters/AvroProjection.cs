using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Reads the records of one Avro schema as those of another, by Avro's schema resolution: names and aliases, defaults
/// and promotions. Unlike there, a changed scale or time unit is converted, and refused if digits would be lost.
/// </summary>
internal sealed class AvroProjection(AvroCodec writer, AvroCodec reader) : Codec
{
    private static readonly Coercion Exact = new() { ChecksDigits = true };

    public override Schema Schema => reader.Schema;

    public override (Schema? Schema, Value Value) Read(ReadOnlyMemory<byte> payload) =>
        (Schema, Project(writer.Root, writer.ReadNested(payload), reader.Root, Schema, isInJson: false));

    public override void Write(Schema? from, Value value, CodecOptions options, WireOutput output) =>
        reader.Write(from, value, options, output);

    private static Value Project(AvroNode from, Value value, AvroNode to, Schema schema, bool isInJson)
    {
        (from, value) = from.Resolve(value);
        if (to.Repeats is { } outer)
        {
            var inner = Project(from, value, outer, outer.Schema, isInJson: true);
            return isInJson ? inner : AsJsonText(outer.Schema, inner);
        }
        if (to.Type.Kind == AvroKind.Union)
            return ToBranch(from, value, to, schema, isInJson);
        if (!Promotes(from.Type.Kind, to.Type.Kind))
            throw Mismatch(from, to);
        return to.Type.Kind switch
        {
            AvroKind.Null => default,
            AvroKind.Record => ToRecord(from, value.Struct!, to, schema, isInJson),
            AvroKind.Enum when to.Type.Symbols.Contains(value.Text!) => value,
            AvroKind.Enum => Value.Of(
                to.Type.EnumDefault ?? throw new FieldException(null, "the latest version lacks the enum's symbol")),
            AvroKind.Map => Value.OfEntries(
                [.. value.Entries.Select(entry => KeyValuePair.Create(entry.Key, Item(entry.Value)))]),
            AvroKind.Array when schema.Keys is not null => Value.OfEntries([.. from.ItemsOf(value)
                .Select(item => Item(item).Struct!.Values).Select(pair => KeyValuePair.Create(pair[0], pair[1]))]),
            AvroKind.Array => Value.OfItems([.. from.ItemsOf(value).Select(Item)]),
            AvroKind.String when from.Type.Kind == AvroKind.Bytes => Checked(value.AsBytes),
            _ => Exact.Fit(schema, from.Schema, value),
        };

        Value Item(Value item) => Project(from.Children[0], item, to.Children[0], to.Children[0].Schema, isInJson);
    }

    private static bool Promotes(AvroKind from, AvroKind to) => from == to || (from, to)
        is (AvroKind.Int, AvroKind.Long) or (AvroKind.Int or AvroKind.Long, AvroKind.Float)
        or (AvroKind.Int or AvroKind.Long or AvroKind.Float, AvroKind.Double)
        or (AvroKind.String, AvroKind.Bytes) or (AvroKind.Bytes, AvroKind.String);

    private static FieldException Mismatch(AvroNode from, AvroNode to) =>
        new(null, $"the value is of type {from.Type.FullName}, which the latest version's {to.Type.FullName} is not");

    /// <summary>Takes the branch of the same type, or else the first to which the value can be promoted.</summary>
    private static Value ToBranch(AvroNode from, Value value, AvroNode union, Schema schema, bool isInJson)
    {
        var (written, branches) = (from.Type, union.Type.Branches);
        var index = branches.FindIndex(it => it.FullName == written.FullName || it.Aliases.Contains(written.FullName));
        if (index < 0)
            index = branches.FindIndex(it =>
                Promotes(written.Kind, it.Kind) && (!it.IsNamed || it.Name == written.Name));
        if (index < 0)
            throw Mismatch(from, union);
        if (!union.IsChoice || index == union.NullBranch)
            return Project(from, value, union.Children[index], schema, isInJson);
        var at = union.NullBranch >= 0 && index > union.NullBranch ? index - 1 : index;
        var values = new Value[schema.Fields!.Count];
        values[at] = Project(from, value, union.Children[index], schema.Fields[at].Schema, isInJson);
        return Value.Of(new Struct(schema, values));
    }

    private static Value ToRecord(AvroNode from, Struct record, AvroNode to, Schema schema, bool isInJson)
    {
        var values = new Value[to.Children.Length];
        foreach (var (i, field) in to.Type.Fields.Index())
        {
            var at = record.Schema.IndexOf(field.Name);
            at = at >= 0 ? at : from.Type.Fields.FindIndex(written => field.Aliases.Contains(written.Name));
            var type = schema.Fields![i].Schema;
            try
            {
                values[i] = at >= 0 ? Project(from.Children[at], record.Values[at], to.Children[i], type, isInJson)
                    : type.Default is { } json ? Coercion.To(type, type, Value.OfJson(json))
                    : field.Default is not null && type.Optional ? default
                    : throw new FieldException(null, "the record lacks it, and the latest version has no default");
            }
            catch (FieldException wrong)
            {
                throw wrong.In(field.Name);
            }
        }
        return Value.Of(new Struct(schema, values));
    }
}
