using Millrace.Credentials.Http;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Lookup;

/// <summary>Chooses the registry that a configuration names.</summary>
public static class SchemaRegistries
{
    public const string Url = "schema.registry.url";
    public const int MaxReferences = 1000;
    public const int MaxReferenceDepth = 100;

    /// <summary>Opens the registry at schema.registry.url, or else the server's own; null if there is neither.
    /// </summary>
    /// <param name="properties">The settings of Confluent's clients; see <see cref="HttpSchemaRegistry"/>.</param>
    /// <param name="own">Opens the server's own registry; null if there is none.</param>
    /// <param name="http">Decides which hosts may be reached; null allows all.</param>
    /// <exception cref="RegistryException">A setting is invalid.</exception>
    public static ISchemaRegistry? Open(
        IReadOnlyDictionary<string, string> properties, Func<ISchemaRegistry>? own = null, HttpFactory? http = null) =>
        properties.GetValueOrDefault(Url) is { Length: > 0 } ? new HttpSchemaRegistry(properties, http) : own?.Invoke();

    /// <summary>Parses a registered schema with its references.</summary>
    /// <exception cref="FormatException">It cannot be parsed.</exception>
    public static async Task<ParsedSchema> ParseAsync(
        this ISchemaRegistry registry, RegistrySchema schema, CancellationToken cancellation)
    {
        var format = SchemaFormats.Parse(schema.Schema.Type)
            ?? throw new FormatException($"its schema has the unknown type {schema.Schema.Type}");
        var references = await registry.ResolveAsync(schema, cancellation);
        return ParsedSchema.Parse(format, schema.Schema.Text,
            [.. references.Select(it => new ReferencedSchema(it.Key, it.Value))], isNew: false);
    }

    /// <summary>Returns the texts of all schemas that a schema imports by their names, each after its own imports.
    /// </summary>
    public static async Task<OrderedDictionary<string, string>> ResolveAsync(
        this ISchemaRegistry registry, RegistrySchema schema, CancellationToken cancellation)
    {
        var found = new OrderedDictionary<string, string>();
        var seen = new HashSet<string>();
        await AddAsync(schema.Subject, schema.Schema, 0);
        return found;

        async Task AddAsync(string? parent, SchemaText text, int depth)
        {
            foreach (var (name, given, version) in text.References.Where(reference => seen.Add(reference.Name)))
            {
                if (depth >= MaxReferenceDepth || seen.Count > MaxReferences)
                    throw new RegistryException(RegistryException.InvalidSchema, $"The reference {name} is beyond "
                        + $"the limit of {MaxReferences} references in {MaxReferenceDepth} levels");
                var subject = SubjectNames.InContextOf(parent, given);
                var target = await registry.GetVersionAsync(subject, version, cancellation)
                    ?? throw new RegistryException(RegistryException.InvalidSchema,
                        $"The reference {name} names version {version} of the subject {subject}, which does not exist");
                await AddAsync(subject, target.Schema, depth + 1);
                found[name] = target.Schema.Text;
            }
        }
    }
}
