using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>An Avro type at one place of a schema, with its form in Connect's data model.</summary>
internal sealed class AvroNode(AvroType type)
{
    public AvroType Type { get; } = type;

    public Schema Schema { get; set; } = Schema.String;

    /// <summary>A record's fields, a union's branches, or the one type in an array or map.</summary>
    public AvroNode[] Children { get; set; } = [];

    /// <summary>The enclosing record that this place repeats; null if it is not a recursion.</summary>
    public AvroNode? Repeats { get; init; }

    /// <summary>A union's branch for null; -1 if it has none.</summary>
    public int NullBranch { get; set; } = -1;

    /// <summary>Whether a union has several branches besides null, and so is a struct with a field for each.</summary>
    public bool IsChoice => Children.Length - (NullBranch < 0 ? 0 : 1) > 1;

    /// <summary>
    /// The decimal that the type declares; null if it is none. Avro's library ignores one without a valid precision,
    /// but Confluent's converter does not, so such topics exist.
    /// </summary>
    public Schema? Decimal { get; private set; }

    /// <summary>Follows a recursion and a union to the type of a value that has been read, and to its content.
    /// </summary>
    public (AvroNode Node, Value Value) Resolve(Value value)
    {
        if (Type.Kind != AvroKind.Union)
            return (Repeats ?? this, value);
        if (value.IsNull)
            return (Children[NullBranch], value);
        var at = 0;
        while (IsChoice && value.Struct!.Values[at].IsNull)
            at++;
        return Children[NullBranch >= 0 && at >= NullBranch ? at + 1 : at]
            .Resolve(IsChoice ? value.Struct!.Values[at] : value);
    }

    /// <summary>Returns an array's items, also if they have been read as the entries of a map.</summary>
    public IEnumerable<Value> ItemsOf(Value array) => array.Kind == DataKind.Array ? array.Items
        : array.Entries.Select(entry => Value.Of(new Struct(Children[0].Schema, [entry.Key, entry.Value])));

    /// <summary>Derives <see cref="Schema"/> from the type and the children.</summary>
    public void Describe()
    {
        if (Type.Kind == AvroKind.Union)
        {
            NullBranch = Type.Branches.FindIndex(branch => branch.Kind == AvroKind.Null);
            var others = Children.Where((_, i) => i != NullBranch).ToList();
            var names = others.ConvertAll(it => it.Type.Kind is AvroKind.Record or AvroKind.Enum or AvroKind.Fixed
                ? others.Count(other => other.Type.Name == it.Type.Name) > 1 ? it.Type.FullName : it.Type.Name
                : it.Type.Kind.ToString().ToLowerInvariant());
            Schema = (IsChoice ? Schema.Struct(Coercion.Union, null,
                    [.. others.Zip(names, (branch, name) => new Field(name, branch.Schema.AsOptional()))])
                : others.FirstOrDefault()?.Schema ?? Schema.String) with
            {
                Optional = NullBranch >= 0,
            };
            return;
        }
        Decimal = DeclaredDecimal();
        var plain = Decimal ?? WithLogicalType(Plain());
        Schema = plain with
        {
            Name = Text("connect.name") ?? plain.Name,
            Doc = Text("connect.doc") ?? Type.Doc,
            Version = Number("connect.version") ?? plain.Version,
            Parameters = Property("connect.parameters") is { ValueKind: JsonValueKind.Object } parameters
                ? [.. parameters.EnumerateObject().Select(p => (p.Name, p.Value.ToString()))
                    .UnionBy(plain.Parameters?.Where(p => p.Key == "scale") ?? [], p => p.Item1)]
                : plain.Parameters,
        };
        LogicalTypes.Check(Schema);
    }

