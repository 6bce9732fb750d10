using System.Text.Json.Nodes;

namespace Millrace.Web.Manifests;

/// <summary>One object, as a file declares it or as a server has it. A server's secrets are masked.</summary>
/// <param name="Values">Each has its field's type.</param>
internal sealed record Declaration(Section Section, string Name, JsonObject Values)
{
    public string Kind { get; init; } = Section.Kind;

    public FilePlace Place { get; init; } = new([Section.Name, Name]);

    /// <summary>What it is a part of. Then it is neither exported nor deleted, and no file may declare it.</summary>
    public string? Owner { get; init; }

    /// <summary>The fields and settings that stay when a file leaves them out.</summary>
    public IReadOnlyCollection<string> Kept { get; init; } = [];

    /// <summary>The same for those that an export leaves out, too.</summary>
    public IReadOnlyCollection<string> Implied { get; init; } = [];

    /// <summary>The fields that have another default under the object's own compatibility.</summary>
    public IReadOnlyDictionary<Field, JsonNode> Defaults { get; init; } = new Dictionary<Field, JsonNode>();

    public static JsonArray ArrayOf(IEnumerable<string> texts) => [.. texts.Select(text => (JsonNode)text)];

    /// <summary>Leaves out the members without a value.</summary>
    public static JsonObject ObjectOf(params IEnumerable<(string Name, JsonNode? Value)> members) =>
        new(members.Where(it => it.Value is not null).Select(it => KeyValuePair.Create(it.Name, it.Value)));

    public static JsonObject MapOf(IEnumerable<KeyValuePair<string, string>> texts) =>
        ObjectOf(texts.OrderBy(it => it.Key, StringComparer.Ordinal).Select(it => (it.Key, (JsonNode?)it.Value)));

    public JsonNode? DefaultOf(Field field) => Defaults.GetValueOrDefault(field) ?? field.Default;

    public string? Text(Field field) => (Values[field.Name] ?? DefaultOf(field))?.ToString();

    public long? Number(Field field) => (long?)Values[field.Name];

    public List<string> List(Field field) => [.. Values[field.Name]?.AsArray().GetValues<string>() ?? []];

    public Dictionary<string, string> Map(Field field) =>
        Values[field.Name]?.AsObject().ToDictionary(it => it.Key, it => $"{it.Value}") ?? [];

    /// <summary>The values without defaults and without what is implied.</summary>
    public JsonObject Export() => ObjectOf(
        from field in Section.Fields
        let value = field.Type == FieldType.Map ? MapOf(Map(field).ExceptBy(Implied, it => it.Key)) : Values[field.Name]
        let isUsual = value is JsonArray { Count: 0 } or JsonObject { Count: 0 }
            || $"{value}" == $"{DefaultOf(field)}"
        where field.IsRequired || !(isUsual || Implied.Contains(field.Name))
        select (field.Name, value?.DeepClone()));
}

/// <param name="Sections">Those that the file has. Only their objects can be deleted.</param>
internal sealed record Manifest(IReadOnlyList<Section> Sections, IReadOnlyList<Declaration> Declarations)
{
    /// <summary>The value of <see cref="ManifestFormat.FileDefaults"/>; null if the file has none.</summary>
    public string? Defaults { get; init; }
}
