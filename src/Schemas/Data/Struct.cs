using System.Runtime.CompilerServices;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Data;

/// <summary>
/// The values of a struct in the order of its schema's fields. Immutable. One that is in a <see cref="BatchBuffer"/>
/// throws once that is released.
/// </summary>
public sealed class Struct
{
    private readonly ArraySegment<Value> _values;
    private readonly BatchBuffer? _buffer;

    /// <summary>Boxed, because few structs have one and a change event has four structs.</summary>
    private readonly object? _original;

    public Struct(Schema schema, Value[] values) : this(schema, values, null)
    {
    }

    [OverloadResolutionPriority(-1)]
    public Struct(Schema schema, IReadOnlyList<Value> values) : this(schema, values as Value[] ?? [.. values])
    {
    }

    internal Struct(Schema schema, ArraySegment<Value> values, BatchBuffer? buffer)
    {
        Schema = schema;
        _values = values;
        _buffer = buffer;
    }

    public Schema Schema { get; }

    /// <summary>
    /// Not an interface, whose calls on an array cost more than reading the value. The array may be reused, which the
    /// segment cannot notice, so keep the struct instead.
    /// </summary>
    public ArraySegment<Value> Values
    {
        get
        {
            _buffer?.RequireHeld();
            return _values;
        }
    }

    /// <summary>
    /// The JSON object that the struct was read from, without the nulls and defaults of absent members; null if there
    /// is none.
    /// </summary>
    public Value Original { get => _original is Value json ? json : default; init => _original = value; }

    /// <summary>The value of a field; its default where it is null, and null where there is no such field.</summary>
    public Value this[string field] => Schema.IndexOf(field) is var index and >= 0 ? At(index) : default;

    /// <summary>The struct in a field, if it is one and not null.</summary>
    public Struct? Child(string field) => this[field].Struct;

    public Value At(int index)
    {
        var value = Values[index];
        return value.IsNull && Schema.Fields![index].Schema.Default is { } json ? Value.OfJson(json) : value;
    }

    /// <summary>Returns a copy with the new schema and one field replaced or appended.</summary>
    public Struct With(Schema schema, string field, Value value)
    {
        var values = new Value[schema.Fields!.Count];
        for (var i = 0; i < Values.Count; i++)
            values[i] = Values[i];
        values[schema.IndexOf(field)] = value;
        return new Struct(schema, values);
    }

    /// <inheritdoc cref="Value.Copy"/>
    public Struct Copy() => new(Schema, Values.Select(value => value.Copy()).ToArray()) { Original = Original.Copy() };

    public override string ToString() => Value.Of(this).ToString();

    internal void WriteJson(JsonOutput output)
    {
        output.Raw((byte)'{');
        var values = Values.AsSpan();
        var labels = Schema.Labels;
        for (var i = 0; i < values.Length; i++)
        {
            output.Raw(labels[i]);
            values[i].WriteJson(output);
        }
        output.Raw((byte)'}');
    }
}
