using System.Runtime.InteropServices;
using System.Text.Json;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Reads JSON that has no schema, and gives each object the schema of its shape: its members' names and types in their
/// order. Equal shapes get the same schema object. Owned by one task.
/// </summary>
internal sealed class InferredSchemas
{
    /// <summary>Objects that use data as names have ever new shapes, so the cache is emptied at this size.</summary>
    private const int MaxShapes = 50_000;
    private static readonly Schema Text = Inferred(Schema.String);
    private static readonly Schema Integer = Inferred(Schema.Int64);
    private static readonly Schema Number = Inferred(Schema.Double);
    private static readonly Schema Boolean = Inferred(Schema.Boolean);
    private readonly Dictionary<Step, Shape> _shapes = [];
    private readonly Dictionary<Schema, Schema> _arrays = new(ReferenceEqualityComparer.Instance);
    private readonly List<Value> _stack = [];
    private Shape _empty = new(null, default, Text);

    public Value Read(ReadOnlyMemory<byte> json, ref Utf8JsonReader reader, out Schema schema)
    {
        _stack.Clear();
        if (_shapes.Count + _arrays.Count > MaxShapes)
        {
            _shapes.Clear();
            _arrays.Clear();
            _empty = new(null, default, Text);
        }
        return Next(json, ref reader, _empty, out schema);
    }

    private static Schema Inferred(Schema schema) => schema with { Optional = true, IsInferred = true };

    /// <param name="owner">Remembers how an object at this place began last time.</param>
    private Value Next(ReadOnlyMemory<byte> json, ref Utf8JsonReader reader, Shape owner, out Schema schema)
    {
        if (reader.TokenType == JsonTokenType.StartObject)
            return ReadObject(json, ref reader, owner, out schema);
        if (reader.TokenType == JsonTokenType.StartArray)
            return ReadArray(json, ref reader, owner, out schema);
        var value = Value.Read(json, ref reader);
        schema = value.Kind switch
        {
            DataKind.Integer => Integer,
            DataKind.Number => Number,
            DataKind.Boolean => Boolean,
            _ => Text,
        };
        return value;
    }

    private Value ReadObject(ReadOnlyMemory<byte> json, ref Utf8JsonReader reader, Shape owner, out Schema schema)
    {
        var (shape, start) = (_empty, _stack.Count);
        var usual = owner.UsualInside;
        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            var isUsual = !reader.ValueIsEscaped && usual?.Name.Is(reader.ValueSpan) == true;
            var name = isUsual ? usual!.Name : Value.Read(json, ref reader);
            reader.Read();
            var value = Next(json, ref reader, usual ?? shape, out var type);
            _stack.Add(value);
            shape = isUsual && ReferenceEquals(usual!.Type, type) ? usual : After(shape, name, type);
            if (shape.Before == _empty)
                owner.UsualInside = shape;
            usual = shape.Usual;
        }
        schema = shape.Schema;
        return Value.Of(new Struct(schema, Pop(start)));
    }

    /// <summary>The items' schema is the first item's, or double for mixed numbers. Each item knows its kind.</summary>
    private Value ReadArray(ReadOnlyMemory<byte> json, ref Utf8JsonReader reader, Shape owner, out Schema schema)
    {
        var (items, start) = (default(Schema), _stack.Count);
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            var value = Next(json, ref reader, owner, out var type);
            _stack.Add(value);
            if (!value.IsNull && (items is null || (ReferenceEquals(items, Integer) && value.Kind == DataKind.Number)))
                items = type;
        }
        schema = CollectionsMarshal.GetValueRefOrAddDefault(_arrays, items ?? Text, out _)
            ??= Inferred(Schema.ArrayOf(items ?? Text));
        return Value.OfItems(Pop(start));
    }

    private Shape After(Shape shape, Value name, Schema type)
    {
        if (!_shapes.TryGetValue(new Step(shape, name, type), out var next))
        {
            next = new Shape(shape, Value.OfUtf8(name.Utf8.ToArray()), type);
            _shapes[new Step(shape, next.Name, type)] = next;
        }
        return shape.Usual = next;
    }

    private Value[] Pop(int start)
    {
        var values = CollectionsMarshal.AsSpan(_stack)[start..].ToArray();
        _stack.RemoveRange(start, values.Length);
        return values;
    }

    private readonly record struct Step(Shape Before, Value Name, Schema Type)
    {
        public bool Equals(Step other) =>
            Before == other.Before && ReferenceEquals(Type, other.Type) && Name == other.Name;

        public override int GetHashCode() =>
            HashCode.Combine(Before, Name, ReferenceEqualityComparer.Instance.GetHashCode(Type));
    }

    /// <summary>The members of an object so far: an earlier shape and one more member.</summary>
    private sealed class Shape(Shape? before, Value name, Schema type)
    {
        public Shape? Before { get; } = before;

        public Value Name { get; } = name;

        public Schema Type { get; } = type;

        /// <summary>The shape that followed last time.</summary>
        public Shape? Usual { get; set; }

        /// <summary>The first member of the object that was this member's value last time.</summary>
        public Shape? UsualInside { get; set; }

        public Schema Schema => field ??= Build();

        private Schema Build()
        {
            var fields = new List<Field>();
            for (var shape = this; shape.Before is not null; shape = shape.Before)
                fields.Add(new Field(shape.Name.Text!, shape.Type));
            fields.Reverse();
            var names = fields.Select(member => member.Name).ToHashSet(StringComparer.Ordinal);
            if (names.Count < fields.Count)
                throw new FormatException("an object has two members of one name");

            // The name lets sinks and transforms recognise Debezium's change events.
            var isEnvelope = names.Contains("op") && (names.Contains("after") || names.Contains("before"))
                && fields.Exists(member => member is { Name: "source", Schema.Fields: not null });
            return Inferred(new Schema("struct") { Name = isEnvelope ? "inferred.Envelope" : null, Fields = fields });
        }
    }
}
