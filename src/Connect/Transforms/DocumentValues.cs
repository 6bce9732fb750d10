using System.Globalization;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms;

/// <summary>
/// Turns a document in MongoDB's extended JSON, strict or relaxed, into a struct whose fields are all optional.
/// </summary>
/// <param name="arraysAsStructs">Whether an array becomes a struct with the fields _0, _1 and so on.</param>
/// <param name="adjust">Adjusts the name of a field.</param>
/// <param name="keepsKinds">Whether the scalars get <see cref="DataType.KeepsKind"/>.</param>
internal sealed class DocumentValues(bool arraysAsStructs, Func<string, string> adjust, bool keepsKinds = false)
{
    private static readonly (string Key, string Value)[] KeptKind = [(SchemaTypes.KeepsKind, "true")];
    private static readonly Schema Text = Schema.String.AsOptional();

    /// <summary>The schema of null, which an array's other elements may replace. Compared by reference.</summary>
    private static readonly Schema Unknown = Schema.String.AsOptional();

    private static readonly Schema Time = Schema.Int64.Named(LogicalTypes.Timestamp).AsOptional();

    private static readonly Schema Pattern =
        Schema.Struct("io.debezium.mongodb.regex", null, new Field("regex", Text), new Field("options", Text))
            .AsOptional();

    /// <exception cref="FormatException">An array has elements of different types, or two fields have one name.
    /// </exception>
    public (Schema Schema, Value Value) Of(JsonElement json, string name)
    {
        var schema = SchemaOf(json, name);
        return (schema, ValueOf(json, schema));
    }

    /// <summary>A BSON timestamp becomes its seconds, so one with an increment has no exact form.</summary>
    /// <exception cref="FieldException">A field of the document has such a timestamp.</exception>
    public static void RefuseIncrements(JsonElement document)
    {
        if (document.ValueKind != JsonValueKind.Object)
            return;
        foreach (var field in document.EnumerateObject().Where(field => HasIncrement(field.Value)))
            throw new FieldException(field.Name, "flattening would drop the increment of a BSON timestamp. Add "
                + "truncation to conversion.losses.allowed, or exclude the field");
    }

    private static bool HasIncrement(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => json.EnumerateArray().Any(HasIncrement),
        JsonValueKind.Object when json.TryGetProperty("$timestamp", out var parts)
            && parts.ValueKind == JsonValueKind.Object => Whole(Member(parts, "i")) != 0,
        JsonValueKind.Object => json.EnumerateObject().Any(member => HasIncrement(member.Value)),
        _ => false,
    };

    /// <summary>Null has no kind. A decimal is flattened to text, but may go to a column of numbers.</summary>
    private static bool HasOwnKind(JsonElement scalar) => scalar.ValueKind != JsonValueKind.Null
        && !(scalar.ValueKind == JsonValueKind.Object && scalar.TryGetProperty("$numberDecimal", out _));

    private Schema SchemaOf(JsonElement json, string name)
    {
        if (Scalar(json) is { } scalar)
            return keepsKinds && HasOwnKind(json) ? scalar.Schema with { Parameters = KeptKind } : scalar.Schema;
        if (json.ValueKind == JsonValueKind.Array && !arraysAsStructs)
            return Schema.ArrayOf(json.EnumerateArray()
                .Aggregate(Unknown, (items, item) => Merged(items, SchemaOf(item, name), name))).AsOptional();
        List<Field> fields =
            [.. Members(json).Select(member => new Field(member.Name, SchemaOf(member.Json, $"{name}.{member.Name}")))];
        if (fields.CountBy(field => field.Name).FirstOrDefault(group => group.Value > 1).Key is { } twice)
            throw new FormatException($"two fields of {name} have the name {twice}");
        var isNamed = fields.Count > 0 || json.ValueKind == JsonValueKind.Array;
        return new Schema("struct") { Name = isNamed ? name : null, Fields = fields, Optional = true };
    }

    private Value ValueOf(JsonElement json, Schema schema)
    {
        if (Scalar(json) is { } scalar)
            return scalar.Value;
        if (schema.Items is { } items)
            return Value.OfItems([.. json.EnumerateArray().Select(item => ValueOf(item, items))]);
        var values = new Value[schema.Fields!.Count];
        var at = -1;
        foreach (var (name, member) in Members(json))
        {
            at = at + 1 < values.Length && schema.Fields[at + 1].Name == name ? at + 1 : schema.IndexOf(name);
            values[at] = ValueOf(member, schema.Fields[at].Schema);
        }
        return Value.Of(new Struct(schema, values));
    }

