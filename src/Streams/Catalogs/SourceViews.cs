using System.Security.Cryptography;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>
/// A source's view is a materialized view whose rows depend only on the present rows of one source's tables. It reads
/// the source's other views from the store, and follows migrations. Any other view reads topics.
/// </summary>
internal static class SourceViews
{
    public static IEnumerable<CatalogEntry> TablesOf(this Catalog catalog, string source) =>
        catalog.Entries.Values.Where(it => it.Source == source && it.Kind == ObjectKind.Table);

    /// <summary>
    /// A source's views, each after those that it reads. One that a view over topics replaces stays until the swap.
    /// </summary>
    public static List<CatalogEntry> ViewsOf(this Catalog catalog, string source) =>
    [
        .. InOrder(catalog, catalog.Entries.Values.Where(it => (it.Source ?? it.Previous?.Source) == source))
            .Select(it => it is { Source: null, IsSwapping: false, Previous: { } previous } ? previous : it)
            .Where(it => it.Source == source),
    ];

    /// <summary>The source that would compute a view; null if there is none, or if the query is invalid.</summary>
    public static string? SourceFor(this Catalog catalog, CreateStatement statement, CatalogEntry entry)
    {
        if (entry is not { Kind: ObjectKind.MaterializedView, Engine: null } || catalog.SourceNames.Count == 0)
            return null;
        try
        {
            var view = Definitions.Of(statement, entry, catalog.Context with { ReadsStoredViews = true });
            var sources = view.Plan!.Inputs.Select(input => input.Source).Distinct().ToList();
            return sources is [{ } only] && DependsOnlyOnRows(view) ? only : null;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    /// <summary>Changes whenever a source's view must be computed again. Unused columns do not count.</summary>
    public static string FingerprintOf(this Catalog catalog, CatalogEntry view)
    {
        var planned = catalog.Plan(view);
        return planned.Fingerprint ??= Hash(string.Join('\n', PartsOf(view, planned, catalog)));
    }

    /// <summary>The definition to store with the rows of a table or a view, for <see cref="Catalog.At"/>.</summary>
    public static CatalogEntry AsStored(this Catalog catalog, CatalogEntry entry) => !entry.IsContinuous ? entry
        : entry with
        {
            Previous = null,
            Fingerprint = catalog.FingerprintOf(entry),
            Result = ViewResult.Of(catalog.RelationOf(entry)),
        };

    /// <summary>
    /// Replaces each view over a source's topics by the source's view of the same query. Returns the same catalog if
    /// there is none. A replacement that was taken back is not tried again.
    /// </summary>
    public static Catalog Adopted(this Catalog catalog, string source)
    {
        var views = catalog.Entries.Values.Where(
            it => it is { Source: null, Previous: null, IsPaused: false, Kind: ObjectKind.MaterializedView });
        foreach (var old in InOrder(catalog, views).Intersect(views).ToList())
        {
            var id = Hash(old.Id)[..old.Id.Length];
            var before = catalog.RelationOf(old);
            if (old.Failure?.Id == id || before.Plan!.Inputs.Any(input => input.Source != source)
                || catalog.SourceFor((CreateStatement)old.Parse(), old) != source)
                continue;
            var entry = old with
            {
                Id = id,
                Source = source,
                Previous = old,
                Result = ViewResult.Of(before),
                IncompleteTopic = null,
            };
            if (catalog.RelationOf(entry).Problem is null)
                catalog = catalog.With(entry.Name, entry with { Awaited = [entry.StoreId] });
        }
        return catalog;
    }

    /// <summary>The materialized views among some entries and below them, each after those that it uses.</summary>
    private static List<CatalogEntry> InOrder(Catalog catalog, IEnumerable<CatalogEntry> entries)
    {
        var seen = new HashSet<string>();
        var ordered = new List<CatalogEntry>();
        Add(entries);
        return ordered;

        void Add(IEnumerable<CatalogEntry> some)
        {
            foreach (var view in some.Where(it => it.Kind == ObjectKind.MaterializedView && seen.Add(it.Name)))
            {
                var uses = view.Definitions.SelectMany(it => catalog.RelationOf(it).Uses);
                Add(uses.Select(name => catalog.Entries[name]));
                ordered.Add(view);
            }
        }
    }

    private static bool DependsOnlyOnRows(Relation view) => view is { Key: not null, Layout: null, Plan: { } plan }
        && !plan.Root.Nodes.Any(node => node is ModelNode or JoinNode { AsOf: not null })
        && ReadsOf(plan).All(read => read.Columns.All(column => column < read.Relation.Columns.Count));

    private static IEnumerable<string> PartsOf(CatalogEntry entry, Planned planned, Catalog catalog)
    {
        var view = planned.Relation;
        yield return $"{view.Problem?.Message} {string.Join(' ', planned.Types)} {view.Meaning}";
        var expanded = view.Uses.Select(name => catalog.Entries[name]).Where(it => it.Source is null);
        foreach (var definition in expanded.Prepend(entry))
            yield return $"{definition.Id} {definition.Sql}";
        // A whole row has the names of its columns.
        var parts = view.Plan!.Root.Nodes.SelectMany(node => node.Expressions).SelectMany(expr => expr.Descendants);
        foreach (var row in parts.Where(part => part.Type.IsRow))
            yield return $"{row.Type}";
        foreach (var (input, columns) in ReadsOf(view.Plan))
        {
            var version = input.Plan is null ? "" : catalog.FingerprintOf(catalog.Entries[input.Name]);
            var key = input.Key!.Select(index => input.Columns[index].Name);
            yield return $"{input.StoreId} {version} {input.HasCopies} {string.Join(' ', key)}";
            foreach (var column in input.Columns.Where((_, index) => columns.Contains(index)))
                yield return $"{column.Name} {column.AddedIn} {column.Type} {column.Type.Leaf.Collation}";
        }
    }

    /// <summary>The operators get no rows, so the store never creates its file.</summary>
    public static List<Read> ReadsOf(QueryPlan plan)
    {
        using var store = StateStore.Temporary("", new StateLimits());
        var context = new OperatorContext(store, _ => { }, CancellationToken.None);
        return
        [
            .. from source in new Dataflow(plan.Root, context, (_, _) => { }).Sources
               let copy = Source.WidthOf(source.Relation) - 1
               select new Read(source.Relation, [.. source.Needs.Where(column => column != copy)]),
        ];
    }

    private static string Hash(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(text)), 0, 16);

    public sealed record Read(Relation Relation, HashSet<int> Columns);
}
