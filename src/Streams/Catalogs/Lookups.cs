using System.Runtime.CompilerServices;
using System.Text.Json;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>A relation, and the entries from which it was planned. It is valid in any catalog that has those.</summary>
/// <param name="Entries">By the names that were looked up; null for a name that had none.</param>
internal sealed record Planned(Relation Relation, IReadOnlyDictionary<string, CatalogEntry?> Entries)
{
    private static readonly ConditionalWeakTable<CatalogEntry, string> Meanings = [];

    /// <summary>The types that its query names, as they were resolved.</summary>
    public IReadOnlyCollection<SqlType> Types { get; init; } = [];

    /// <summary>Kept by <see cref="SourceViews.FingerprintOf"/>.</summary>
    public string? Fingerprint { get; set; }

    public bool IsValidIn(Catalog catalog) => Entries.All(it => IsSame(catalog.Find(it.Key), it.Value));

    /// <summary>A source's entry also changes with its list of tables, which no plan depends on.</summary>
    private static bool IsSame(CatalogEntry? a, CatalogEntry? b) => ReferenceEquals(a, b)
        || (a?.Capture is not null && b?.Capture is not null && MeaningOf(a) == MeaningOf(b));

    private static string MeaningOf(CatalogEntry source) => Meanings.GetValue(
        source, it => $"{it.Id} {it.Connector} {it.ChangedIn} {JsonSerializer.Serialize(it.Capture!.Facts)}");
}

/// <summary>Resolves the names of one statement in a catalog, and records what they stand for.</summary>
/// <param name="depth">The number of views that are being planned around the statement.</param>
/// <param name="generation">The generation of the columns and types that it sees.</param>
internal sealed class Lookups(Catalog catalog, int depth, int generation)
{
    private readonly Dictionary<string, CatalogEntry?> _entries = [];
    private readonly List<string> _found = [];
    private readonly List<SqlType> _types = [];

    /// <summary>The source of the first relation that has one.</summary>
    private string? _source;

    public BindContext Context => new(FindRelation, () => catalog.RelationNames)
    {
        FindType = FindType,
        FindFunctions = FindFunctions,
        ReadSecret = catalog.ReadSecret,
        FindModel = FindModel,
    };

    public CatalogEntry? Entry(string name) => _entries[name] = catalog.Find(name);

    /// <summary>Plans a stored statement. A migration can invalidate a view, which then has a problem.</summary>
    public Planned Plan(CatalogEntry entry)
    {
        _source = entry.Source;
        Relation relation;
        try
        {
            relation = Load(entry);
        }
        catch (SqlException e) when (entry.HasQuery && UsesSource(entry))
        {
            relation = ViewResult.Broken(entry, e, NamedIn(entry));
        }
        var stored = relation.Uses.Select(Entry)
            .Where(it => it?.Kind is <= ObjectKind.MaterializedView and not ObjectKind.View);
        relation = relation with
        {
            Registry = catalog.Registry,
            IsViewOfSource = entry.IsContinuous ? entry.Source is not null
                : stored.Select(it => it!.Source).Distinct().ToList() is [not null],
        };
        return new Planned(relation, _entries) { Types = _types };
    }

    /// <summary>A source's table always has a connector, so its absence is a state of that.</summary>
    private static Func<TopicSource?> ConnectorOf(
        Relation relation, Func<string, TopicSource?> sourceOf, SourceCapture? capture)
    {
        if (capture is null)
            return () => Catalog.ConnectorOf(relation, sourceOf);
        var lacksTopics = new Lazy<bool>(() => capture.LacksTopics);
        return () => (Catalog.ConnectorOf(relation, sourceOf) ?? TopicSource.Missing(capture.Connector)) with
        {
            IsForSourceWithoutTopics = lacksTopics.Value,
        };
    }

    private Relation Load(CatalogEntry entry)
    {
        if (entry.Kind is ObjectKind.Sink or ObjectKind.Source or ObjectKind.Schema)
            return new Relation(entry.Name, entry.Kind, []);
        var statement = entry.Parse();
        if (statement is InsertStatement insert)
            return Definitions.OfInsert(insert, entry, Context);
        var relation = Definitions.Of((CreateStatement)statement, entry, Context);
        if (relation.Meaning is { Database.Facts: var facts } meaning)
        {
            var used = relation.Uses.Select(Entry).OfType<CatalogEntry>();
            foreach (var difference in CompletedTables.Differences([entry, .. used], facts))
                meaning.Note(SqlFinding.ImportOutdated, difference);
        }
        if (statement is not CreateRelation)
            return relation;
        var capture = entry.Input is { } source ? Entry(source)?.Capture : null;
        if (capture?.Facts is { } database)
            relation = SourceMeanings.OfTable(relation, database, entry, Entry(entry.Input!)!.OwnDefaults());
        return relation with
        {
            Connector = ConnectorOf(relation, catalog.SourceOf, capture),
            Divergence = entry.Divergence,
        };
    }

    private bool UsesSource(CatalogEntry entry) =>
        entry.Source is not null || _entries.Values.Any(it => it?.Capture is not null);

    /// <summary>
    /// The objects that binding has found before its error, and the tables that are named after it. Another name
    /// there may be that of a WITH query, and so of a view that uses this one.
    /// </summary>
    private List<string> NamedIn(CatalogEntry entry)
    {
        var named = entry.NamedRelations().ConvertAll(Entry).Where(it => it?.Kind == ObjectKind.Table);
        var functions = _entries.Values.Where(it => it?.Kind == ObjectKind.Function && it.Name != entry.Name);
        return [.. _found.Union(named.Concat(functions).OfType<CatalogEntry>().Select(it => it.Name))];
    }

    private Relation? FindRelation(Name name) => Entry($"{name}") is { } entry ? RelationOf(entry) : null;

    private Relation RelationOf(CatalogEntry entry)
    {
        _source ??= entry.Source;
        _found.Add(entry.Name);
        var planned = catalog.Plan(entry, depth + 1, generation);
        foreach (var (name, used) in planned.Entries)
            _entries[name] = used;
        return planned.Relation;
    }

    private List<CreateFunction> FindFunctions(string family) =>
        [.. catalog.Overloads[family].Select(it => Entry(it.Name)).OfType<CatalogEntry>().Select(Catalog.FunctionOf)];

    private ModelEndpoint? FindModel(string name)
    {
        if (Entry(name) is not { Kind: ObjectKind.Model } model)
            return null;
        _found.Add(model.Name);
        return ModelOptions.EndpointOf(model);
    }

    private SqlType? FindType(string name)
    {
        var type = Entry(name) is { Kind: ObjectKind.Type } entry
            ? ((CreateType)Parser.Parse(entry.Sql)[0]).Type : FindSourceType(name);
        if (type is not null)
            _types.Add(type);
        return type;
    }

    private SqlType? FindSourceType(string name)
    {
        if (_source is not null && TypeIn(_source) is { } own)
            return own;
        var found = catalog.SourceNames.Select(TypeIn).OfType<SqlType>().Distinct().ToList();
        return found.Count <= 1 ? found.FirstOrDefault()
            : throw new SqlException(SqlState.UndefinedObject, $"type \"{name}\" differs between several sources")
            {
                Hint = "Use it after a table of its source in the query, or leave out the cast.",
            };

        SqlType? TypeIn(string source) =>
            Entry(source) is { Capture: not null } entry ? SourceTypes.Find(entry, name, generation) : null;
    }
}
