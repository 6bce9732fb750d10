using System.Text.Json.Nodes;
using Millrace.Connect.Objects.Columns;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>A table as the catalog has described it at one moment. Immutable.</summary>
internal sealed class Table
{
    private readonly JsonNode _metadata;

    /// <param name="result">The REST catalog's LoadTableResult.</param>
    /// <exception cref="ConnectorException">The sink cannot write such a table.</exception>
    public Table(string name, string branch, JsonNode result, bool ignoresCase)
    {
        (Name, Branch, _metadata) = (name, branch, result["metadata"]!);
        if ((int)_metadata["format-version"]! is var version and not 2)
            throw new ConnectorException(
                $"table {name} has format version {version}", "use a table with format-version=2");
        Schema = Find("schemas", "schema-id", (int)_metadata["current-schema-id"]!);
        Root = IcebergTypes.Parse("", Schema, ignoresCase);
        Properties = RestCatalog.Texts(_metadata["properties"]);
        if (Mapping is not null)
            Root = NameMapping.Apply(Root, Mapping, name);
        var vended = result["storage-credentials"]?.AsArray()
            .Where(given => Location.StartsWith((string)given!["prefix"]!, StringComparison.Ordinal))
            .MaxBy(given => ((string)given!["prefix"]!).Length);
        Config = RestCatalog.Texts(vended?["config"]).UnionBy(RestCatalog.Texts(result["config"]), p => p.Key)
            .ToDictionary();
    }

    public string Name { get; }

    public string Branch { get; }

    public JsonNode Schema { get; }

    public Column Root { get; }

    public IReadOnlyDictionary<string, string> Properties { get; }

    /// <summary>The catalog's settings for the table's files, with the credentials that it hands out.</summary>
    public IReadOnlyDictionary<string, string> Config { get; }

    /// <summary>The text of the <see cref="NameMapping"/>; null if the table has none.</summary>
    public string? Mapping => Properties.GetValueOrDefault(NameMapping.Property);

    public string Uuid => (string)_metadata["table-uuid"]!;

    public string Location => ((string)_metadata["location"]!).TrimEnd('/');

    public int SchemaId => (int)Schema["schema-id"]!;

    public int LastSchemaId => _metadata["schemas"]!.AsArray().Max(schema => (int)schema!["schema-id"]!);

    public int LastColumnId => (int)_metadata["last-column-id"]!;

    public long LastSequenceNumber => (long?)_metadata["last-sequence-number"] ?? 0;

    public int DefaultSpecId => (int)_metadata["default-spec-id"]!;

    public IEnumerable<int> IdentifierIds => Schema["identifier-field-ids"]?.AsArray().Select(id => (int)id!) ?? [];

    /// <summary>The branch's reference; null if it has no snapshot yet.</summary>
    public JsonNode? Reference => _metadata["refs"]?[Branch];

    /// <summary>The snapshot that a commit follows. A new branch starts at the table's current one.</summary>
    public JsonNode? Head => (long?)(Reference?["snapshot-id"] ?? _metadata["current-snapshot-id"]) is { } id and not -1
        ? Find("snapshots", "snapshot-id", id) : null;

    public IEnumerable<JsonNode> Snapshots => _metadata["snapshots"]?.AsArray().OfType<JsonNode>() ?? [];

    /// <summary>The snapshots that a branch or a tag names.</summary>
    public IEnumerable<long> NamedSnapshots => References.Select(reference => (long)reference["snapshot-id"]!);

    /// <summary>Whether <see cref="Branch"/> exists, and no other branch does.</summary>
    public bool HasOneBranch => Reference is not null && References.Count(it => (string?)it["type"] == "branch") == 1;

    /// <summary>The columns that identify rows, or that any of the table's partitions or sort orders have.</summary>
    public IEnumerable<int> LayoutIds => ((string[])["partition-specs", "sort-orders"])
        .SelectMany(list => _metadata[list]?.AsArray() ?? []).SelectMany(item => item!["fields"]?.AsArray() ?? [])
        .Select(item => (int)item!["source-id"]!).Concat(IdentifierIds);

    private IEnumerable<JsonNode> References => _metadata["refs"]?.AsObject().Select(pair => pair.Value!) ?? [];

    /// <summary>Whether a record's fields have the same columns in another description of the table.</summary>
    public bool HasShapeOf(Table other) => SchemaId == other.SchemaId && Mapping == other.Mapping;

    /// <summary>The table as it is once it has these columns.</summary>
    public Table With(Column root)
    {
        var metadata = _metadata.DeepClone();
        metadata["current-schema-id"] = LastSchemaId + 1;
        metadata["schemas"]!.AsArray().Add(IcebergTypes.SchemaOf(root, LastSchemaId + 1, IdentifierIds));
        return new Table(Name, Branch, new JsonObject { ["metadata"] = metadata }, root.IgnoresCase);
    }

    public PartitionSpec Spec(int id) => new(id, Find("partition-specs", "spec-id", id)["fields"]!.AsArray(), Root);

    /// <summary>The newest item is the usual one. The id of a schema that is not parsed is an int.</summary>
    private JsonNode Find(string list, string key, long id) => _metadata[list]!.AsArray()
        .Last(item => (item![key]!.AsValue().TryGetValue(out long wide) ? wide : (int)item[key]!) == id)!;
}
