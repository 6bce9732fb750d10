using System.Collections.Concurrent;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Carries out the <see cref="FirstLoad"/> of the tables that are loaded whole. Owned by one copy.</summary>
internal sealed class FirstRows(CopyOrder order, Loaders loaders)
{
    private readonly ConcurrentDictionary<string, Watermark> _watermarks = [];

    /// <summary>The tables that need the source's deletes before their rows.</summary>
    private readonly HashSet<string> _behind = [];

    /// <summary>The order in which those tables keep the rows that the source lacks.</summary>
    public CopyOrder Keeping => field ??= order with
    {
        Of = name => _watermarks.ContainsKey(name) ? order.Of(name) with { KeepsExtraRows = true } : order.Of(name),
    };

    public Watermark? WatermarkOf(string table) => _watermarks.GetValueOrDefault(table);

    /// <summary>A watermark is stored before the deletes are repeated, so it stays at its view.</summary>
    /// <param name="hasRows">Asks the target.</param>
    public async Task BeginAsync(string table, Func<Task<bool>> hasRows)
    {
        if (order.Of(table) is not { FirstLoad: { } first, KeepsExtraRows: false })
            return;
        var isEmpty = !await hasRows();
        if ((isEmpty ? first.View : first.Since) is { } view)
            _watermarks[table] = Watermark.OfWholeLoad(view);
        if (!isEmpty && first is { Since: not null, MayHaveDeletes: true })
            _behind.Add(table);
        order.Progress.Advance(table, 0);
    }

    /// <summary>If the deletes do not name all rows that the source has removed, the copy deletes what it lacks.
    /// </summary>
    public Task RepeatDeletesAsync(DescribedTable table, CancellationToken cancellation)
    {
        var name = table.Table.Names.FullName;
        return !_behind.Contains(name) ? Task.CompletedTask : loaders.UseAsync(async loader =>
        {
            if (!await loader.TryRepeatDeletesAsync(order, table, cancellation))
                _watermarks.TryRemove(name, out _);
        }, cancellation);
    }
}
