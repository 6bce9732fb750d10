using System.Text.Json.Nodes;

namespace Millrace.Schemas.Lookup;

/// <summary>A schema as the registry's API carries it.</summary>
/// <param name="Type">AVRO, PROTOBUF or JSON.</param>
/// <param name="Text">The schema.</param>
/// <param name="References">The schemas that it imports directly.</param>
public sealed record SchemaText(string Type, string Text, IReadOnlyList<SubjectReference> References)
{
    public const string Avro = "AVRO";
    public const string Protobuf = "PROTOBUF";
    public const string Json = "JSON";
}

/// <param name="Name">Avro's full name, Protobuf's import path or JSON Schema's $ref.</param>
/// <param name="Subject">The subject of the referenced schema.</param>
/// <param name="Version">Its version.</param>
public sealed record SubjectReference(string Name, string Subject, int Version);

/// <summary>A registered schema. Older registries leave out the guid, the subject and the version.</summary>
/// <param name="Id">The id; 0 after a lookup by guid over HTTP.</param>
/// <param name="Guid">The id of the header format; null if the registry has none.</param>
/// <param name="Subject">After a lookup by id or guid, any one of the schema's subjects, or null.</param>
/// <param name="Version">The version in that subject; 0 if unknown.</param>
/// <param name="Schema">The text as the registry stores it.</param>
public sealed record RegistrySchema(int Id, Guid? Guid, string? Subject, int Version, SchemaText Schema)
{
    /// <summary>The version's metadata as JSON; null if it has none.</summary>
    public string? Metadata { get; init; }

    public bool HasProperty(string name, string value) => Metadata is not null
        && JsonNode.Parse(Metadata) is JsonObject metadata && metadata["properties"] is JsonObject properties
        && properties[name]?.ToString() == value;
}
