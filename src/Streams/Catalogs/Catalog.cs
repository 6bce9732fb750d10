using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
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

    private static readonly ConditionalWeakTable<CatalogEntry, CreateFunction> ParsedFunctions = [];

    private readonly ConcurrentDictionary<CatalogEntry, ConcurrentDictionary<int, Planned>> _plans =
        new(ReferenceEqualityComparer.Instance);

    public static Catalog Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, CatalogEntry>(StringComparer.Ordinal));

    public ImmutableSortedDictionary<string, CatalogEntry> Entries => entries;

    /// <summary>Binds continuous queries to these objects.</summary>
    public BindContext Context => new Lookups(this, 0, Latest).Context;

    /// <summary>
    /// Rises with each change of columns. A view is planned from its text at each start. One over topics sees the
    /// columns of the generation that created it, so that its result and its state stay the same. A source's view sees
    /// the latest columns, under the names that they had then.
    /// </summary>
    internal int Generation => entries.Values.Select(entry => entry.ChangedIn).DefaultIfEmpty().Max();

    /// <inheritdoc cref="Relation.Registry"/>
    internal RegistrySource Registry { get; init; } = RegistrySource.None;

    /// <summary>Returns the server's connector that writes a topic; null if there is none.</summary>
    internal Func<string, TopicSource?> SourceOf { get; init; } = _ => null;

    /// <inheritdoc cref="BindContext.ReadSecret"/>
    internal Func<string, byte[]?>? ReadSecret { get; init; }

    /// <inheritdoc cref="Renames.WithFirstNames"/>
    internal Catalog WithFirstNames => field ??= Renames.WithFirstNames(this);

    internal IEnumerable<string> RelationNames =>
        entries.Values.Where(entry => entry.Kind != ObjectKind.Schema).Select(entry => entry.Name);

    /// <summary>The sources that were created from a URL.</summary>
    internal IReadOnlyList<string> SourceNames =>
        field ??= [.. entries.Values.Where(entry => entry.Capture is not null).Select(entry => entry.Name)];

    internal IReadOnlyList<CatalogEntry> Models =>
        field ??= [.. entries.Values.Where(entry => entry.Kind == ObjectKind.Model)];

    internal bool HasOutdatedImports =>
        SourceNames.Any(name => entries[name].Capture!.Imports?.Any(it => it.Problem is not null) == true);

    /// <summary>The entries by their <see cref="CatalogEntry.OtherNames"/>.</summary>
    internal ILookup<string, CatalogEntry> ByOtherName => field ??= entries.Values
        .SelectMany(entry => entry.OtherNames ?? [], (entry, name) => (entry, name))
        .ToLookup(it => it.name, it => it.entry);

    /// <summary>The functions by the name that overloads share, such as f(...).</summary>
    internal ILookup<string, CatalogEntry> Overloads => field ??= entries.Values
        .Where(entry => entry.Kind == ObjectKind.Function).ToLookup(entry => CreateFunction.FamilyOf(entry.Name));

    /// <summary>Each entry's last plans by generation. A changed catalog uses those whose inputs are the same.
    /// </summary>
    private ConditionalWeakTable<CatalogEntry, ConcurrentDictionary<int, Planned>> LastPlans
    {
        get => field ??= [];
        init;
    }

    private Overlay? Stored { get; init; }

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
            ReadSecret = ReadSecret,
            LastPlans = LastPlans,
        };

    /// <summary>The object with a name, or else with that other name; null if there is none.</summary>
    public CatalogEntry? Find(string name) => entries.GetValueOrDefault(name) ?? ByOtherName[name].FirstOrDefault();

    /// <exception cref="SqlException">The object does not exist.</exception>
    public CatalogEntry Require(Name name) => Find($"{name}")
        ?? throw (name.Text.EndsWith(')')
            ? new SqlException(SqlState.UndefinedFunction, $"function {name} does not exist", name.At)
            : SqlException.Unknown(SqlState.UndefinedTable, "relation", $"{name}", RelationNames, name.At));

    /// <summary>Returns the relation of an entry, which may also be one that is being replaced.</summary>
    public Relation RelationOf(CatalogEntry entry) => Plan(entry).Relation;

    /// <summary>The views and sinks that use an object, directly or through views that they expand.</summary>
    public IEnumerable<CatalogEntry> DependentsOf(string name) => entries.Values.Where(entry =>
        UsedBy(entry).Contains(name)
        || (entries.GetValueOrDefault(name)?.Kind == ObjectKind.Type && NamesType(entry, name)));

    /// <summary>An object, and then all that depend on it through any others.</summary>
    internal List<CatalogEntry> WithDependents(CatalogEntry entry)
    {
        var users = entries.Values.SelectMany(UsedBy, (user, name) => (user, name))
            .ToLookup(it => it.name, it => it.user);
        List<CatalogEntry> all = [entry, .. DependentsOf(entry.Name)];
        var seen = all.Select(it => it.Name).ToHashSet();
        for (var i = 1; i < all.Count; i++)
            all.AddRange(users[all[i].Name].Where(it => seen.Add(it.Name)));
        return all;
    }

    internal static CreateFunction FunctionOf(CatalogEntry entry) =>
        ParsedFunctions.GetValue(entry, it => (CreateFunction)it.Parse());

    /// <summary>The same objects without their plans, as after a start.</summary>
    internal Catalog Unplanned() => new(entries) { Registry = Registry, SourceOf = SourceOf, ReadSecret = ReadSecret };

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
    internal TopicSource? ConnectorOf(Relation relation) => ConnectorOf(relation, SourceOf);

    /// <summary>Names an object that needs the topics of a source connector; null if there is none.</summary>
    internal string? ReaderOf(string connector) => Entries.Values.FirstOrDefault(it =>
        RelationOf(it).Connector() is { IsForSourceWithoutTopics: false } source && source.Name == connector)?.Name;

    internal static TopicSource? ConnectorOf(Relation relation, Func<string, TopicSource?> sourceOf) =>
        sourceOf(relation.Topic!) is { } source && (relation.HasChangeEvents || source.WritesRowsTo(relation.Topic!))
            ? source : null;

    /// <summary>The catalog for reading stored rows: they have these names, but the columns that were stored.</summary>
    /// <param name="stored">Results of <see cref="SourceViews.AsStored"/>.</param>
    internal Catalog At(IEnumerable<CatalogEntry> stored) => new(entries)
    {
        Registry = Registry,
        SourceOf = SourceOf,
        ReadSecret = ReadSecret,
        Stored = new Overlay(this, stored.ToDictionary(it => it.StoreId)),
    };

    /// <param name="generation">That of the view over topics which reads the object.</param>
    internal Planned Plan(CatalogEntry entry, int depth = 0, int generation = Latest)
    {
        var isSourcesView = entry is { IsContinuous: true, Source: not null };
        if (entry.Kind == ObjectKind.View || (generation >= entry.ChangedIn && !isSourcesView))
            generation = Latest;
        var plans = _plans.GetOrAdd(entry, _ => []);
        if (plans.TryGetValue(generation, out var planned))
            return planned;
        if (Stored is not null)
            return plans.GetOrAdd(generation, Stored.Plan(entry, generation));
        var last = LastPlans.GetOrCreateValue(entry);
        if (!last.TryGetValue(generation, out planned) || !planned.IsValidIn(this))
            last[generation] = planned = Layers.Enter(depth, () => Load(entry, depth, generation));
        return plans.GetOrAdd(generation, planned);
    }

    private static bool NamesType(CatalogEntry entry, string type)
    {
        var hasTypes = entry.Kind is <= ObjectKind.MaterializedView or ObjectKind.Query or ObjectKind.Function;
        var added = (entry.Alterations ?? []).Select(it => it.Type ?? "");
        return (hasTypes && Parser.NamedTypesIn(entry.Sql).Contains(type))
            || added.Any(it => it.Contains(SqlType.Quote(type), StringComparison.Ordinal))
            || (entry.Previous is { } previous && NamesType(previous, type));
    }

    private IEnumerable<string> UsedBy(CatalogEntry entry) =>
        entry.Input is { } input ? [input] : entry.Definitions.SelectMany(it => RelationOf(it).Uses);

    private Planned Load(CatalogEntry entry, int depth, int generation)
    {
        if (!entry.IsContinuous)
            return LoadAsOf(entry, depth, generation);
        var ofInputs = entry.Source is null ? entry.Generation : Math.Max(entry.Generation, generation);
        var planned = new Lookups(this, depth, ofInputs).Plan(entry);
        return planned with { Relation = ColumnHistory.AsReadIn(generation, planned.Relation) };
    }

    private Planned LoadAsOf(CatalogEntry entry, int depth, int generation)
    {
        var lookups = new Lookups(this, depth, Latest);
        if (entry.Alterations?.Any(it => it.NewName is not null && it.Generation > generation) != true)
            return lookups.Plan(entry.AsOf(generation));
        var renames = new LaterRenames(entry, generation);
        var planned = lookups.Plan(renames.WithSeenNames(entry.AsOf(generation)));
        return planned with { Relation = renames.WithLaterNames(planned.Relation) };
    }

    /// <param name="Definitions">By <see cref="CatalogEntry.StoreId"/>.</param>
    private sealed record Overlay(Catalog Wanted, Dictionary<string, CatalogEntry> Definitions)
    {
        public Planned Plan(CatalogEntry entry, int generation)
        {
            var planned = Wanted.Plan(entry, 0, generation);
            if (generation != Latest || !Definitions.TryGetValue(entry.StoreId, out var stored))
                return planned;
            if (stored.Result is { } result)
                return planned with { Relation = result.Serving(planned.Relation) };
            return stored.ChangedIn == entry.ChangedIn ? planned : Wanted.Plan(
                entry with { Alterations = stored.Alterations, Identities = stored.Identities, Table = stored.Table });
        }
    }
}
