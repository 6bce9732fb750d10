using System.Text.RegularExpressions;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Decides whether a reader's JSON Schema accepts what a writer's allows, with Confluent's verdicts. These compare
/// keywords and not meanings; docs/schemas/formats.md lists where that is too strict or too lenient.
/// </summary>
internal sealed class JsonCompatibility(Effort effort, bool lenient)
{
    private static readonly ObjectRules AnyObject = new([], [], null, null, null, [], [], [], null, null);
    private static readonly ArrayRules AnyArray = new(null, [], null, null, null, null, null, null, null, false);

    /// <summary>The pairs in progress, which count as compatible, and those found compatible meanwhile.</summary>
    private readonly OrderedDictionary<(JsonShape, JsonShape), bool> _assumed = [];

    private readonly Dictionary<Subschema, JsonShape> _shapes = [];
    private readonly List<(string Rule, Place Place)> _found = [];

    public IEnumerable<Finding> Compare(Subschema writer, Subschema reader)
    {
        try
        {
            Compare(writer, reader, new Place("#/", ""));
        }
        catch (RegexMatchTimeoutException)
        {
            throw new UndecidedException("A pattern took too long to match a property's name");
        }

        return _found.Select(one => Finding.Of(one.Rule, one.Place, JsonRules.Describe(one.Rule)));
    }

    /// <summary>Returns the schema of additional members or items, unless it is absent, true or false.</summary>
    private static Subschema? Partial(Subschema? schema) => schema?.Constant is null ? schema : null;

    private static bool IsOpen(Subschema? additional, Subschema? unevaluated) =>
        (additional ?? unevaluated) is null or { Constant: true };

    private static bool IsOpen(ObjectRules rules) =>
        rules.Patterns.Length == 0 && IsOpen(rules.Additional, rules.Unevaluated);

    private Subschema? Covering(ObjectRules rules, string name)
    {
        effort.Spend(rules.Patterns.Length);
        return Array.Find(rules.Patterns, one => one.Pattern.IsMatch(name)).Schema
            ?? Partial(rules.Additional ?? rules.Unevaluated);
    }

    private JsonShape Shape(Subschema schema) =>
        _shapes.TryGetValue(schema, out var shape) ? shape : _shapes[schema] = JsonShape.Of(schema);

    private JsonShape Target(JsonShape shape)
    {
        for (; shape.Kind == ShapeKind.Reference; effort.Spend())
            shape = Shape(shape.Schema.Applied!.Ref!);
        return shape;
    }

    private bool Compare(Subschema old, Subschema now, Place place) => Compare(Shape(old), Shape(now), place);

    /// <summary>Adds the findings of a pair, and returns whether it has none.</summary>
    private bool Compare(JsonShape old, JsonShape now, Place place)
    {
        (old, now) = (Target(old), Target(now));
        var (findings, assumptions) = (_found.Count, _assumed.Count);
        effort.Enter();
        if (_assumed.TryAdd((old, now), true))
            Shapes(old, now, place);
        effort.Leave();
        while (_found.Count > findings && _assumed.Count > assumptions)
            _assumed.RemoveAt(_assumed.Count - 1);
        return _found.Count == findings;
    }

    /// <summary>Returns whether a pair is compatible, without keeping its findings.</summary>
    private bool Accepts(JsonShape old, JsonShape now)
    {
        var findings = _found.Count;
        var isCompatible = Compare(old, now, new Place("", ""));
        _found.RemoveRange(findings, _found.Count - findings);
        return isCompatible;
    }

