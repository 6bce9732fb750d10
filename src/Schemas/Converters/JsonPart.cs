using System.Text.Json;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>
/// What a part of a JSON Schema says about the shape of its values, whether by <c>type</c>, <c>enum</c>, <c>const</c>,
/// a reference or a combination. Its children are resolved on first use, so parts may form cycles. Owned by one task.
/// </summary>
internal sealed class JsonPart
{
    private const JsonTypes Numbers = JsonTypes.Number | JsonTypes.Integer;

    private const JsonTypes All =
        JsonTypes.Null | JsonTypes.Boolean | JsonTypes.Object | JsonTypes.Array | JsonTypes.String | Numbers;

    private readonly Dictionary<Subschema, JsonPart> _known;

    /// <summary>The subschemas that all values of this part, other than null, must fit.</summary>
    private readonly Subschema[] _rules;

    private JsonPart(JsonTypes types, Subschema[] rules, Dictionary<Subschema, JsonPart> known)
    {
        Types = types;
        _rules = rules;
        _known = known;
    }

    public JsonTypes Types { get; }

    /// <summary>The one type besides null; none if there are several. Untyped properties describe an object.</summary>
    public JsonTypes SingleType => (Types & ~JsonTypes.Null) switch
    {
        Numbers => JsonTypes.Number,
        All & ~JsonTypes.Null when Properties.Count > 0 => JsonTypes.Object,
        var types => int.IsPow2((int)types) ? types : JsonTypes.None,
    };

    public OrderedDictionary<string, JsonPart> Properties => field ??= new(_rules
        .SelectMany(rule => rule.Object?.Properties ?? []).GroupBy(it => it.Key, it => it.Value)
        .Select(same => KeyValuePair.Create(same.Key, AllOf(same))));

    public HashSet<string> Required => field ??= [.. _rules.SelectMany(rule => rule.Object?.Required ?? [])];

    /// <summary>The members that are not among the properties.</summary>
    public JsonPart Others => field ??=
        AllOf(_rules.Select(rule => rule.Object is { Patterns: [] } members ? members.Additional : null));

    public JsonPart Items => field ??= AllOf(_rules.Select(rule => rule.Array?.All));

    /// <summary>Whether any keyword applies. A part without one allows every value.</summary>
    public bool IsDeclared => _rules.Any(rule => rule.Constant is null);

    public static JsonPart Of(JsonSchema schema) => new JsonPart(All, [], []).Resolve(schema.Compiled, 0);

    public bool Allows(JsonTypes type) => (Types & type) != 0;

    /// <summary>Whether both describe the same object or array, so that one inside the other is a recursion.</summary>
    public bool HasShapeOf(JsonPart other) => Shape().SequenceEqual(other.Shape());

    /// <summary>Returns a keyword of the subschema that states the type, or else of the first.</summary>
    public JsonElement? Annotation(string name) =>
        Member(Array.Find(_rules, rule => rule.Types != JsonTypes.None) ?? _rules.FirstOrDefault(), name);

    /// <summary>Returns a keyword of the first subschema that has it.</summary>
    public JsonElement? Keyword(string name) =>
        _rules.Select(rule => Member(rule, name)).FirstOrDefault(member => member is not null);

    private static JsonElement? Member(Subschema? rule, string name) =>
        rule?.Json is { ValueKind: JsonValueKind.Object } json && json.TryGetProperty(name, out var member)
            ? member : null;

    private static JsonTypes TypeOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => JsonTypes.Object,
        JsonValueKind.Array => JsonTypes.Array,
        JsonValueKind.String => JsonTypes.String,
        JsonValueKind.Number => value.TryGetInt64(out _) ? JsonTypes.Integer : Numbers,
        JsonValueKind.Null => JsonTypes.Null,
        _ => JsonTypes.Boolean,
    };

    private static JsonTypes OwnTypes(Subschema rule)
    {
        var types = rule.Constant == false ? JsonTypes.None : rule.Types == JsonTypes.None ? All : rule.Types;
        if (types.HasFlag(JsonTypes.Number))
            types |= JsonTypes.Integer;
        if (rule.Enum is not null)
            types &= Member(rule, "enum")!.Value.EnumerateArray().Aggregate(JsonTypes.None, (all, it) =>
                all | TypeOf(it));
        return rule.Const is null ? types : types & TypeOf(Member(rule, "const")!.Value);
    }

    private IEnumerable<Subschema> Shape() => _rules.Where(rule => rule.Object is not null || rule.Array is not null);

    private JsonPart AllOf(IEnumerable<Subschema?> rules) =>
        Both([.. rules.OfType<Subschema>().Select(rule => Resolve(rule, 0))]);

    private JsonPart Both(List<JsonPart> parts) => parts is [var only] ? only : new(
        parts.Aggregate(All, (types, part) => types & part.Types),
            [.. parts.SelectMany(part => part._rules).Distinct()],
        _known);

    private JsonPart Either(List<JsonPart> branches) => new(
        branches.Aggregate(JsonTypes.None, (types, branch) => types | branch.Types),
        branches.FindAll(branch => branch.Types != JsonTypes.Null) is [var only] ? only._rules : [], _known);

    private JsonPart Resolve(Subschema rule, int depth)
    {
        if (_known.TryGetValue(rule, out var known))
            return known;

        // A stored schema may apply itself without end, which then says nothing.
        _known[rule] = new JsonPart(All, [], _known);
        List<JsonPart> parts = [new(OwnTypes(rule), [rule], _known)];
        if (rule.Applied is { } applied && depth < SchemaLimits.MaxDepth)
        {
            parts.AddRange(Each([applied.Ref, .. applied.AllOf ?? []]));
            parts.AddRange(new[] { applied.OneOf, applied.AnyOf }.OfType<Subschema[]>().Select(it => Either(Each(it))));
        }
        return _known[rule] = Both(parts);

        List<JsonPart> Each(IEnumerable<Subschema?> rules) =>
            [.. rules.OfType<Subschema>().Select(it => Resolve(it, depth + 1))];
    }
}
