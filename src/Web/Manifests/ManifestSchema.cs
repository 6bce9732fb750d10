using System.Text.Json.Nodes;

namespace Millrace.Web.Manifests;

/// <summary>The file's JSON Schema, for editors.</summary>
public static class ManifestSchema
{
    public static JsonObject Create() => new()
    {
        ["$schema"] = "http://json-schema.org/draft-07/schema#",
        ["title"] = "The file of millrace plan, apply and export",
        ["type"] = "object",
        ["additionalProperties"] = false,
        ["patternProperties"] = new JsonObject { [$"^{ManifestFormat.Extension}"] = true },
        ["properties"] = Declaration.ObjectOf(ManifestFormat.Sections.Select(it => (it.Name, (JsonNode?)Of(it)))
            .Prepend((ManifestFormat.FileDefaults.Name, Of(ManifestFormat.FileDefaults)))),
    };

    private static JsonObject Of(Section section) => section == ManifestFormat.Views
        ? Of(new Field(section.Name, FieldType.List, section.Description))
        : new()
        {
            ["description"] = section.Description,
            ["type"] = new JsonArray("object", "null"),
            ["additionalProperties"] = new JsonObject
            {
                ["type"] = section.Fields.Any(it => it.IsRequired) ? "object" : new JsonArray("object", "null"),
                ["additionalProperties"] = false,
                ["required"] = Declaration.ArrayOf(section.Fields.Where(it => it.IsRequired).Select(it => it.Name)),
                ["properties"] = Declaration.ObjectOf(section.Fields.Select(it => (it.Name, (JsonNode?)Of(it)))
                    .Append<(string, JsonNode?)>((Template.ForEach, ForEachOf(section)))),
            },
        };

    private static JsonObject? ForEachOf(Section section) => section != ManifestFormat.Pipelines ? null : new()
    {
        ["description"] = $"Declares one pipeline for each name, which replaces {Template.KeyVariable}. "
            + $"In a mapping, its value replaces {Template.ValueVariable}.",
        ["type"] = new JsonArray("array", "object", "string"),
    };

    private static JsonObject Of(Field field) => Declaration.ObjectOf(
        ("description", field.Description),
        ("type", TypeOf(field.Type)),
        ("items", field.Type == FieldType.List ? new JsonObject { ["type"] = "string" } : null),
        ("minimum", field.Type == FieldType.Number ? field.Range.Min : null),
        ("maximum", field.Range.Max < long.MaxValue ? field.Range.Max : null),
        ("enum", field.Choices is null ? null : Declaration.ArrayOf(field.Choices)),
        ("default", field.Default?.DeepClone()));

    private static JsonNode TypeOf(FieldType type) => type switch
    {
        FieldType.Text => "string",
        FieldType.Flag => "boolean",
        FieldType.Number => "integer",
        FieldType.List => new JsonArray("array", "string", "null"),
        _ => new JsonArray("object", "null"),
    };
}
