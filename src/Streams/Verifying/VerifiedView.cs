using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Rewriting;

namespace Millrace.Streams.Verifying;

/// <summary>A source's view with all that it uses, and why a comparison with the database may prove nothing.</summary>
internal sealed class VerifiedView
{
    private readonly List<QueryPlan> _plans;

    public VerifiedView(Catalog catalog, CatalogEntry view)
    {
        Parts = [view];
        for (var i = 0; i < Parts.Count; i++)
            Parts.AddRange([.. catalog.RelationOf(Parts[i]).Uses.Select(name => catalog.Entries[name]).Except(Parts)]);
        _plans = [.. Parts.Select(part => catalog.RelationOf(part).Plan).OfType<QueryPlan>()];
    }

    public List<CatalogEntry> Parts { get; }

    public List<CatalogEntry> Tables => Parts.FindAll(part => part.CapturedTable is not null);

    public bool SumsFloats => Calls.Any(call => call is { Name: "sum" or "avg", Type.IsFloat: true });

    private IEnumerable<PlanNode> Nodes => _plans.SelectMany(plan => plan.Root.Nodes);

    private IEnumerable<AggregateCall> Calls =>
        Nodes.SelectMany(node => (node as AggregateNode)?.Calls ?? (node as OverNode)?.Calls ?? []);

    /// <summary>Why two right results can differ.</summary>
    public IEnumerable<string> Doubts()
    {
        if (_plans.Exists(plan => plan.FollowsClock))
            yield return "it reads the clock";
        if (Nodes.Any(SubqueryRules.MayDifferInCopy))
            yield return "it chooses or numbers rows by an order that can have ties";
        if (Calls.Any(call => call is { Name: "array_agg" or "string_agg", IsDistinct: false }))
            yield return "it collects values, whose order is open unless ORDER BY decides it";
        if (SumsFloats)
            yield return "it adds floating-point numbers, whose sum depends on their order";
    }

    /// <summary>Names a masked column that it reads; null if there is none.</summary>
    public string? MaskedColumn(IReadOnlyDictionary<string, TableOrigin> tables) =>
        (from read in _plans.SelectMany(SourceViews.ReadsOf)
         from column in read.Columns.Select(index => read.Relation.Columns[index].Name)
         where tables.GetValueOrDefault(read.Relation.Name)?.Masked.Contains(column) == true
         select $"{read.Relation.Name}.{column}").FirstOrDefault();
}
