using System.Collections.Specialized;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Registry.Model;
using Millrace.Registry.Operations;
using Millrace.Schemas.Lookup;

namespace Millrace.Registry.Rest;

/// <summary>A routed request: its parameters, its body and its caller.</summary>
/// <param name="session">The registry with the caller's rights.</param>
/// <param name="arguments">The path's variable segments, unescaped.</param>
/// <param name="query">The query.</param>
/// <param name="cancellation">Ends with the request.</param>
internal sealed class ApiCall(
    RegistrySession session, List<string> arguments, NameValueCollection query, CancellationToken cancellation)
{
    public RegistrySession Session => session;

    public CancellationToken Cancellation => cancellation;

    /// <summary>The context of a path below /contexts/NAME, as <c>:.NAME:</c>; null for other paths.</summary>
    public string? Context { get; init; }

    public byte[] Body { get; init; } = [];

    public string Argument => arguments[0];

    public string Subject => Qualified(Argument)!;

    /// <summary>The subject or context of a configuration or mode; empty for the registry.</summary>
    public string Scope => SubjectNames.Canonical(Qualified(arguments.FirstOrDefault()) ?? RegistryState.Global)
        is not ":.__GLOBAL:" and var scope ? scope : RegistryState.Global;

    public int Id => int.TryParse(Argument, out var id) ? id : throw RegistryApi.Status(404);

    /// <summary>The version in the path; null if the path has none.</summary>
    public int? Version => arguments is not [_, var text] ? null
        : text.Trim().Equals("latest", StringComparison.OrdinalIgnoreCase) ? ISchemaRegistry.Latest
        : int.TryParse(text, out var number) && number is > 0 or ISchemaRegistry.Latest ? number
        : throw new RegistryException(42202, $"The specified version '{text}' is not a valid version id. "
            + "Allowed values are between [1, 2^31-1] and the string \"latest\"");

    public bool IncludesDeleted => Has("deleted");

    public string? this[string name] => All(name).FirstOrDefault();

    public string[] All(string name) => query.GetValues(name) ?? [];

    public bool Has(string flag) => "true".Equals(this[flag], StringComparison.OrdinalIgnoreCase);

    /// <summary>Puts a subject or a prefix into the context of the path.</summary>
    public string? Qualified(string? subject) => Context is null || subject is [':', '.' or '*', ..] ? subject
        : Context + subject;

    public Task<T> ReadAsync<T>(Func<SubjectQueries, T> read) => session.ReadAsync(read, cancellation);

    /// <summary>Applies offset and limit.</summary>
    public JsonArray Page<T>(IEnumerable<T> items, Func<T, JsonNode> toJson, int defaultLimit = int.MaxValue) =>
        [.. items.Skip(Number("offset") ?? 0).Take(Number("limit") is > 0 and var limit ? limit : defaultLimit)
            .Select(toJson)];

    /// <summary>Reads the body, and refuses one that is not JSON or has a field of the wrong type.</summary>
    public T Read<T>(Func<JsonElement, T> read)
    {
        var bytes = Body.AsSpan(Body.AsSpan().StartsWith("\uFEFF"u8) ? 3 : 0);
        try
        {
            return bytes.Trim(" \t\r\n"u8).IsEmpty ? throw new RegistryException(422, "The request has no body")
                : read(JsonElement.Parse(bytes));
        }
        catch (Exception malformed) when (RegistryJson.IsMalformed(malformed))
        {
            throw new RegistryException(400, $"The request's body is invalid: {malformed.Message}");
        }
    }

    /// <summary>Reads the body of a registration, a lookup or a compatibility check.</summary>
    public SchemaRequest ReadSchema() => Read(json =>
    {
        foreach (var edit in (string[])["schemaTagsToAdd", "schemaTagsToRemove", "tagsToAdd", "tagsToRemove"])
        {
            if (json.Find(edit)?.GetArrayLength() > 0)
                throw Errors.Invalid($"{edit} is not supported. Write the tags into the schema, or into metadata.tags");
        }

        var type = json.Text("schemaType") is { Length: > 0 } given ? given : SchemaText.Avro;
        return new SchemaRequest(
            new SchemaText(type, json.Text("schema") ?? "", RegistryJson.References(json.Find("references"))))
        {
            Normalizes = Has("normalize"),
            Id = json.Number("id") is > 0 and var id ? id : null,
            Version = (json.Number("version") ?? json.Number("newVersion")) is > 0 and var version ? version : null,
            Metadata = SchemaMetadata.Of(json.Find("metadata")),
        };
    });

    /// <summary>Logs the fields of the body that the API accepts although they do nothing.</summary>
    public void ReportWithoutEffect(params string[] fields)
    {
        foreach (var name in Read(json => fields.Where(it => IsSet(json.Find(it))).ToList()))
        {
            session.Store.Options.Log($"The registry does not apply {name.As("setting")}, which a "
                + $"client has set for '{Scope.As("subject")}'.");
        }
    }

    private static bool IsSet(JsonElement? value) => value?.ValueKind == JsonValueKind.True
        || (value is { ValueKind: JsonValueKind.Object } rules && rules.EnumerateObject()
            .Any(list => list.Value.ValueKind == JsonValueKind.Array && list.Value.GetArrayLength() > 0));

    private int? Number(string name) => this[name] is not { Length: > 0 } text ? null
        : int.TryParse(text, out var number) ? number : throw new RegistryException(400, $"{name} is not a number");
}
