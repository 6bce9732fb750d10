using Millrace.Streams.Expressions;

namespace Millrace.Streams.Serving;

/// <summary>
/// The ranges of a key or an index that have the wanted rows. Each branch of an OR has its own, which also serves row
/// comparisons: (a, b) &gt; (1, 2) is a &gt; 1 OR a = 1 AND b &gt; 2.
/// </summary>
internal sealed class AccessPath
{
    /// <summary>Limits the combinations of the branches of several ORs.</summary>
    private const int MaxBranches = 256;

    private readonly List<Branch> _branches;

    public AccessPath(RowOrder order, Demand demand)
    {
        Order = order;
        _branches = BranchesOfAll(demand.Conditions).ConvertAll(BranchOf);
        var equalities = _branches.Min(branch => branch.Equalities.Count);
        Depth = _branches.Min(branch => (2 * branch.Equalities.Count) + Math.Sign(branch.Limits.Count));
        var constant = _branches[0].Equalities
            .Where(bound => bound.Restriction.HasOneValue && _branches.TrueForAll(it => it.Equalities.Contains(bound)))
            .Select(bound => bound.Part).ToList();
        if (order.IsUnique && constant.Count == order.Parts.Count)
        {
            SortedKeys = demand.Order.Count;
            return;
        }
        (SortedKeys, var isBackward) = Follow(demand.Order, constant);
        IsBackward = isBackward == true;
        IsPaged = demand.IsLimited && isBackward is not null;
        var scanned = Depth > 0 ? Reach.Range : Reach.All;
        Reach = equalities > 0 ? Reach.Few : IsPaged ? Reach.Page : scanned;
        HasWholeKeys = order.IsUnique && equalities == order.Parts.Count;
    }

    public RowOrder Order { get; }

    public Reach Reach { get; } = Reach.One;

    /// <inheritdoc cref="Step.SortedKeys"/>
    public int SortedKeys { get; }

    public bool IsBackward { get; }

    /// <summary>The parts that the ranges restrict.</summary>
    public IEnumerable<Expr> Restricted => Bounds.Select(bound => bound.Part.Value).Distinct();

    /// <summary>Grows with the parts that every range restricts. An equality counts twice.</summary>
    private int Depth { get; }

    private bool IsPaged { get; }

    private bool HasWholeKeys { get; }

    private IEnumerable<PartBound> Bounds => _branches.SelectMany(it => it.Equalities.Concat(it.Limits));

    private IEnumerable<Variables> Inputs => Bounds.SelectMany(bound => bound.Restriction.Values)
        .SelectMany(value => value.Descendants).Select(it => it.Detail).OfType<Variables>();

    /// <summary>Chooses the path that reads the fewest rows, and among equal ones the first.</summary>
    public static AccessPath Best(IEnumerable<RowOrder> orders, Demand demand) => orders
        .Select(order => new AccessPath(order, demand)).OrderBy(path => path.Reach)
        .ThenByDescending(path => (path.HasWholeKeys, path.Inputs.Any(it => it.IsOfRow), path.Depth))
        .ThenByDescending(path => path.IsPaged ? path.SortedKeys : 0).First();

    public bool Uses(Variables variables) => Inputs.Contains(variables);

    /// <summary>Computes disjoint ranges, in the order in which they are read.</summary>
    public List<ByteRange> Ranges()
    {
        Functions.BeginRow();
        var ranges = new List<ByteRange>(1);
        foreach (var branch in _branches)
            branch.AddRanges(ranges);
        if (ranges.Count <= 1)
            return ranges;
        ranges.Sort((a, b) => a.From.AsSpan().SequenceCompareTo(b.From));
        var merged = new List<ByteRange>();
        foreach (var range in ranges)
        {
            if (merged is not [.., var last] || last.To.AsSpan().SequenceCompareTo(range.From) < 0)
                merged.Add(range);
            else if (last.To.AsSpan().SequenceCompareTo(range.To) < 0)
                merged[^1] = last with { To = range.To };
        }
        if (IsBackward)
            merged.Reverse();
        return merged;
    }

    /// <summary>Counts the first keys of an order that the parts give. The direction is null if none needs one.
    /// </summary>
    private (int Keys, bool? IsBackward) Follow(IReadOnlyList<SortKey> order, List<KeyPart> constant)
    {
        var open = new Queue<KeyPart>(Order.Parts.Except(constant));
        bool? isBackward = null;
        foreach (var (index, key) in order.Index())
        {
            if (constant.Exists(part => part.Sorts(key.Expr)))
                continue;
            if (!open.TryDequeue(out var next))
                return (Order.IsUnique ? order.Count : index, isBackward);
            var isTurned = isBackward ?? key.IsDescending != next.Key.IsDescending;
            if (!next.Sorts(key.Expr) || !key.HasDirectionOf(isTurned ? next.Key.Reversed() : next.Key))
                return (index, isBackward);
            isBackward = isTurned;
        }
        return (order.Count, isBackward);
    }

    /// <summary>Returns lists of bounds, of which each wanted row meets at least one.</summary>
    private List<PartBound[]> BranchesOfAll(IEnumerable<Expr> conditions)
    {
        List<PartBound[]> all = [[]];
        foreach (var branches in conditions.Select(BranchesOf))
        {
            if (all.Count == 1 || branches.Count == 1 || (long)all.Count * branches.Count <= MaxBranches)
                all = [.. all.SelectMany(_ => branches, (first, second) => (PartBound[])[.. first, .. second])];
        }
        return all;
    }

    private List<PartBound[]> BranchesOf(Expr condition)
    {
        if (Restriction.Of(condition) is { } restriction)
            return [[.. Order.Parts.Select(part => part.BoundOf(restriction)).OfType<PartBound>()]];
        if (!condition.Is("or"))
            return [[]];
        var branches = condition.Args.SelectMany(arg => BranchesOfAll(arg.Conjuncts)).ToList();
        return branches.Exists(bounds => bounds.Length == 0) ? [[]] : branches;
    }

    private Branch BranchOf(PartBound[] bounds)
    {
        var equalities = new List<PartBound>();
        foreach (var part in Order.Parts)
        {
            var own = Array.FindAll(bounds, bound => ReferenceEquals(bound.Part, part));
            if (own.Where(it => !it.Restriction.IsRange).MaxBy(it => it.Restriction.HasOneValue) is not { } equality)
                return new Branch(equalities, [.. own]);
            equalities.Add(equality);
        }
        return new Branch(equalities, []);
    }

    /// <param name="Equalities">One for each of the first parts.</param>
    /// <param name="Limits">Those of the next part.</param>
    private sealed record Branch(List<PartBound> Equalities, List<PartBound> Limits)
    {
        public void AddRanges(List<ByteRange> ranges)
        {
            List<byte[]> prefixes = [[]];
            foreach (var equality in Equalities)
            {
                if (equality.Extend(prefixes) is not { } longer)
                {
                    ranges.AddRange(prefixes.Select(ByteRange.Under));
                    return;
                }
                prefixes = longer;
            }
            foreach (var prefix in prefixes)
            {
                var range = ByteRange.Under(prefix);
                foreach (var limit in Limits)
                    range = range.Within(limit.RangeUnder(prefix));
                if (!range.IsEmpty)
                    ranges.Add(range);
            }
        }
    }
}
