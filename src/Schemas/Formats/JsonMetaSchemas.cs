using System.Text.Json.Nodes;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Stands in for the drafts' meta-schemas, which a schema may refer to without a reference. It checks the type of each
/// keyword, and has the definitions that other schemas point to.
/// </summary>
internal static class JsonMetaSchemas
{
    private const string Self = """{"$ref":"#"}""";
    private const string Count = """{"type":"integer","minimum":0}""";
    private const string Names = """{"type":"array","items":{"type":"string"},"uniqueItems":true}""";
    private const string Schemas = """{"type":"array","minItems":1,"items":{"$ref":"#"}}""";
    private const string Types = """{"enum":["array","boolean","integer","null","number","object","string"]}""";

    private static readonly Dictionary<string, int> Drafts = new()
    {
        ["json-schema.org/draft-04/schema"] = 4,
        ["json-schema.org/draft-06/schema"] = 6,
        ["json-schema.org/draft-07/schema"] = 7,
        ["json-schema.org/draft/2019-09/schema"] = 2019,
        ["json-schema.org/draft/2020-12/schema"] = 2020,
    };

    /// <summary>Returns a schema of draft 7 for a draft's URI; null for any other.</summary>
    public static string? TextOf(Uri uri)
    {
        if (!Drafts.TryGetValue(uri.Host + uri.AbsolutePath, out var draft))
            return null;
        var count = draft == 4 ? "positiveInteger" : "nonNegativeInteger";
        return new JsonObject
        {
            ["type"] = draft == 4 ? "object" : new JsonArray("object", "boolean"),
            ["properties"] = ObjectOf(Keywords(draft).Where(group => draft >= group.Since)
                .Select(group => (group.Names, group.Schema))),
            [draft <= 7 ? "definitions" : "$defs"] = ObjectOf([($"{count} {count}Default0", Count),
                ("stringArray", Names), ("schemaArray", Schemas), ("simpleTypes", Types)]),
        }.ToJsonString();
    }

    private static JsonObject ObjectOf(IEnumerable<(string Names, string Schema)> groups) => new(groups.SelectMany(
        group => group.Names.Split(' ').Select(name => KeyValuePair.Create(name, JsonNode.Parse(group.Schema)))));

    private static string Either(string one, string other) => $$"""{"anyOf":[{{one}},{{other}}]}""";

    private static string Of(string type) => $$"""{"type":"{{type}}"}""";

    private static string MapOf(string values) => $$"""{"type":"object","additionalProperties":{{values}}}""";

    private static (int Since, string Names, string Schema)[] Keywords(int draft) =>
    [
        (4, $"{(draft == 4 ? "id" : "$id")} $schema $ref title description pattern format", Of("string")),
        (4, "default", "{}"),
        (4, "minimum maximum", Of("number")),
        (4, "exclusiveMinimum exclusiveMaximum", Of(draft == 4 ? "boolean" : "number")),
        (4, "multipleOf", """{"type":"number","exclusiveMinimum":0}"""),
        (4, "minLength maxLength minItems maxItems minProperties maxProperties", Count),
        (4, "uniqueItems", Of("boolean")),
        (4, "required", Names),
        (4, "enum", Of("array")),
        (4, "type", Either(Types, $$"""{"type":"array","minItems":1,"uniqueItems":true,"items":{{Types}}}""")),
        (4, "not", Self),
        (4, "additionalProperties additionalItems", Either(Of("boolean"), Self)),
        (4, "items", draft >= 2020 ? Self : Either(Self, Schemas)),
        (4, "allOf anyOf oneOf", Schemas),
        (4, "properties patternProperties definitions", MapOf(Self)),
        (4, "dependencies", MapOf(Either(Self, Names))),
        (6, "const", "{}"),
        (6, "examples", Of("array")),
        (6, "contains propertyNames", Self),
        (7, "if then else", Self),
        (7, "$comment contentMediaType contentEncoding", Of("string")),
        (7, "readOnly writeOnly", Of("boolean")),
        (2019, "$defs dependentSchemas", MapOf(Self)),
        (2019, "dependentRequired", MapOf(Names)),
        (2019, "unevaluatedItems unevaluatedProperties contentSchema", Self),
        (2019, "minContains maxContains", Count),
        (2019, "$anchor", Of("string")),
        (2019, "deprecated", Of("boolean")),
        (2020, "prefixItems", Schemas),
    ];
}
