using System.Text;
using System.Text.Json;

namespace Millrace.Schemas.Formats;

public sealed class JsonSchema : ParsedSchema
{
    private readonly int _size;

    internal JsonSchema(string text, IReadOnlyList<ReferencedSchema> references, bool isNew)
    {
        var resources = new JsonResources(text, references);
        var compiler = new JsonCompiler(resources, isNew);
        (Root, Compiled, _size) = (resources.Root.Json, compiler.Compile(), compiler.Size);
        Canonical = Print(sorts: false);
    }

    public JsonElement Root { get; }

    public override SchemaFormat Format => SchemaFormat.Json;

    public override string Canonical { get; }

    public override string Normalized => field ??= Print(sorts: true);

    public override string? Name => JsonSource.Text(JsonSource.Members(Root).GetValueOrDefault("title"));

    internal Subschema Compiled { get; }

    public override string? Validate(ReadOnlySpan<byte> payload, ReadOnlySpan<int> messageIndexes = default) =>
        JsonValues.Validate(Compiled, _size, payload);

    internal override IEnumerable<Finding> Read(ParsedSchema writer, Effort effort, bool lenient) =>
        new JsonCompatibility(effort, lenient).Compare(((JsonSchema)writer).Compiled, Compiled);

    private string Print(bool sorts) => new StringBuilder().Json(Root, sorts, isExact: true).ToString();
}
