using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Members = System.Collections.Generic.OrderedDictionary<string, System.Text.Json.JsonElement>;

namespace Millrace.Schemas.Formats;

/// <summary>Compiles the subschemas that a JSON Schema can reach, for drafts 4 to 2020-12.</summary>
/// <param name="resources">The schema and its references.</param>
/// <param name="isStrict">Whether a malformed keyword is refused. If not, it is ignored.</param>
internal sealed class JsonCompiler(JsonResources resources, bool isStrict)
{
    private static readonly Dictionary<string, JsonTypes> TypeNames = Enum.GetValues<JsonTypes>().Skip(1)
        .ToDictionary(type => $"{type}".ToLowerInvariant());

    /// <summary>The work list. References make it a graph, so compiling does not recurse.</summary>
    private readonly OrderedDictionary<(JsonSource, int), (Subschema Schema, JsonSpot Spot, int Depth)> _found = [];

    private readonly Dictionary<string, Regex?> _patterns = [];
    private JsonSpot _spot;
    private Members _members = [];
    private int _depth;

    public int Size => _found.Count;

    private int Draft => _spot.File.Draft;

    public Subschema Compile()
    {
        var root = Add(resources.Root, 0);
        for (var i = 0; i < _found.Count; i++)
        {
            (var schema, _spot, _depth) = _found.GetAt(i).Value;
            _members = JsonSource.Members(_spot.Json);
            Fill(schema);
        }

        if (isStrict)
            CheckCycles();
        return root;
    }

    private static InvalidSchemaException Error(JsonSpot spot, JsonElement json, string reason)
    {
        var error = spot.File.Source.Error(json, $"Invalid JSON schema: {reason}", isSyntax: false);
        return spot.File.Reference is { } reference ? error.In(reference) : error;
    }

    private static string Key(JsonElement value) => new JsonTape(JsonMarshal.GetRawUtf8Value(value)).Key(0).ToString();

    private Subschema Add(JsonSpot spot, int depth)
    {
        if (depth > SchemaLimits.MaxDepth)
            throw Error(spot, spot.Json, $"subschemas are nested deeper than {SchemaLimits.MaxDepth} levels");
        if (_found.Count > SchemaLimits.MaxSubschemas)
            throw Error(spot, spot.Json, $"it has more than {SchemaLimits.MaxSubschemas} subschemas");
        return (_found.TryGetValue(spot.Key, out var known) ? known : _found[spot.Key] = (new(), spot, depth)).Schema;
    }

    private void Fill(Subschema schema)
    {
        var (kind, place) = (_spot.Json.ValueKind, Size == 1 ? " at the root" : "");
        if (kind is JsonValueKind.True or JsonValueKind.False)
            schema.Constant = kind == JsonValueKind.True;
        else if (kind != JsonValueKind.Object)
            Refuse(_spot.Json, $"expected an object or boolean{place}, found {$"{kind}".ToUpperInvariant()}");
        schema.Json = _spot.Json;
        schema.HasDefault = _members.ContainsKey("default");
        if (Draft <= 7 && _members.TryGetValue("$ref", out var only))
            _members = new() { ["$ref"] = only };
        ReadTypes(schema);
        schema.Enum = Get("enum", JsonValueKind.Array)?.EnumerateArray().Select(Key).ToHashSet();
        schema.Const = Draft >= 6 && _members.TryGetValue("const", out var value) ? [Key(value)] : null;
        if (HasAny("minLength", "maxLength", "pattern", "format"))
        {
            var pattern = Get("pattern", JsonValueKind.String);
            schema.String = new(Number("minLength"), Number("maxLength"),
                pattern is { } given ? Pattern(given.GetString()!, given) : null, pattern?.GetString());
        }

        schema.Number = HasAny("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf") ? Numbers()
            : null;
        schema.Object = HasAny("properties", "patternProperties", "additionalProperties", "unevaluatedProperties",
            "required", "propertyNames", "dependencies", "dependentRequired", "dependentSchemas", "minProperties",
            "maxProperties") ? Objects() : null;
        schema.Array = HasAny("items", "prefixItems", "additionalItems", "unevaluatedItems", "contains", "minItems",
            "maxItems", "uniqueItems") ? Arrays() : null;
        schema.Applied = HasAny("allOf", "anyOf", "oneOf", "not", "if", "$ref", "$dynamicRef", "$recursiveRef")
            ? Applied() : null;
    }

