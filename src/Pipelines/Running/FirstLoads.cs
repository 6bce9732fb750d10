using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>Chooses the tables of one copy that get a <see cref="FirstLoad"/>. Single use.</summary>
/// <param name="at">The view's place in the journal.</param>
internal sealed class FirstLoads(TargetCursor cursor, CopyPlan plan, JournalPosition at)
{
    private readonly JournalSearch _search = new(cursor.Parts, cursor.Progress);
    private readonly Dictionary<string, FirstLoad> _loads = [];

    /// <summary>The watermarks from which the journal still leads to the view, by their tables' full names.</summary>
    public Dictionary<string, Watermark> Watermarks { get; } = [];

    public FirstLoad? Of(string table) => _loads.GetValueOrDefault(table);

    public async Task ChooseAsync(IEnumerable<DescribedTable> tables, CancellationToken cancellation)
    {
        var marks = plan.Postponable.ToLookup(name => plan.AtView.Tables[name].Watermark?.View);
        foreach (var same in marks)
        {
            if (same.Key is not { } view || !await LeadsToViewAsync(view, cancellation))
                continue;
            foreach (var name in same)
                Watermarks[name] = plan.AtView.Tables[name].Watermark!;
        }
        var removing = await FindRemovingAsync(cancellation);
        var names = tables.Where(LogsRemovalsByKey).Select(table => table.Table.Names.FullName);
        foreach (var name in names.Intersect(plan.Postponable))
            _loads[name] = new FirstLoad(at, Watermarks.GetValueOrDefault(name)?.View, removing.Contains(name));
    }

    private bool LogsRemovalsByKey(DescribedTable table) => table is { Key.Count: > 0 } or { Row: null }
        && !(cursor.Parts.HidesCascades && CascadeLink.AllOf(table).Any());

    private async Task<bool> LeadsToViewAsync(JournalPosition earlier, CancellationToken cancellation) =>
        earlier.Journal == at.Journal && earlier.Era == at.Era && earlier.Offset <= at.Offset
        && await cursor.Parts.Journal.ContainsAsync(earlier, cancellation);

    /// <summary>One pass spares the targets a pass of their own for each table that has only gained rows.</summary>
    private async Task<HashSet<string>> FindRemovingAsync(CancellationToken cancellation)
    {
        var tables = new HashSet<string>();
        if (Watermarks.Values.Select(it => it.View).MinBy(view => view.Offset) is not { } earliest)
            return tables;
        await foreach (var changes in _search.RowsAsync(earliest, at, Watermarks.ContainsKey, cancellation))
            tables.UnionWith(changes.Where(MayRemoveRows).Select(change => change.Table!.FullName));
        return tables;
    }

    /// <summary>An update can take its row out of a filter.</summary>
    private bool MayRemoveRows(ChangeEntry change) => change.Row?.Operation switch
    {
        'c' => false,
        'u' => cursor.Parts.Rules.GetValueOrDefault(change.Table!.FullName)?.Where is not null,
        _ => true,
    };
}