    private IEnumerable<(string Name, JsonElement Json)> Members(JsonElement json) =>
        json.ValueKind == JsonValueKind.Array ? json.EnumerateArray().Select((item, i) => ($"_{i}", item))
            : json.EnumerateObject().Select(member => (adjust(member.Name), member.Value));

    /// <summary>The schema that holds the values of two elements of one array without loss.</summary>
    private static Schema Merged(Schema one, Schema other, string name) => (one.Type, other.Type) switch
    {
        _ when ReferenceEquals(one, Unknown) => other,
        _ when ReferenceEquals(other, Unknown) || one == other => one,
        ("int32", "int64" or "double") when other.Name is null => other,
        ("int64" or "double", "int32") when one.Name is null => one,
        ("string", "string") => one.Logical.KeepsKind ? one : other,
        ("array", "array") => one with { Items = Merged(one.Items!, other.Items!, name) },
        ("struct", "struct") when one != Pattern && other != Pattern => one with
        {
            Name = one.Name ?? other.Name,
            Fields = [.. one.Fields!.Concat(other.Fields!).GroupBy(field => field.Name, field => field.Schema).Select(
                same => new Field(same.Key, same.Aggregate((a, b) => Merged(a, b, $"{name}.{same.Key}"))))],
        },
        _ => throw new FormatException($"the elements of an array have different types at {name}"),
    };

    /// <summary>Reads a value that is neither a document nor an array; null for those.</summary>
    public static (Schema Schema, Value Value)? Scalar(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Null => (Unknown, default),
        JsonValueKind.String => (Text, Value.Of(json.GetString())),
        JsonValueKind.True or JsonValueKind.False => (Schema.Boolean.AsOptional(), Value.Of(json.GetBoolean())),
        JsonValueKind.Number when json.TryGetInt64(out var whole) =>
            ((whole == (int)whole ? Schema.Int32 : Schema.Int64).AsOptional(), Value.Of(whole)),
        JsonValueKind.Number => (Schema.Double.AsOptional(), Value.OfJson(json.GetRawText())),
        JsonValueKind.Object when json.GetPropertyCount() is 1 or 2 => Wrapped(json, json.EnumerateObject().First()),
        _ => null,
    };

    /// <summary>Reads an object that stands for a BSON type; null for an ordinary document.</summary>
    private static (Schema Schema, Value Value)? Wrapped(JsonElement json, JsonProperty first)
    {
        var inner = first.Value;
        return (first.Name, inner.ValueKind, json.GetPropertyCount()) switch
        {
            ("$oid" or "$numberDecimal" or "$symbol" or "$code", JsonValueKind.String, 1) =>
                (Text, Value.Of(inner.GetString())),
            ("$numberLong", JsonValueKind.String, 1) => (Schema.Int64.AsOptional(), Value.Of(Whole(inner))),
            ("$numberDouble", JsonValueKind.String, 1) => (Schema.Double.AsOptional(),
                Value.OfDouble(double.Parse(inner.GetString()!, CultureInfo.InvariantCulture))),
            ("$date", JsonValueKind.Number, 1) => (Time, Value.Of(inner.GetInt64())),
            ("$date", JsonValueKind.String, 1) => (Time, Value.Of(inner.GetDateTimeOffset().ToUnixTimeMilliseconds())),
            ("$date", JsonValueKind.Object, 1) => (Time, Value.Of(Whole(Member(inner, "$numberLong")))),
            ("$timestamp", JsonValueKind.Object, 1) => (Time, Value.Of(Whole(Member(inner, "t")) * 1000)),
            ("$binary", JsonValueKind.String, 2) => Bytes(inner),
            ("$binary", JsonValueKind.Object, 1) => Bytes(Member(inner, "base64")),
            ("$regex", JsonValueKind.String, 2) => PatternOf(inner, Member(json, "$options")),
            ("$regularExpression", JsonValueKind.Object, 1) =>
                PatternOf(Member(inner, "pattern"), Member(inner, "options")),
            ("$minKey" or "$maxKey" or "$undefined", _, 1) => (Text, Value.Of(json.GetRawText())),
            _ => null,
        };
    }

    private static JsonElement Member(JsonElement json, string name) =>
        json.TryGetProperty(name, out var member) ? member : throw new FormatException($"a value lacks its {name}");

    private static long Whole(JsonElement json) => long.Parse(json.ToString(), CultureInfo.InvariantCulture);

    private static (Schema, Value) Bytes(JsonElement json) =>
        (Schema.Bytes.AsOptional(), Value.OfBytes(Convert.FromBase64String(json.ToString())));

    private static (Schema, Value) PatternOf(JsonElement pattern, JsonElement options) =>
        (Pattern, Value.Of(new Struct(Pattern, [Value.Of(pattern.ToString()), Value.Of(options.ToString())])));
}