    private void Shapes(JsonShape old, JsonShape now, Place place)
    {
        if (old.IsCombined && now.IsCombined)
        {
            Combined(old, now, place);
        }
        else if (old.Kind == now.Kind && (old.Type == now.Type || (old.IsNumber && now.IsNumber)))
        {
            Alike(old, now, place);
        }
        else if (old.Kind != ShapeKind.Nothing && now.Kind != ShapeKind.Any
            && !(now.IsCombined && now.Parts() is var choices && (choices.Count == 1 || now.Kind != ShapeKind.AllOf)
                && choices.Exists(choice => Accepts(old, choice)))
            && !(old.IsCombined && old.Parts() is var parts && (parts.Count == 1 || old.Kind == ShapeKind.AllOf)
                && parts.Exists(part => Accepts(part, now))))
        {
            Add("TYPE_CHANGED", place);
        }
    }

    private void Combined(JsonShape old, JsonShape now, Place place)
    {
        var (olds, news) = (old.Parts(), now.Parts());
        effort.Spend(olds.Count + news.Count);
        if (old.Kind != now.Kind && now.Kind != ShapeKind.AnyOf
            && !(olds.Count == 1 && (news.Count == 1 || now.Kind == ShapeKind.OneOf))
            && !(news.Count == 1 && old.Kind == ShapeKind.AllOf))
        {
            Add("COMBINED_TYPE_CHANGED", place);
            return;
        }

        if (olds.Count < news.Count && now.Kind == ShapeKind.AllOf)
            Add("PRODUCT_TYPE_EXTENDED", place);
        else if (olds.Count > news.Count && old.Kind != ShapeKind.AllOf)
            Add("SUM_TYPE_NARROWED", place);

        // Each part needs a partner of its own: a maximum bipartite matching, by augmenting paths.
        var (partners, accepted) = (new Dictionary<int, int>(), new Dictionary<(int, int), bool>());
        if (Enumerable.Range(0, olds.Count).Count(i => Assign(i, [])) < Math.Min(olds.Count, news.Count))
            Add("COMBINED_TYPE_SUBSCHEMAS_CHANGED", place);

        bool Assign(int i, HashSet<int> tried)
        {
            effort.Enter();
            var partner = Enumerable.Range(i, news.Count).Select(j => j % news.Count).FirstOrDefault(
                j => Fits(i, j) && tried.Add(j) && (!partners.TryGetValue(j, out var other) || Assign(other, tried)),
                    -1);
            effort.Leave();
            if (partner >= 0)
                partners[partner] = i;
            return partner >= 0;
        }

        bool Fits(int i, int j)
        {
            effort.Spend();
            return accepted.TryGetValue((i, j), out var fits) ? fits : accepted[(i, j)] = Accepts(olds[i], news[j]);
        }
    }

