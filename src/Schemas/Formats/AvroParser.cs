using System.Text.Json;
using Members = System.Collections.Generic.OrderedDictionary<string, System.Text.Json.JsonElement>;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Builds the types of one JSON document by the rules of Avro's Java library, which decides what Confluent's registry
/// accepts. docs/internals/decisions/0006-schema-parsers.md says why the .NET library cannot.
/// </summary>
/// <param name="source">The document.</param>
/// <param name="known">The named types of its references, to which its own are added.</param>
/// <param name="isStrict">Whether names and defaults are checked.</param>
internal sealed class AvroParser(JsonSource source, Dictionary<string, AvroType> known, bool isStrict)
{
    private const int MaxFixedSize = int.MaxValue - 8;

    private static readonly string[] TypeKeys =
        ["doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases"];

    private static readonly string[] FieldKeys = ["default", "doc", "name", "order", "type", "aliases"];

    /// <summary>The types that are used before their definition, each with its first use.</summary>
    private readonly OrderedDictionary<string, JsonElement> _undefined = [];

    private readonly List<(AvroType Type, JsonElement Json)> _repeated = [];
    private readonly List<AvroField> _withDefaults = [];

    public AvroType Parse()
    {
        var root = Type(source.Root, null, 0);
        foreach (var (name, use) in _undefined)
            throw source.Error(use, $"Undefined schema: {name}");
        foreach (var (type, json) in _repeated)
        {
            if (AvroPrinter.Outline(type) != AvroPrinter.Outline(known[type.FullName]))
                throw source.Error(json, $"Can't redefine: {type.FullName}");
        }

        var defaults = new AvroDefaults();
        foreach (var field in _withDefaults.Where(one => isStrict && !defaults.Fits(one.Type, one.Default!.Value)))
        {
            throw source.Error(field.Default!.Value, defaults.IsExhausted
                ? $"The default of field {field.Name} takes too many steps to check"
                : $"Invalid default for field {field.Name}: {field.Default.Value.GetRawText()} is not a value of "
                    + field.Type.FullName);
        }

        return root;
    }

    private static string FullName(string name, string? space) =>
        name.LastIndexOf('.') switch
        {
            0 => name[1..],
            > 0 => name,
            _ => string.IsNullOrEmpty(space) ? name : $"{space}.{name}",
        };

    private static string? Text(Members members, string key) => JsonSource.Text(members.GetValueOrDefault(key));

    private AvroType Type(JsonElement json, string? space, int depth)
    {
        if (depth > SchemaLimits.MaxDepth)
            throw source.Error(json, $"Types are nested deeper than {SchemaLimits.MaxDepth} levels");
        return json.ValueKind switch
        {
            JsonValueKind.String => Find(json, space),
            JsonValueKind.Array => Union(json, space, depth),
            JsonValueKind.Object => Declared(json, space, depth),
            _ => throw source.Error(json, $"A schema is a string, an object or an array, not {json.GetRawText()}"),
        };
    }

    private AvroType Find(JsonElement json, string? space)
    {
        var name = json.GetString()!;
        if (AvroType.Primitive(name) is { } kind)
            return new AvroType(kind);
        var fullName = FullName(name, space);
        if (known.TryGetValue(fullName, out var type) || known.TryGetValue(name, out type))
            return type;
        CheckLength(json, fullName);
        _undefined[fullName] = json;
        return known[fullName] = new AvroType(AvroKind.Record, fullName);
    }

    private AvroType Union(JsonElement json, string? space, int depth)
    {
        var (union, names) = (new AvroType(AvroKind.Union), new HashSet<string>());
        foreach (var item in json.EnumerateArray())
        {
            var branch = Type(item, space, depth + 1);
            if (branch.Kind == AvroKind.Union)
                throw source.Error(item, $"Nested union: {json.GetRawText()}");
            if (!names.Add(branch.FullName))
                throw source.Error(item, $"Duplicate in union: {branch.FullName}");
            union.Branches.Add(branch);
        }

        return union;
    }

    private AvroType Declared(JsonElement json, string? space, int depth)
    {
        var members = JsonSource.Members(json);
        var kind = Text(members, "type") ?? throw source.Error(json, $"No type: {json.GetRawText()}");
        var type = kind switch
        {
            "record" or "error" => Record(Define(AvroKind.Record, json, members, space), json, members, depth),
            "enum" => Enum(Define(AvroKind.Enum, json, members, space), json, members),
            "fixed" => Fixed(Define(AvroKind.Fixed, json, members, space), json, members),
            "array" => new AvroType(AvroKind.Array) { Item = Item("items", "Array has no items type") },
            "map" => new AvroType(AvroKind.Map) { Item = Item("values", "Map has no values type") },
            _ => new AvroType(AvroType.Primitive(kind) ?? throw source.Error(
                members["type"], $"The type {kind} is not a primitive type, record, enum, array, map or fixed")),
        };
        type.IsError = kind == "error";
        foreach (var (key, value) in members)
        {
            if (!TypeKeys.Contains(key) && !(key == "default" && type.Kind == AvroKind.Enum))
                type.Properties.Add(key, value);
        }

        return type;

        AvroType Item(string key, string missing) => members.TryGetValue(key, out var item)
            ? Type(item, space, depth + 1) : throw source.Error(json, $"{missing}: {json.GetRawText()}");
    }

