using System.Buffers.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>What is special to Avro in the JSON that a user writes.</summary>
internal static class AvroInput
{
    /// <summary>Replaces the unions of Avro's JSON encoding, such as <c>{"string":"eu"}</c>, by the forms of
    /// <see cref="Coercion"/>. A decimal that Avro's library takes for bytes may be given as Base64.</summary>
    public static Value Unwrapped(AvroNode node, Value value)
    {
        node = node.Repeats ?? node;
        return (node.Type.Kind, value.Kind) switch
        {
            (AvroKind.Union, not DataKind.Null) => Branch(node, value),
            (AvroKind.Array, DataKind.Array) =>
                Value.OfItems([.. value.Items.Select(item => Unwrapped(node.Children[0], item))]),
            (AvroKind.Record or AvroKind.Map, DataKind.Map) => Value.OfEntries([.. value.Entries.Select(entry =>
                (node.Type.Kind == AvroKind.Map ? 0 : node.Type.Fields.FindIndex(it => it.Name == entry.Key.Text))
                    is >= 0 and var at ? new(entry.Key, Unwrapped(node.Children[at], entry.Value)) : entry)]),
            (_, DataKind.String) when node is { Decimal: { } schema, Type.LogicalType: null }
                && Base64.IsValid(value.Utf8.Span) && !double.TryParse(value.Utf8.Span, out _) =>
                Value.Of(Logical.Text(schema, Value.OfBytes(Convert.FromBase64String(value.Text!)))),
            _ => value,
        };
    }

    private static Value Branch(AvroNode union, Value value)
    {
        var branches = union.Children.Where((_, i) => i != union.NullBranch).ToList();
        var index = value is { Kind: DataKind.Map, Entries: [{ Value.IsNull: false } only] }
            ? branches.FindIndex(branch => NameOf(branch.Type) == only.Key.Text) : -1;
        if (index < 0)
            return branches is [var single] ? Unwrapped(single, value) : value;
        var inner = Unwrapped(branches[index], value.Entries[0].Value);
        return !union.IsChoice ? inner : Value.OfEntries([.. union.Schema.Fields!.Select(
            (field, i) => KeyValuePair.Create(Value.Of(field.Name), i == index ? inner : default))]);
    }

    private static string NameOf(AvroType type) => type.Kind is AvroKind.Record or AvroKind.Enum or AvroKind.Fixed
        ? type.FullName : type.Kind.ToString().ToLowerInvariant();
}