    private void ReadTypes(Subschema schema)
    {
        if (!_members.TryGetValue("type", out var types))
            return;
        (schema.HasTypeList, schema.HasPlainIntegers) = (types.ValueKind == JsonValueKind.Array, Draft == 4);
        foreach (var type in schema.HasTypeList ? [.. types.EnumerateArray()] : new[] { types })
        {
            if (!TypeNames.TryGetValue(JsonSource.Text(type) ?? "", out var known))
                Refuse(type, $"{type.GetRawText()} is not a type");
            schema.Types |= known;
        }
    }

    private NumberRules Numbers()
    {
        var (min, exclusiveMin) = Limits("minimum", "exclusiveMinimum");
        var (max, exclusiveMax) = Limits("maximum", "exclusiveMaximum");
        return new(min, max, exclusiveMin, exclusiveMax, Number("multipleOf"));

        // In draft 4 the exclusive keyword is a flag of the other.
        (Bound?, Bound?) Limits(string inclusive, string exclusive) => KindOf(exclusive) switch
        {
            JsonValueKind.True => (null, Number(inclusive)),
            JsonValueKind.False => (Number(inclusive), null),
            _ => (Number(inclusive), Number(exclusive)),
        };
    }

    private ObjectRules Objects()
    {
        var dependencies =
            (Draft <= 7 ? Map("dependencies") : Map("dependentRequired").Concat(Map("dependentSchemas")))
            .DistinctBy(entry => entry.Key).ToLookup(entry => entry.Value.ValueKind == JsonValueKind.Array);
        var patterns = Map("patternProperties").Select(entry => (Pattern(entry.Key, entry.Value)!, Child(entry.Value)));
        return new(
            new(Map("properties").Select(entry => KeyValuePair.Create(entry.Key, Child(entry.Value)))),
            [.. patterns.Where(entry => entry.Item1 is not null)], Child("additionalProperties"),
            Child("unevaluatedProperties", since: 2019), Child("propertyNames", since: 6),
            [.. Get("required", JsonValueKind.Array) is { } required ? Names(required) : []],
            dependencies[true].ToDictionary(entry => entry.Key, entry => Names(entry.Value)),
            dependencies[false].ToDictionary(entry => entry.Key, entry => Child(entry.Value)),
            Number("minProperties"), Number("maxProperties"));
    }

    private ArrayRules Arrays()
    {
        var isTuple = KindOf("items") == JsonValueKind.Array;
        var prefix = Draft >= 2020 ? Children("prefixItems") : isTuple ? Children("items") : null;
        return new(
            prefix is null ? Child("items") : null, prefix ?? [],
            prefix is null ? null : Child(Draft >= 2020 ? "items" : "additionalItems"),
            Child("unevaluatedItems", since: 2019), Child("contains", since: 6),
            Draft >= 2019 ? Number("minContains") : null, Draft >= 2019 ? Number("maxContains") : null,
            Number("minItems"), Number("maxItems"), KindOf("uniqueItems") == JsonValueKind.True);
    }

    private Applicators Applied()
    {
        var dynamic = Draft < 2019 ? null : Get(Draft == 2019 ? "$recursiveRef" : "$dynamicRef", JsonValueKind.String);
        var (plain, target, unresolved) = (Get("$ref", JsonValueKind.String), default(Subschema), default(string));
        if ((plain ?? dynamic) is { } json)
        {
            if (resources.Find(_spot, json.GetString()!, isDynamic: plain is null) is { } spot)
                target = Add(spot, 0);
            else
                unresolved = InvalidSchemaException.Excerpt(json.GetString()!);
            if (unresolved is not null)
                Refuse(json, $"the $ref {unresolved} is not in the schema or its references, and is not fetched");
        }

        return new(Children("allOf"), Children("anyOf"), Children("oneOf"), Child("not"), Child("if", since: 7),
            Child("then", since: 7), Child("else", since: 7), target)
        { Unresolved = unresolved };
    }

