using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Sources;

/// <summary>A source's view as one catalog defines it. Immutable.</summary>
internal sealed class PlannedView(Catalog catalog, CatalogEntry entry)
{
    public CatalogEntry Entry => entry;

    /// <summary>Its name in the store.</summary>
    public string Id => entry.StoreId;

    public Relation Relation { get; } = catalog.RelationOf(entry);

    public string Fingerprint { get; } = catalog.FingerprintOf(entry);

    /// <summary>The definition to store with its rows.</summary>
    public CatalogEntry Stored { get; } = catalog.AsStored(entry);

    public QueryPlan Plan => Relation.Plan!;

    public string Topic => Relation.Topic!;

    public IReadOnlyList<Relation> Inputs => field ??= Plan.Inputs;

    /// <summary>The view over topics that writes its topic until it joins the run; null if there is none.</summary>
    public CatalogEntry? Predecessor => entry.Previous is { Source: null } previous ? previous : null;

    public bool ReadsAny(IReadOnlySet<string> ids) => Inputs.Any(input => ids.Contains(input.StoreId));

    /// <summary>The key under which a relation is stored; null for a multiset.</summary>
    public static IReadOnlyList<int>? KeyOf(Relation relation) => relation.HasCopies ? null : relation.Key;
}