    private void Alike(JsonShape oldShape, JsonShape shape, Place place)
    {
        var (old, now) = (oldShape.Schema, shape.Schema);
        if (shape.Kind == ShapeKind.Enum)
            effort.Spend((old.Enum!.Count + now.Enum!.Count) / 16);
        switch (shape.Kind, shape.Type)
        {
            case (ShapeKind.Enum, _) when !now.Enum!.IsSupersetOf(old.Enum!):
                Add(old.Enum!.IsSupersetOf(now.Enum) ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", place.In("enum"));
                break;
            case (ShapeKind.Const, _) when !now.Const!.SetEquals(old.Const!):
                Add("ENUM_ARRAY_CHANGED", place.In("const"));
                break;
            case (ShapeKind.Not, _) when !Accepts(Shape(now.Applied!.Not!), Shape(old.Applied!.Not!)):
                Add("NOT_TYPE_EXTENDED", place.In("not"));
                break;
            case (_, JsonTypes.String):
                Limits("Length", (old.String?.Min, old.String?.Max), (now.String?.Min, now.String?.Max), place);
                if (now.String?.Source is { } pattern && pattern != old.String?.Source)
                    Add(old.String?.Source is null ? "PATTERN_ADDED" : "PATTERN_CHANGED", place.In("pattern"));
                break;
            case (_, JsonTypes.Number or JsonTypes.Integer):
                Numbers(old.Number, now.Number, place);
                if (oldShape.Type == JsonTypes.Number && shape.Type == JsonTypes.Integer)
                    Add("TYPE_NARROWED", place);
                break;
            case (_, JsonTypes.Object):
                Objects(old.Object ?? AnyObject, now.Object ?? AnyObject, place);
                break;
            case (_, JsonTypes.Array):
                Arrays(old.Array ?? AnyArray, now.Array ?? AnyArray, place);
                break;
        }
    }

    private void Numbers(NumberRules? old, NumberRules? now, Place place)
    {
        Limit("MAXIMUM", "maximum", old?.Max, now?.Max, place);
        Limit("MINIMUM", "minimum", old?.Min, now?.Min, place);
        Limit("EXCLUSIVE_MAXIMUM", "exclusiveMaximum", old?.ExclusiveMax, now?.ExclusiveMax, place);
        Limit("EXCLUSIVE_MINIMUM", "exclusiveMinimum", old?.ExclusiveMin, now?.ExclusiveMin, place);
        if (now?.MultipleOf is { } step && old?.MultipleOf is var was && (was is null || !step.Divides(was)))
        {
            Add($"MULTIPLE_OF_{(was is null ? "ADDED" : was.Divides(step) ? "EXPANDED" : "CHANGED")}",
                place.In("multipleOf"));
        }
    }

    private void Objects(ObjectRules old, ObjectRules now, Place place)
    {
        effort.Spend(old.Properties.Count + now.Properties.Count + now.DependentRequired.Sum(one => one.Value.Length));
        foreach (var name in JavaOrder.Of(old.Properties.Keys.Where(now.Properties.ContainsKey)))
        {
            if (now.Required.Contains(name) && !old.Required.Contains(name) && !now.Properties[name].HasDefault)
                Add("REQUIRED_ATTRIBUTE_ADDED", place.In($"required/{name}", name));
        }

        foreach (var name in JavaOrder.Of(old.Properties.Keys.Concat(now.Properties.Keys)))
            Property(name, old, now, place.In($"properties/{name}", name));
        foreach (var (name, names) in now.DependentRequired)
        {
            if (old.DependentRequired.GetValueOrDefault(name) is var was && (was is null || names.Except(was).Any()))
            {
                Add($"DEPENDENCY_ARRAY_{(was is null ? "ADDED" : was.Except(names).Any() ? "CHANGED" : "EXTENDED")}",
                    place.In($"dependencies/{name}", name));
            }
        }

        foreach (var (name, schema) in now.DependentSchemas)
        {
            if (old.DependentSchemas.TryGetValue(name, out var was))
                Compare(was, schema, place.In($"dependencies/{name}"));
            else
                Add("DEPENDENCY_SCHEMA_ADDED", place.In($"dependencies/{name}", name));
        }

        Rest("ADDITIONAL_PROPERTIES", old.Additional, now.Additional, place.In("additionalProperties"));
        Rest("UNEVALUATED_PROPERTIES", old.Unevaluated, now.Unevaluated, place.In("unevaluatedProperties"));
        Limits("Properties", (old.Min, old.Max), (now.Min, now.Max), place);
    }

    private void Property(string name, ObjectRules old, ObjectRules now, Place place)
    {
        var (was, schema) = (old.Properties.GetValueOrDefault(name), now.Properties.GetValueOrDefault(name));
        if (was is not null && schema is not null)
        {
            Compare(was, schema, place);
        }
        else if (schema is null)
        {
            if (!IsOpen(now))
                Removed("PROPERTY", was!, Covering(now, name), place);
        }
        else if (IsOpen(old))
        {
            var kind = !now.Required.Contains(name) ? "OPTIONAL_PROPERTY"
                : schema.HasDefault ? "REQUIRED_PROPERTY_WITH_DEFAULT" : "REQUIRED_PROPERTY";
            if (Shape(schema).Kind != ShapeKind.Any)
                Add($"{kind}_ADDED_TO_OPEN_CONTENT_MODEL", place);
        }
        else
        {
            if (Covering(old, name) is { } covering && !Compare(covering, schema, place))
                Add("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", place);
            if (now.Required.Contains(name) && !schema.HasDefault)
                Add("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", place);
        }
    }

    private void Arrays(ArrayRules old, ArrayRules now, Place place)
    {
        effort.Spend(old.Prefix.Length + now.Prefix.Length);
        if (now.All is not null && old.All is null)
            Add("SCHEMA_ADDED", place.In("items"));
        else if (now.All is not null)
            Compare(old.All!, now.All, place.In("items"));
        for (var i = 0; i < Math.Max(old.Prefix.Length, now.Prefix.Length); i++)
        {
            var (was, item, here) =
                (old.Prefix.ElementAtOrDefault(i), now.Prefix.ElementAtOrDefault(i), place.In($"items/{i}"));
            if (was is not null && item is not null)
                Compare(was, item, here);
            else if (was is not null && !IsOpen(now.Additional, now.Unevaluated))
                Removed("ITEM", was, Partial(now.Additional ?? now.Unevaluated), here);
            else if (item is not null && IsOpen(old.Additional, old.Unevaluated) && Shape(item).Kind != ShapeKind.Any)
                Add("ITEM_ADDED_TO_OPEN_CONTENT_MODEL", here);
            else if (item is not null && Partial(old.Additional ?? old.Unevaluated) is { } rest
                && !Compare(rest, item, here))
                Add("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", here);
        }

        Rest("ADDITIONAL_ITEMS", old.Additional, now.Additional, place.In("additionalItems"));
        Rest("UNEVALUATED_ITEMS", old.Unevaluated, now.Unevaluated, place.In("unevaluatedItems"));
        Limits("Items", (old.Min, old.Max), (now.Min, now.Max), place);
        Limits("Contains", (old.MinContains, old.MaxContains), (now.MinContains, now.MaxContains), place);
        if (now.IsUnique && !old.IsUnique)
            Add("UNIQUE_ITEMS_ADDED", place.In("uniqueItems"));
    }

    /// <summary>Checks a property or item that a reader without an open content model no longer declares.</summary>
    private void Removed(string what, Subschema was, Subschema? covering, Place place)
    {
        if (covering is null && was.Constant != false)
            Add($"{what}_REMOVED_FROM_CLOSED_CONTENT_MODEL", place);
        else if (covering is not null && !Compare(was, covering, place))
            Add($"{what}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", place);
    }

    /// <summary>Compares the schemas of undeclared properties or items.</summary>
    private void Rest(string rule, Subschema? old, Subschema? now, Place place)
    {
        if (old?.Constant == false || now is null or { Constant: true })
            return;
        if (now.Constant == false || Partial(old) is null)
            Add($"{rule}_{(now.Constant == false ? "REMOVED" : "NARROWED")}", place);
        else
            Compare(old!, now, place);
    }

    private void Limits(string what, (Bound? Min, Bound? Max) old, (Bound? Min, Bound? Max) now, Place place)
    {
        Limit($"MAX_{what.ToUpperInvariant()}", $"max{what}", old.Max, now.Max, place);
        Limit($"MIN_{what.ToUpperInvariant()}", $"min{what}", old.Min, now.Min, place);
    }

    private void Limit(string rule, string keyword, Bound? old, Bound? now, Place place)
    {
        var isUpper = rule.Contains("MAX", StringComparison.Ordinal);
        if (now is not null && (old is null || now.CompareTo(old) == (isUpper ? -1 : 1)))
            Add($"{rule}_{(old is null ? "ADDED" : isUpper ? "DECREASED" : "INCREASED")}", place.In(keyword));
    }

    private void Add(string rule, Place place)
    {
        effort.Spend(1 + ((place.Path.Length + place.Field.Length) / 32));
        if (!(lenient && JsonRules.IsLenient(rule)))
            _found.Add((rule, place));
    }
}
