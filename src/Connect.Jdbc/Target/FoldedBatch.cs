using Millrace.Connect.Jdbc.Folding;
using Millrace.Connect.Journal;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The net changes of a batch's tables, as far as the changes themselves allow folding.</summary>
internal sealed class FoldedBatch
{
    private readonly IReadOnlyList<ChangeEntry> _changes;

    /// <param name="changes">Changes of rows and truncates.</param>
    public FoldedBatch(IReadOnlyList<ChangeEntry> changes, FoldingRules rules)
    {
        _changes = changes;
        var byTable = new Dictionary<string, Fold>();
        foreach (var change in rules.AllowsAny ? changes : [])
        {
            var source = change.Table!;
            if (!byTable.TryGetValue(source.FullName, out var fold))
                byTable[source.FullName] = fold = new Fold(change) { Net = rules.Allows(source) ? new() : null };
            if (fold.Net is { } net && !(rules.Allows(change) && fold.HasDefinitionOf(change) && net.TryAdd(change)))
                fold.Net = null;
        }
        foreach (var fold in byTable.Values)
        {
            if (fold.Net is not { } net)
                continue;
            net.Complete();
            Tables.Add((fold.First, net));
        }
    }

    public List<(ChangeEntry First, NetChanges Net)> Tables { get; } = [];

    public bool IsOf(List<ChangeEntry> changes) => changes.SequenceEqual(_changes, ReferenceEqualityComparer.Instance);

    /// <summary>One table's changes so far.</summary>
    private sealed class Fold(ChangeEntry first)
    {
        private RowDefinition? _definition = first.Row?.Definition;

        public ChangeEntry First => first;

        /// <summary>Null once a change has shown that the table cannot be folded.</summary>
        public NetChanges? Net { get; set; }

        /// <summary>Each checkpoint repeats a definition, and the same instance is the quickest to compare.</summary>
        public bool HasDefinitionOf(ChangeEntry change)
        {
            var isSame = _definition == change.Row?.Definition;
            _definition = change.Row?.Definition;
            return isSame;
        }
    }
}