    private Schema Plain() => Type.Kind switch
    {
        AvroKind.Null => Schema.String.AsOptional(),
        AvroKind.Boolean => Schema.Boolean,
        AvroKind.Int => new Schema(Text("connect.type") is ("int8" or "int16") and var small ? small : "int32"),
        AvroKind.Long => Schema.Int64,
        AvroKind.Float => Schema.Float,
        AvroKind.Double => Schema.Double,
        AvroKind.Bytes or AvroKind.Fixed => Schema.Bytes,
        AvroKind.String => Schema.String,
        AvroKind.Enum => Schema.String with
        {
            Name = Type.FullName,
            Parameters = [(AvroText.Package + ".Enum", Type.FullName),
                .. Type.Symbols.Select(symbol => ($"{AvroText.Package}.Enum.{symbol}", symbol))],
        },
        AvroKind.Map => Schema.MapOf(Schema.String, Children[0].Schema),
        AvroKind.Array when Children[0] is { Type.Kind: AvroKind.Record, Schema.Fields: [var key, var value] } entry
            && (entry.Type.FullName.StartsWith(AvroText.MapEntry, StringComparison.Ordinal)
                || entry.Text("connect.internal.type") == "MapEntry") => Schema.MapOf(key.Schema, value.Schema),
        AvroKind.Array => Schema.ArrayOf(Children[0].Schema),
        _ => new Schema("struct")
        {
            Name = Type.FullName.StartsWith(AvroText.Unnamed, StringComparison.Ordinal) ? null : Type.FullName,
            Fields = [.. Type.Fields.Zip(Children, (field, node) => new Field(field.Name, node.Schema with
            {
                Doc = node.Schema.Doc ?? field.Doc,
                Default = node.DefaultOf(field.Default),
            }))],
        },
    };

    private Schema? DeclaredDecimal()
    {
        var isDeclared = Type.Kind is AvroKind.Bytes or AvroKind.Fixed
            && "decimal".Equals(Text("logicalType"), StringComparison.OrdinalIgnoreCase);
        return isDeclared && int.TryParse(Property("scale")?.ToString() ?? "0", out var scale)
            ? LogicalTypes.Decimal(scale, Type.LogicalType is null ? null : Number("precision")) : null;
    }

    private Schema WithLogicalType(Schema schema) => Type.LogicalType switch
    {
        "date" => schema.Named(LogicalTypes.Date),
        "time-millis" => schema.Named(LogicalTypes.Time),
        "timestamp-millis" or "local-timestamp-millis" => schema.Named(LogicalTypes.Timestamp),
        "time-micros" => schema.Named(TimeUnits.Debezium + "MicroTime"),
        "timestamp-micros" or "local-timestamp-micros" => schema.Named(TimeUnits.Debezium + "MicroTimestamp"),
        "timestamp-nanos" or "local-timestamp-nanos" => schema.Named(TimeUnits.Debezium + "NanoTimestamp"),
        "uuid" when Type.Kind == AvroKind.String => schema.Named("io.debezium.data.Uuid"),
        _ => schema,
    };

    /// <summary>Returns a field's default in Connect's JSON. Stored schemas may have one that does not fit.</summary>
    private string? DefaultOf(JsonElement? json)
    {
        try
        {
            return json is not { ValueKind: not JsonValueKind.Null } given ? null : Encoding.UTF8.GetString(
                Coercion.To(Schema, Schema.Name == Coercion.Union ? null : Schema,
                    WithBytes(Schema, Value.OfJson(given.GetRawText()))).ToJson());
        }
        catch (Exception unfit) when (unfit is FormatException or JsonException)
        {
            return null;
        }

        static Value WithBytes(Schema? schema, Value value) => value.Kind switch
        {
            DataKind.String when schema?.Type == "bytes" => Value.OfBytes(Encoding.Latin1.GetBytes(value.Text!)),
            DataKind.Array => Value.OfItems([.. value.Items.Select(item => WithBytes(schema?.Items, item))]),
            DataKind.Map => Value.OfEntries([.. value.Entries.Select(entry => KeyValuePair.Create(entry.Key, WithBytes(
                schema?.Values ?? schema?.Fields?.FirstOrDefault(field => field.Name == entry.Key.Text)?.Schema,
                entry.Value)))]),
            _ => value,
        };
    }

    private JsonElement? Property(string name) => Type.Properties.TryGetValue(name, out var value) ? value : null;

    private string? Text(string name) =>
        Property(name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;

    private int? Number(string name) =>
        Property(name) is { ValueKind: JsonValueKind.Number } json && json.TryGetInt32(out var number) ? number : null;
}
