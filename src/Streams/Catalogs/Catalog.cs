using System.Collections.Concurrent;
using System.Collections.Immutable;
using Millrace.Schemas.Lookup;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>
/// The objects at one moment. Immutable and thread-safe; a relation is planned when it is first used.
/// </summary>
public sealed class Catalog(ImmutableSortedDictionary<string, CatalogEntry> entries)
{
    private const int Latest = int.MaxValue;

    private readonly ConcurrentDictionary<(string Id, int Alterations), Relation> _relations = [];

    public static Catalog Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, CatalogEntry>(StringComparer.Ordinal));

    public ImmutableSortedDictionary<string, CatalogEntry> Entries => entries;

    /// <summary>Binds continuous queries to these objects.</summary>
    public BindContext Context => ContextAt(0, Latest);

    /// <summary>
    /// Rises with each ALTER TABLE. A view is planned from its text at each start, and sees the columns of the
    /// generation that created it, so that its result and its state stay the same.
    /// </summary>
    internal int Generation => entries.Values
        .Select(entry => Math.Max(entry.Generation, entry.Alterations?[^1].Generation ?? 0)).DefaultIfEmpty().Max();

    /// <inheritdoc cref="Relation.Registry"/>
    internal RegistrySource Registry { get; init; } = RegistrySource.None;

    /// <summary>Returns the server's connector that writes a topic; null if there is none.</summary>
    internal Func<string, TopicSource?> SourceOf { get; init; } = _ => null;

    /// <inheritdoc cref="Renames.WithFirstNames"/>
    internal Catalog WithFirstNames => field ??= Renames.WithFirstNames(this);

    private IEnumerable<string> RelationNames =>
        entries.Values.Where(entry => entry.Kind != ObjectKind.Schema).Select(entry => entry.Name);

    /// <summary>The name of a schema's entry, which ends with a dot to differ from those of relations.</summary>
    public static string KeyOfSchema(string schema) => $"{schema}.";

    public bool HasSchema(string schema) => SchemaNames.IsBuiltIn(schema)
        || entries.GetValueOrDefault(KeyOfSchema(schema))?.Kind == ObjectKind.Schema;

    /// <param name="entry">Null to remove the object.</param>
    public Catalog With(string name, CatalogEntry? entry) =>
        new(entry is null ? entries.Remove(name) : entries.SetItem(name, entry))
        {
            Registry = Registry,
            SourceOf = SourceOf,
        };

    /// <exception cref="SqlException">The object does not exist.</exception>
    public CatalogEntry Require(Name name) => entries.GetValueOrDefault($"{name}")
        ?? throw SqlException.Unknown(SqlState.UndefinedTable, "relation", $"{name}", RelationNames, name.At);

    /// <summary>Returns the relation of an entry, which may also be one that is being replaced.</summary>
    public Relation RelationOf(CatalogEntry entry) => RelationOf(entry, 0, Latest);

    /// <summary>The views and sinks that use an object, directly or through views that they expand.</summary>
    public IEnumerable<CatalogEntry> DependentsOf(string name) => entries.Values.Where(entry => entry.Input == name
        || (entries.GetValueOrDefault(name)?.Kind == ObjectKind.Type && NamesType(entry, name))
        || new[] { entry, entry.Previous }.Any(it => it is not null && RelationOf(it).Uses.Contains(name)));

    /// <summary>The views and continuous INSERTs that write the topics which a continuous query reads.</summary>
    internal IEnumerable<CatalogEntry> WritersFor(CatalogEntry query)
    {
        var topics = RelationOf(query).Plan!.Inputs.Select(input => input.Topic).ToHashSet();
        return entries.Values.Where(entry => entry.IsContinuous && topics.Contains(RelationOf(entry).OutputTopic));
    }

    /// <summary>
    /// Plans a statement that is not stored yet, so that its errors have their places in the request.
    /// </summary>
    internal Relation Define(CreateStatement statement, CatalogEntry entry) =>
        Definitions.Of(statement, entry, Context);

    /// <summary>Returns the server's connector that writes a stream or table; null if there is none.</summary>
    internal TopicSource? ConnectorOf(Relation relation) => SourceOf(relation.Topic!) is { } source
        && (relation.HasChangeEvents || source.WritesRowsTo(relation.Topic!)) ? source : null;

    private static bool NamesType(CatalogEntry entry, string type)
    {
        var hasTypes = entry.Kind is <= ObjectKind.MaterializedView or ObjectKind.Query;
        var added = (entry.Alterations ?? []).Select(it => it.Type ?? "");
        return (hasTypes && Parser.NamedTypesIn(entry.Sql).Contains(type))
            || added.Any(it => it.Contains(SqlType.Quote(type), StringComparison.Ordinal))
            || (entry.Previous is { } previous && NamesType(previous, type));
    }

    private BindContext ContextAt(int depth, int generation) => new(
        name => entries.TryGetValue($"{name}", out var entry) ? RelationOf(entry, depth + 1, generation) : null,
        () => RelationNames)
    {
        FindType = name => entries.GetValueOrDefault(name) is { Kind: ObjectKind.Type } entry
            ? ((CreateType)Parser.Parse(entry.Sql)[0]).Type : null,
    };

    private Relation RelationOf(CatalogEntry entry, int depth, int generation)
    {
        var seen = entry.Alterations?.Where(it => it.Generation <= generation).ToList();
        var ofInputs = entry.IsContinuous ? entry.Generation : Latest;
        return _relations.GetOrAdd((entry.Id, seen?.Count ?? 0), _ =>
            depth > Limits.Depth ? throw Limits.TooDeep(default)
            : entry.Kind is ObjectKind.Sink or ObjectKind.Source or ObjectKind.Schema
                ? new Relation(entry.Name, entry.Kind, [])
            : Load(entry with { Alterations = seen }, ContextAt(depth, ofInputs)));
    }

    private Relation Load(CatalogEntry entry, BindContext context)
    {
        var statement = entry.Parse();
        if (statement is InsertStatement insert)
            return Definitions.OfInsert(insert, entry, context);
        var relation = Definitions.Of((CreateStatement)statement, entry, context) with { Registry = Registry };
        return statement is not CreateRelation ? relation : relation with
        {
            Connector = () => ConnectorOf(relation) ?? MissingConnectorOf(entry),
            Divergence = entry.Divergence,
        };
    }

    /// <summary>A source's table always has a connector, so its absence is a state of that.</summary>
    private TopicSource? MissingConnectorOf(CatalogEntry table) =>
        table.Input is { } source && entries.GetValueOrDefault(source)?.Capture is { } capture
            ? TopicSource.Missing(capture.Connector) : null;
}