    private Regex? Pattern(string pattern, JsonElement json)
    {
        if (_patterns.TryGetValue(pattern, out var regex))
            return regex;
        if (_patterns.Count >= SchemaLimits.MaxPatterns && isStrict)
            throw Error(_spot, json, $"it has more than {SchemaLimits.MaxPatterns} different patterns");
        (regex, var problem) = JsonPatterns.Compile(pattern, _patterns.Count < SchemaLimits.MaxLinearPatterns);
        if (problem is not null)
            Refuse(json, $"the pattern {InvalidSchemaException.Excerpt(pattern)} {problem}");
        return _patterns[pattern] = regex;
    }

    /// <summary>Refuses a schema that applies itself to the same value, which no validator can finish.</summary>
    private void CheckCycles()
    {
        var spots = _found.Values.ToDictionary(one => one.Schema, one => one.Spot);
        var heights = new Dictionary<Subschema, int>();
        foreach (var schema in spots.Keys)
            Height(schema, 0);

        int Height(Subschema schema, int depth)
        {
            var isKnown = heights.TryGetValue(schema, out var height);
            if (height < 0 || depth + height > SchemaLimits.MaxDepth)
            {
                throw Error(spots[schema], spots[schema].Json, height < 0
                    ? "its references form a cycle that never reaches a property or an item"
                    : $"its references are nested deeper than {SchemaLimits.MaxDepth} levels");
            }

            if (isKnown)
                return height;
            heights[schema] = -1;
            Subschema?[] parts = schema.Applied is not { } a ? []
                : [a.Ref, a.Not, a.If, a.Then, a.Else, .. a.Branches];
            return heights[schema] =
                parts.OfType<Subschema>().Concat(schema.Object?.DependentSchemas.Values.ToArray() ?? [])
                .Select(part => Height(part, depth + 1) + 1).DefaultIfEmpty().Max();
        }
    }

    private void Refuse(JsonElement json, string reason)
    {
        if (isStrict && _spot.File.Reference is null)
            throw Error(_spot, json, reason);
    }

    private bool HasAny(params ReadOnlySpan<string> keywords)
    {
        foreach (var keyword in keywords)
        {
            if (_members.ContainsKey(keyword))
                return true;
        }

        return false;
    }

    private JsonValueKind KindOf(string keyword) => _members.GetValueOrDefault(keyword).ValueKind;

    private JsonElement? Get(string keyword, JsonValueKind kind)
    {
        if (_members.TryGetValue(keyword, out var value) && value.ValueKind != kind)
            Refuse(value, $"{keyword} is not of type {$"{kind}".ToLowerInvariant()}");
        return value.ValueKind == kind ? value : null;
    }

    private string[] Names(JsonElement names)
    {
        foreach (var name in names.EnumerateArray().Where(name => name.ValueKind != JsonValueKind.String))
            Refuse(name, $"{name.GetRawText()} is not the name of a property");
        return [.. names.EnumerateArray().Select(JsonSource.Text).OfType<string>()];
    }

    private Bound? Number(string keyword) =>
        Get(keyword, JsonValueKind.Number) is { } json ? new(json.GetRawText()) : null;

    private List<KeyValuePair<string, JsonElement>> Map(string keyword) =>
        [.. JsonSource.Members(Get(keyword, JsonValueKind.Object) ?? default)];

    private Subschema Child(JsonElement json) => Add(resources.Inside(_spot, json), _depth + 1);

    private Subschema? Child(string keyword, int since = 4) =>
        Draft >= since && _members.TryGetValue(keyword, out var json) ? Child(json) : null;

    private Subschema[]? Children(string keyword) =>
        Get(keyword, JsonValueKind.Array)?.EnumerateArray().Select(Child).ToArray();
}
