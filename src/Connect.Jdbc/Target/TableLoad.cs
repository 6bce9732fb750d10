using System.Collections.Concurrent;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Brings the rows of one table to the target: in place where it has none, and otherwise to a stage, which gets the
/// ranges that differ or else all rows. Single use.
/// </summary>
internal sealed class TableLoad(DescribedTable table, TableName name, CopyOrder order, Loaders loaders)
{
    /// <summary>The conditions for the target's rows that the staged rows replace.</summary>
    private readonly ConcurrentQueue<string> _replaced = [];
    private Stage _stage = new();
    private bool _hasChildren;

    /// <summary>Whether no reader relies on the table, so that rows may appear before the switch.</summary>
    public required bool MayLoadInPlace { get; init; }

    /// <summary>Whether the table's rows are of other sources, so that the view's rows are only added.</summary>
    public bool IsShared { get; init; }

    public required ExtraRows Extra { get; init; }

    public DescribedTable Table => table;

    public string FullName => table.Table.Names.FullName;

    public bool NeedsSwitch => !_replaced.IsEmpty;

    /// <summary>How many rows the switch has added, replaced or removed.</summary>
    public long Repaired { get; private set; }

    public async Task RunAsync(CancellationToken cancellation)
    {
        PairedTable? paired = null;
        var hasRows = false;
        await loaders.UseAsync(async loader =>
        {
            if (await loader.Database.DescribeAsync(name, cancellation) is not { } copy)
                return;
            paired = PairedTable.Of(table, copy, loader.Database, loaders.Context);
            _hasChildren = copy.HasChildren;
            hasRows = await loader.Database.HasRowsAsync(copy, cancellation);
        }, cancellation);
        var inPlace = new Destination(table, Stage: null, UnparsedCopy.Of(paired, order));
        if (table.Table.IsPartial)
            await StageAllAsync(cancellation);
        else if (IsShared || (!hasRows && MayLoadInPlace))
            await LoadAllAsync(inPlace, cancellation);
        else if (!hasRows || paired is null || !await TryLoadDifferencesAsync(paired, inPlace, cancellation))
            await StageAllAsync(cancellation);
    }

    public async Task SwitchAsync(Database database, CancellationToken cancellation) => Repaired =
        await new TableSwitch(database, table.Table.Names, name, order.Progress)
        {
            HasChildren = _hasChildren,
            IsPartial = table.Table.IsPartial,
            Extra = Extra,
            AddedColumns = order.Of(FullName).AddedColumns,
        }.RunAsync(_stage, _replaced, cancellation);

    public Task DropStageAsync(Database database, CancellationToken cancellation) =>
        _stage.DropAsync(database, cancellation);

    private async Task LoadAllAsync(Destination destination, CancellationToken cancellation)
    {
        IReadOnlyList<string?> conditions = table.Table.IsPartial ? [null]
            : await CopyRanges.OfAsync(order.View, table, loaders.Count, cancellation);
        await loaders.ForEachAsync(conditions, (condition, token) =>
            loaders.UseAsync(loader => loader.LoadAsync(order, destination, condition, token), token), cancellation);
    }

    /// <summary>Columns only grow in number and width, so the attempts end.</summary>
    private async Task StageAllAsync(CancellationToken cancellation)
    {
        _replaced.Clear();
        _replaced.Enqueue(table.Table.IsPartial ? "1 = 0" : "1 = 1");
        do
        {
            await loaders.UseAsync(loader => DropStageAsync(loader.Database, cancellation), cancellation);
            _stage = new Stage();
            await LoadAllAsync(new Destination(table, _stage), cancellation);
        }
        while (_stage.IsOutdated);
    }

    /// <summary>Returns false if all rows must be staged.</summary>
    private async Task<bool> TryLoadDifferencesAsync(
        PairedTable paired, Destination inPlace, CancellationToken cancellation)
    {
        if (await new RangeComparison(paired, order, loaders).RunAsync(cancellation) is not { } ranges)
            return false;
        if (paired.Keys == 0)
            return ranges.Count == 0;
        var staged = new Destination(table, _stage);
        var readsAsCompared = true;
        await loaders.ForEachAsync(ranges, (range, token) => loaders.UseAsync(async loader =>
        {
            var isUnloaded = range.TargetRows == 0 && order.Incomplete.Contains(FullName) && paired.SortsAlike;
            var rows = isUnloaded ? await TryLoadAsync(loader, inPlace, range, token) : null;
            if (rows is null)
                _replaced.Enqueue(range.InTarget);
            if ((rows ?? await loader.LoadAsync(order, staged, range.InSource, token)) != range.SourceRows)
                readsAsCompared = false;
        }, token), cancellation);
        return readsAsCompared && !_stage.IsOutdated;
    }

    /// <summary>Returns null if a row is refused, as when a stale row of another range has its unique value.</summary>
    private async Task<long?> TryLoadAsync(
        Loader loader, Destination inPlace, DifferingRange range, CancellationToken cancellation)
    {
        try
        {
            return await loader.LoadAsync(order, inPlace, range.InSource, cancellation);
        }
        catch (TableRefusedException) when (!loader.Database.IsInTransaction)
        {
            return null;
        }
    }
}
