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

    public IEnumerable<int> IdentifierIds => IdentifiersOf(Schema);

    public IEnumerable<string> IdentifierNames =>
        Root.Children.Where(column => IdentifierIds.Contains(column.Id)).Select(column => column.Name);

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

    /// <summary>The columns that any of the table's partitions or sort orders have.</summary>
    public IEnumerable<int> LayoutIds => ((string[])["partition-specs", "sort-orders"])
        .SelectMany(list => _metadata[list]?.AsArray() ?? []).SelectMany(item => item!["fields"]?.AsArray() ?? [])
        .Select(item => (int)item!["source-id"]!);

    private IEnumerable<JsonNode> References => _metadata["refs"]?.AsObject().Select(pair => pair.Value!) ?? [];

    /// <summary>Whether a record's fields have the same columns in another description of the table.</summary>
    public bool HasShapeOf(Table other) => SchemaId == other.SchemaId && Mapping == other.Mapping;

    /// <summary>The table as it is once it has these columns. Like a catalog, it reuses an equal schema.</summary>
    /// <param name="identifiers">The names of its id columns; null keeps them.</param>
    public Table With(Column columns, IEnumerable<string>? identifiers = null)
    {
        var lastId = Math.Max(LastColumnId, columns.All.Max(column => column.Id));
        var root = IcebergTypes.Numbered(columns, ref lastId);
        var ids = identifiers?.Select(name => root.Children[root.IndexOf(name)].Id) ?? IdentifierIds;
        var schema = IcebergTypes.SchemaOf(root, LastSchemaId + 1, ids);
        var metadata = _metadata.DeepClone();
        var schemas = metadata["schemas"]!.AsArray();
        var equal = schemas.OfType<JsonNode>().Prepend(Schema).FirstOrDefault(known =>
            JsonNode.DeepEquals(known["fields"], schema["fields"])
            && IdentifiersOf(known).ToHashSet().SetEquals(IdentifiersOf(schema)));
        if (equal is null)
            schemas.Add(schema);
        metadata["current-schema-id"] = (int)(equal ?? schema)["schema-id"]!;
        metadata["last-column-id"] = lastId;
        return new Table(Name, Branch, new JsonObject { ["metadata"] = metadata }, root.IgnoresCase);
    }

    public PartitionSpec Spec(int id) => new(id, Find("partition-specs", "spec-id", id)["fields"]!.AsArray(), Root);

    private static IEnumerable<int> IdentifiersOf(JsonNode schema) =>
        schema["identifier-field-ids"]?.AsArray().Select(id => (int)id!) ?? [];

    /// <summary>The newest item is the usual one. The id of a schema that is not parsed is an int.</summary>
    private JsonNode Find(string list, string key, long id) => _metadata[list]!.AsArray()
        .Last(item => (item![key]!.AsValue().TryGetValue(out long wide) ? wide : (int)item[key]!) == id)!;
}
