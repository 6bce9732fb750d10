using System.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Writes the .proto file of a Connect schema with the messages of Confluent's ProtobufConverter.
/// What Protobuf has no type for goes into each field's confluent.field_meta option, and
/// <see cref="ProtobufCodec"/> restores it from there.
/// </summary>
/// <param name="keepsNull">Whether optional fields are declared so. Otherwise null is read as zero or empty.</param>
/// <param name="wrapsNull">Whether they use Google's wrapper messages instead.</param>
/// <param name="scrubs">Whether invalid field names are adjusted.</param>
internal sealed class ProtobufText(bool keepsNull, bool wrapsNull, bool scrubs)
{
    /// <summary>
    /// The parameter of a field that accompanies a repeated one, which cannot be or hold null. It lists the positions
    /// of the null items, or -1 if the whole array or map is null.
    /// </summary>
    public const string NullsOf = "connect.nulls.of";

    /// <summary>The parameter of a message's only field if that message stands for the field's value.</summary>
    public const string Wrapped = "connect.wrapped";

    /// <summary>The parameter with the name of a field that protoc would refuse beside a similar one.</summary>
    public const string FieldName = "connect.field";

    public const string Unnamed = "ConnectDefault";

    /// <summary>Added to a field's number for its <see cref="NullsOf"/> field; beyond Protobuf's reserved range.
    /// </summary>
    private const int NullsBase = 20_000;

    private readonly SortedSet<string> _imports = new(StringComparer.Ordinal);

    /// <summary>A dot before imported names where the file has a name that would hide their package.</summary>
    private string _root = "";

    public string Of(Schema schema, ProtobufNumbers numbers)
    {
        _root = HidesImports(schema) ? "." : "";
        var (package, name) = SchemaNames.Split(schema.Fields is null ? Unnamed + 1 : schema.Name ?? Unnamed + 1);
        var body = schema.Fields is null ? Body(WrapperOf(schema), numbers, isWrapper: true) : Body(schema, numbers);
        return "syntax = \"proto3\";\n" + (package == "" ? "" : $"package {package};\n") + "\n"
            + string.Concat(_imports.Select(file => $"import \"{file}.proto\";\n"))
                + $"\nmessage {name} {{\n{body}}}\n";
    }

    private static bool HidesImports(Schema? schema) => schema is not null
        && (schema.Fields is null ? HidesImports(schema.Items ?? schema.Values) || HidesImports(schema.Keys)
            : (schema.Name ?? "").Split('.').Any(part => part is "google" or "confluent")
                || schema.Fields.Any(field => HidesImports(field.Schema)));

    /// <summary>protoc refuses two fields with the same JSON name, such as user_id and userId.</summary>
    private static string[] WithDistinctJsonNames(string[] names)
    {
        var (given, taken) = (names.Select(ProtoDescriptors.JsonName).ToHashSet(), new HashSet<string>());
        return Array.ConvertAll(names, name => taken.Add(ProtoDescriptors.JsonName(name)) ? name
            : Enumerable.Range(2, names.Length).Select(n => $"{name}_{n}")
                .First(other => given.Add(ProtoDescriptors.JsonName(other))));
    }

    private static Schema WrapperOf(Schema schema) => new("struct") { Fields = [new Field("value", schema)] };

    private static string Quoted(string text)
    {
        var quoted = new StringBuilder("\"");
        foreach (var c in text)
            quoted.Append(c is '"' or '\\' ? $"\\{c}" : c < ' ' ? $"\\{Convert.ToString(c, 8).PadLeft(3, '0')}" : c);
        return quoted.Append('"').ToString();
    }

    private static string Pascal(string name) =>
        string.Concat(name.Split('_').Where(word => word != "").Select(w => char.ToUpperInvariant(w[0]) + w[1..]));

    private static IEnumerable<(string Key, string? Value)> Parameters(Schema schema) =>
    [
        ("connect.type", schema.Type is "int8" or "int16" or "map" ? schema.Type : null),
        ("connect.name", schema.Name), ("connect.version", schema.Version is { } version ? $"{version}" : null),
        .. (schema.Parameters ?? []).Select(p => (p.Key == AvroText.Precision ? "precision" : p.Key, (string?)p.Value)),
    ];

