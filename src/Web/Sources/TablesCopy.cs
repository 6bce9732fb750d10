using System.Collections.Concurrent;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;

namespace Millrace.Web.Sources;

/// <param name="Table">With the misfits of these rows.</param>
internal sealed record StagedRows(CapturedTable Table, IStagedTable Rows, long Count);

/// <summary>Reads whole tables into a source's store, which compares them with the rows that it has.</summary>
/// <param name="put">Puts the staged rows in place.</param>
internal sealed class TablesCopy(CopyOrder order, Dictionary<ViewTable, CapturedTable> tables, ISourceSession session,
    bool hasDocuments, Func<IReadOnlyList<StagedRows>, CancellationToken, Task> put) : ITableCopy
{
    private readonly ConcurrentDictionary<ViewTable, StagedRows> _staged = [];

    public bool RunsBesideWrites => !order.Partial.Any();

    /// <summary>Writes a partial table's rows in the open epoch. The changes up to the view, which follow in that
    /// epoch, leave each of them as the view has it.</summary>
    public required Func<IReadOnlyList<ChangeEntry>, CancellationToken, Task> Insert { get; init; }

    public required bool IsDivisible { get; init; }

    public async Task StageAsync(CancellationToken cancellation)
    {
        await Parallel.ForEachAsync(
            tables.Keys.OrderByDescending(table => table.EstimatedRows),
            new ParallelOptions { MaxDegreeOfParallelism = order.Jobs, CancellationToken = cancellation }, StageAsync);
        foreach (var table in order.Tables.Select(it => it.Table).Where(it => it.IsPartial))
        {
            await foreach (var rows in order.View.ReadAsync(table, condition: null, cancellation))
            {
                await Insert(rows, cancellation);
                order.Progress.Advance(table.Names.FullName, rows.Count);
            }
        }
    }

    public Task SwitchAsync(CancellationToken cancellation) => put([.. _staged.Values], cancellation);

    public Task FinishAsync(CancellationToken cancellation) => Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        foreach (var copy in _staged.Values)
            copy.Rows.Dispose();
        return default;
    }

    private async ValueTask StageAsync(ViewTable viewed, CancellationToken cancellation)
    {
        var table = tables[viewed];
        var decoder = new ChangeDecoder(table, hasDocuments) { IsOfCopy = true };
        var values = new ChangeValues { NeedsOnlyNames = true };
        var copy = _staged[viewed] = new StagedRows(table, session.Stage(table, TableLayouts.RelationOf(table)), 0);
        var count = 0L;
        await foreach (var events in order.View.ReadAsync(viewed, condition: null, cancellation))
        {
            foreach (var read in events)
            {
                if (decoder.DecodeCopied(read, values) is { } row)
                    copy.Rows.Add(row);
            }
            count += events.Count;
            order.Progress.Advance(table.FullName, events.Count);
        }
        _staged[viewed] = copy with { Table = table with { Misfits = decoder.Misfits }, Count = count };
        order.Progress.Advance(table.FullName, rows: 0);
    }
}
