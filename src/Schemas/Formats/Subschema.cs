using System.Text.Json;
using System.Text.RegularExpressions;

namespace Millrace.Schemas.Formats;

[Flags]
internal enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Object = 4,
    Array = 8,
    String = 16,
    Number = 32,
    Integer = 64,
}

/// <summary>The keywords of one JSON Schema object, as its draft defines them. Only the compiler changes it.</summary>
internal sealed class Subschema
{
    /// <summary>The schema as it is written, for its annotations.</summary>
    public JsonElement Json { get; set; }

    /// <summary>The value of a schema that is written as true or false.</summary>
    public bool? Constant { get; set; }

    /// <summary>The types that <c>type</c> allows; none without that keyword.</summary>
    public JsonTypes Types { get; set; }

    public bool HasTypeList { get; set; }

    public bool HasDefault { get; set; }

    /// <summary>Whether 1.0 is not an integer, as in draft 4.</summary>
    public bool HasPlainIntegers { get; set; }

    /// <summary>The values of <c>enum</c>, as <see cref="JsonTape.Key"/> prints them.</summary>
    public HashSet<string>? Enum { get; set; }

    public HashSet<string>? Const { get; set; }

    public ObjectRules? Object { get; set; }

    public ArrayRules? Array { get; set; }

    public StringRules? String { get; set; }

    public NumberRules? Number { get; set; }

    public Applicators? Applied { get; set; }
}

/// <summary>The subschemas that apply to the same value as their parent.</summary>
internal sealed record Applicators(
    Subschema[]? AllOf, Subschema[]? AnyOf, Subschema[]? OneOf, Subschema? Not, Subschema? If, Subschema? Then,
    Subschema? Else, Subschema? Ref)
{
    /// <summary>The target of a stored schema's <c>$ref</c> that leads nowhere.</summary>
    public string? Unresolved { get; init; }

    public Subschema[] Branches => [.. AllOf ?? [], .. AnyOf ?? [], .. OneOf ?? []];
}

internal sealed record ObjectRules(
    OrderedDictionary<string, Subschema> Properties, (Regex Pattern, Subschema Schema)[] Patterns,
    Subschema? Additional, Subschema? Unevaluated, Subschema? Names, HashSet<string> Required,
    Dictionary<string, string[]> DependentRequired, Dictionary<string, Subschema> DependentSchemas, Bound? Min,
        Bound? Max)
{
    public PropertyTable Table => field ??= new(this);
}

/// <param name="All">The schema of every item, if there is no <paramref name="Prefix"/>.</param>
internal sealed record ArrayRules(
    Subschema? All, Subschema[] Prefix, Subschema? Additional, Subschema? Unevaluated, Subschema? Contains,
    Bound? MinContains, Bound? MaxContains, Bound? Min, Bound? Max, bool IsUnique);

/// <param name="Source">The pattern as it is written.</param>
internal sealed record StringRules(Bound? Min, Bound? Max, Regex? Pattern, string? Source);

internal sealed record NumberRules(Bound? Min, Bound? Max, Bound? ExclusiveMin, Bound? ExclusiveMax, Bound? MultipleOf);