    private string Body(Schema schema, ProtobufNumbers earlier, bool isWrapper = false)
    {
        var columns = SchemaNames.OfFields(schema, scrubs);
        var names = WithDistinctJsonNames(columns);
        var scope = new OrderedDictionary<string, string?>(names.Select(n => KeyValuePair.Create(n, (string?)null)));
        var types =
            names.Select((name, i) => FieldType(schema.Fields![i].Schema, name, scope, earlier.Inside(columns[i])))
            .ToList();
        var (numbers, reserved) = earlier.Assign([.. columns.Zip(types)]);
        var text = new StringBuilder(reserved.Count == 0 ? "" : $"  reserved {string.Join(", ", reserved)};\n");
        var companions = new StringBuilder();
        foreach (var (i, name) in names.Index())
        {
            var (field, type) = (schema.Fields![i].Schema, types[i]);
            var isRepeated = field.Type is "array" or "map";
            var inner = field.Items ?? field;
            var isNested = field.Items?.Type is "array" or "map";
            var label = isRepeated ? "repeated "
                : keepsNull && field.Optional && field.Fields is null && !type.Contains('.') ? "optional " : "";
            var options = Options([.. isNested ? [] : Parameters(inner), (Wrapped, isWrapper ? "true" : null),
                ("connect.array.name", field.Items is null ? null : field.Name), ("connect.default", field.Default),
                (FieldName, name == columns[i] ? null : columns[i])]);
            text.Append(FormattableString.Invariant($"  {label}{type} {name} = {numbers[i]}{options};\n"));
            if ((keepsNull || wrapsNull) && isRepeated && (field.Optional || inner.Optional))
                companions.Append(
                    FormattableString.Invariant($"  repeated sint32 {Nested(scope, name + "_nulls", null)}"))
                    .Append(FormattableString.Invariant($" = {NullsBase + numbers[i]}{Options([(NullsOf, name)])};\n"));
        }
        text.Append(companions);
        foreach (var (name, body) in scope.Where(it => it.Value is not null))
            text.Append("  message ").Append(name).Append(" {\n").Append(body).Append("  }\n");
        return text.ToString();
    }

    /// <summary>Returns a name that is unique in a message. Equal nested messages share theirs.</summary>
    private static string Nested(OrderedDictionary<string, string?> scope, string first, string? body)
    {
        var name = first = SchemaNames.Scrubbed(first);
        for (var n = 2; !scope.TryAdd(name, body) && (body is null || scope[name] != body); n++)
            name = $"{first}{n}";
        return name;
    }

    private string FieldType(Schema field, string name, OrderedDictionary<string, string?> scope,
        ProtobufNumbers earlier)
    {
        if (field.Keys is { } keys)
            return Nested(scope, Pascal(name) + (keys.Type == "string" ? "Entry" : "Pair"),
                Body(Schema.Struct("", null, new Field("key", keys), new Field("value", field.Values!)), earlier));
        if (field.Items is { Type: "array" or "map" } nested)
            return Nested(scope, Pascal(name) + "Item", Body(WrapperOf(nested), earlier, isWrapper: true));
        return TypeOf(field.Items ?? field, scope, earlier, wrapsNull && field is { Optional: true, Items: null });
    }

    private string TypeOf(
        Schema schema, OrderedDictionary<string, string?> scope, ProtobufNumbers earlier, bool isWrapped)
    {
        if (schema.Fields is not null)
            return Nested(scope, SchemaNames.Split(schema.Name ?? Unnamed).Name, Body(schema, earlier));
        var scalar = schema.Type switch { "int8" or "int16" => "int32", "boolean" => "bool", _ => schema.Type };
        var (type, file) = schema.Logical switch
        {
            { IsUnscaledBytes: true } => ("confluent.type.Decimal", "confluent/type/decimal"),
            { IsConnectTime: true, Kind: LogicalKind.Date } => ("google.type.Date", "google/type/date"),
            { IsConnectTime: true, Kind: LogicalKind.Time } => ("google.type.TimeOfDay", "google/type/timeofday"),
            { IsConnectTime: true } => ("google.protobuf.Timestamp", "google/protobuf/timestamp"),
            _ when isWrapped => ($"google.protobuf.{Pascal(scalar)}Value", "google/protobuf/wrappers"),
            _ => (scalar, null),
        };
        if (file is null)
            return type;
        _imports.Add(file);
        return _root + type;
    }

    private string Options(IEnumerable<(string Key, string? Value)> parameters)
    {
        var given = parameters.Where(p => p.Value is not null)
            .Select(p => $"{{key: {Quoted(p.Key)}, value: {Quoted(p.Value!)}}}").ToList();
        if (given.Count == 0)
            return "";
        _imports.Add("confluent/meta");
        return $" [({_root}confluent.field_meta) = {{params: [{string.Join(", ", given)}]}}]";
    }
}
