using Millrace.Connect.Copying;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Chooses the rows that one view adds to a table's first copy: the loaded keys that have changed since the watermark,
/// and then further ranges of keys until the view expires. Single use.
/// </summary>
internal sealed class TablePart(DescribedTable table, KeyOrder keys, CopyOrder order, ViewLimit limit)
{
    private const int RangeRows = 10_000;
    private const int MinRows = 4 * RangeRows;

    /// <summary>Where the part begins, and after <see cref="LoadAsync"/> where it ends.</summary>
    public required Watermark Watermark { get; set; }

    /// <summary>Whether it has left rows to a later view.</summary>
    public bool HasMore { get; private set; }

    public static bool IsLarge(DescribedTable table) => table.Table.EstimatedRows >= MinRows;

    /// <param name="load">Loads the rows of a condition.</param>
    public async Task LoadAsync(ChangedKeys changed, Func<string, Task> load, CancellationToken cancellation)
    {
        var after = Watermark.UpTo;
        if (after is not null)
            await RefreshAsync(changed, load, cancellation);

        // A view loads so many new rows even after its expiry, so that the copy overtakes the inserts.
        var minRows = 1 + (2 * changed.Inserts);
        HasMore = true;
        for (var rows = 0L; HasMore && (rows < minRows || !limit.IsExpired()); rows += RangeRows)
        {
            var found = await order.View.QueryAsync("", keys.BoundAfter(after, RangeRows), cancellation);
            var upTo = found.FirstOrDefault()?.OfType<string>().ToList();
            await load(keys.Within(after, upTo));
            HasMore = upTo is not null;
            after = upTo ?? after;
        }
        Watermark = Watermark with { View = limit.View, UpTo = after };
    }

    private async Task RefreshAsync(ChangedKeys changed, Func<string, Task> load, CancellationToken cancellation)
    {
        var name = table.Table.Names.FullName;
        var loaded = keys.Within(after: null, Watermark.UpTo);
        var journal = limit.ReadAfter(Watermark.View, cancellation).Select(entries =>
        {
            order.Progress.Advance(name, 0);
            return entries;
        });
        if (!await changed.TryListAsync(journal, some => load($"{keys.Among(some)} AND {loaded}")))
            throw new IOException($"the journal does not name the changed rows of table {name}");
    }
}
