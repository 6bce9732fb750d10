using System.Text.Json.Nodes;
using Millrace.Credentials.Http;

namespace Millrace.Schemas.Lookup;

/// <summary>A registry that is reached through Confluent's REST API; <see cref="RegistryHttp"/> has its settings.
/// </summary>
public sealed class HttpSchemaRegistry(
    IReadOnlyDictionary<string, string> properties, HttpFactory? http = null) : ISchemaRegistry
{
    private readonly RegistryHttp _http = new(properties, http);

    public async Task<RegistrySchema?> GetByIdAsync(int id, string? subject, CancellationToken cancellation)
    {
        var query = subject is null ? "" : $"?subject={Uri.EscapeDataString(subject)}";
        return await LookUpAsync($"schemas/ids/{id}{query}", null, cancellation) is { } found
            ? found with { Id = id } : null;
    }

    public Task<RegistrySchema?> GetByGuidAsync(Guid guid, CancellationToken cancellation) =>
        LookUpAsync($"schemas/guids/{guid}", null, cancellation);

    public Task<RegistrySchema?> GetVersionAsync(string subject, int version, CancellationToken cancellation) =>
        LookUpAsync($"{PathOf(subject)}/versions/"
            + (version == ISchemaRegistry.Latest ? "latest" : $"{version}?deleted=true"), null, cancellation);

    public Task<RegistrySchema?> FindAsync(
        string subject, SchemaText schema, bool normalize, CancellationToken cancellation) =>
        LookUpAsync(PathOf(subject) + (normalize ? "?normalize=true" : ""), BodyOf(schema), cancellation);

    public async Task<RegistrySchema> RegisterAsync(
        string subject, SchemaText schema, bool normalize, CancellationToken cancellation)
    {
        var path = $"{PathOf(subject)}/versions{(normalize ? "?normalize=true" : "")}";
        var response = await _http.SendAsync(HttpMethod.Post, path, BodyOf(schema), cancellation);
        return Read(response, schema) with { Subject = subject };
    }

    public void Dispose() => _http.Dispose();

    public static string PathOf(string subject) => $"subjects/{Uri.EscapeDataString(subject)}";

    /// <summary>The body of a registration, a lookup or a compatibility check.</summary>
    public static JsonObject BodyOf(SchemaText schema) => new()
    {
        ["schemaType"] = schema.Type,
        ["schema"] = schema.Text,
        ["references"] = new JsonArray([.. schema.References.Select(reference => new JsonObject
        {
            ["name"] = reference.Name,
            ["subject"] = reference.Subject,
            ["version"] = reference.Version,
        })]),
    };

    /// <param name="response">A response that describes a schema.</param>
    /// <param name="sent">The schema of the request, for registries that respond with the id alone.</param>
    public static RegistrySchema Read(JsonNode response, SchemaText? sent = null)
    {
        try
        {
            var schema = (string?)response["schema"] is { } text
                ? new SchemaText((string?)response["schemaType"] ?? SchemaText.Avro, text,
                [
                    .. (response["references"]?.AsArray() ?? []).OfType<JsonNode>().Select(it => new SubjectReference(
                        (string?)it["name"] ?? "", (string?)it["subject"] ?? "", (int?)it["version"] ?? 0)),
                ])
                : (response["id"] is null ? null : sent) ?? throw new FormatException("it has no schema");
            var guid = Guid.TryParse((string?)response["guid"], out var parsed) ? parsed : default(Guid?);
            return new RegistrySchema((int?)response["id"] ?? 0, guid, (string?)response["subject"],
                (int?)response["version"] ?? 0, schema)
            {
                Metadata = response["metadata"]?.ToJsonString(),
            };
        }
        catch (Exception malformed) when (malformed is FormatException or InvalidOperationException)
        {
            throw new RegistryException(502, $"The schema registry's response is invalid: {malformed.Message}");
        }
    }

    private async Task<RegistrySchema?> LookUpAsync(string path, JsonNode? body, CancellationToken cancellation)
    {
        try
        {
            var method = body is null ? HttpMethod.Get : HttpMethod.Post;
            return Read(await _http.SendAsync(method, path, body, cancellation));
        }
        catch (RegistryException missing) when (missing.Code is >= 40400 and <= 40499)
        {
            return null;
        }
    }
}