    private AvroType Define(AvroKind kind, JsonElement json, Members members, string? space)
    {
        var name = Text(members, "name") ?? throw source.Error(json, $"No name in schema: {json.GetRawText()}");
        name = FullName(name, Text(members, "namespace") ?? space);
        CheckFullName(members["name"], name);
        if (AvroType.Primitive(name) is not null)
            throw source.Error(members["name"], $"Schemas may not be named after primitives: {name}");
        var type = _undefined.Remove(name) ? known[name] : new AvroType(kind, name);
        if (!known.TryAdd(name, type) && known[name] != type)
            _repeated.Add((type, json));
        (type.Kind, type.Doc) = (kind, Text(members, "doc"));
        type.Aliases.AddRange(Aliases(members).Select(alias => FullName(alias, type.Namespace)).Distinct());
        foreach (var alias in type.Aliases)
            CheckFullName(members["aliases"], alias);
        return type;
    }

    private AvroType Record(AvroType record, JsonElement json, Members members, int depth)
    {
        if (members.GetValueOrDefault("fields") is not { ValueKind: JsonValueKind.Array } fields)
            throw source.Error(json, $"Record has no fields: {json.GetRawText()}");
        var (names, space) = (new HashSet<string>(), record.Namespace);
        foreach (var item in fields.EnumerateArray())
        {
            var field = Field(item, space, depth);
            if (!names.Add(field.Name))
                throw source.Error(item, $"Duplicate field {field.Name} in record {record.FullName}");
            record.Fields.Add(field);
            if (field.Default is not null)
                _withDefaults.Add(field);
        }

        return record;
    }

    private AvroField Field(JsonElement json, string? space, int depth)
    {
        var members = JsonSource.Members(json);
        var name = Text(members, "name") ?? throw source.Error(json, $"No field name: {json.GetRawText()}");
        CheckName(members["name"], name);
        if (!members.TryGetValue("type", out var declared))
            throw source.Error(json, $"No field type: {json.GetRawText()}");
        var order = members.ContainsKey("order") ? Text(members, "order")?.ToLowerInvariant() : "ascending";
        if (order is not ("ascending" or "descending" or "ignore"))
            throw source.Error(members["order"], $"The order of field {name} is not ascending, descending or ignore");
        var type = Type(declared, space, depth + 1);
        JsonElement? given = members.TryGetValue("default", out var value) ? value : null;
        if (type.Kind is AvroKind.Float or AvroKind.Double && JsonSource.Text(value) is { } text
            && AvroDefaults.Number(value) is null)
            throw source.Error(value, $"Invalid default for field {name}: \"{text}\" is not a number");
        return new AvroField
        {
            Name = name,
            Type = type,
            Default = given,
            Doc = Text(members, "doc"),
            Order = order,
            Aliases = Aliases(members),
            Properties = new(members.Where(member => !FieldKeys.Contains(member.Key))),
        };
    }

    private AvroType Enum(AvroType type, JsonElement json, Members members)
    {
        if (members.GetValueOrDefault("symbols") is not { ValueKind: JsonValueKind.Array } symbols)
            throw source.Error(json, $"Enum has no symbols: {json.GetRawText()}");
        var seen = new HashSet<string>();
        foreach (var item in symbols.EnumerateArray())
        {
            var symbol = JsonSource.Text(item) ?? "";
            CheckName(item, symbol);
            if (!seen.Add(symbol))
                throw source.Error(item, $"Duplicate enum symbol: {symbol}");
            type.Symbols.Add(symbol);
        }

        type.EnumDefault = Text(members, "default");
        return type.EnumDefault is null || seen.Contains(type.EnumDefault) ? type
            : throw source.Error(members["default"], $"The enum's default {type.EnumDefault} is not among its symbols");
    }

    private AvroType Fixed(AvroType type, JsonElement json, Members members)
    {
        type.Size = members.GetValueOrDefault("size") is { ValueKind: JsonValueKind.Number } given
            && given.TryGetInt32(out var size) && size is >= 0 and <= MaxFixedSize
            ? size : throw source.Error(json, $"Invalid or no size: {json.GetRawText()}");
        return type;
    }

    private List<string> Aliases(Members members)
    {
        if (!members.TryGetValue("aliases", out var aliases))
            return [];
        return aliases.ValueKind != JsonValueKind.Array ? throw source.Error(aliases, "aliases is not an array")
            : [.. aliases.EnumerateArray()
                .Select(alias => JsonSource.Text(alias) ?? throw source.Error(alias, "An alias is not a string"))
                .Distinct()];
    }

    private void CheckFullName(JsonElement json, string name)
    {
        CheckLength(json, name);
        foreach (var part in name.Split('.'))
            CheckName(json, part);
    }

    private void CheckName(JsonElement json, string name)
    {
        CheckLength(json, name);
        var problem = !isStrict ? null
            : name.Length == 0 ? "Empty name"
            : !char.IsAsciiLetter(name[0]) && name[0] != '_' ? $"Illegal initial character: {name}"
            : name.Any(letter => !char.IsAsciiLetterOrDigit(letter) && letter != '_') ? $"Illegal character in: {name}"
            : null;
        if (problem is not null)
            throw source.Error(json, problem);
    }

    private void CheckLength(JsonElement json, string name)
    {
        if (name.Length > SchemaLimits.MaxNameLength)
            throw source.Error(json, $"A name is longer than {SchemaLimits.MaxNameLength} characters");
    }
}
