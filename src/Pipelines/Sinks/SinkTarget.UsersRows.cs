using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>What a table's copy does with the rows that the target has.</summary>
internal enum LoadStart
{
    Replaces,

    /// <summary>There are none yet, so each that the load does not write is the user's.</summary>
    IsEmpty,

    /// <summary>They have got the source's deletes, and the load adds to them.</summary>
    Adds,

    /// <summary>The same where no load can add rows, so they come as records.</summary>
    Overwrites,

    /// <summary>All are of earlier attempts, and the load replaces them.</summary>
    Reloads,
}

// Keeps the rows that a user adds to a table while it is copied.
internal sealed partial class SinkTarget
{
    /// <summary>Call it before the load gets its version, which must be above those of the deletes.</summary>
    private async Task<LoadStart> StartOfAsync(
        DescribedTable described, Retention retention, CopyOrder order, CancellationToken cancellation)
    {
        var table = described.Table.Names;
        var ordered = order.Of(table.FullName);
        if (Tables is not { } tables || ordered.KeepsExtraRows)
            return LoadStart.Replaces;
        var wanted = _records.Describe(described);

        // Without definitions, a migration's load is in place, and would delete the rows that it has not written.
        if (ordered.MayHaveUsersRows && !tables.HasDefinitions)
            return await CanAddAsync() && await TryRepeatDeletesAsync(table, order, cancellation)
                ? LoadStart.Adds : LoadStart.Replaces;
        if (ordered.FirstLoad is not { } first || await HasRowsAsync(table, cancellation) is not { } hasRows)
            return LoadStart.Replaces;
        if (!hasRows)
            return LoadStart.IsEmpty;
        if (first.Since is null || (first.MayHaveDeletes && !await TryRepeatDeletesAsync(table, order, cancellation)))
            return LoadStart.Replaces;
        return await CanAddAsync() ? LoadStart.Adds
            : await tables.PrefersReplacingAsync(wanted, cancellation) ? LoadStart.Reloads : LoadStart.Overwrites;

        async Task<bool> CanAddAsync() =>
            retention.Columns is [] && await tables.LoadsInPartsAsync(wanted, cancellation);
    }

    /// <summary>Null if the target cannot tell.</summary>
    private async Task<bool?> HasRowsAsync(JournalTable table, CancellationToken cancellation)
    {
        await using var reader = await _sink.OpenReaderAsync(_context.Config, cancellation);
        bool? hasRows = null;
        await _writer.RunAsync(isSlow: true, async () => hasRows = reader is not { RowsExpire: false } ? null
            : await reader.HasRowsAsync(_records.RoutedTopicOf(table), cancellation), cancellation);
        return hasRows;
    }

    /// <summary>Returns false at a truncate, or at a change that may be a delete and cannot be converted.</summary>
    private async Task<bool> TryRepeatDeletesAsync(JournalTable table, CopyOrder order, CancellationToken cancellation)
    {
        await foreach (var changes in order.ChangesOf(table.FullName, cancellation))
        {
            var items = changes.ConvertAll(change => _records.Convert(table, change, version: 0));
            if (items.Exists(item => item.Failure is not null || item.Record?.Kind == ChangeKind.Truncate))
                return false;
            var deletes = changes.Where((_, at) => items[at].Record?.Kind == ChangeKind.Delete).ToList();
            if (deletes.Count > 0)
                await WriteAsync(table, deletes, kept: null, cancellation);
            order.Progress.Advance(table.FullName, 0);
        }
        await FlushAsync(isFinal: true, cancellation);
        return true;
    }

    /// <summary>A swap would remove the rows that have come beside the load. The next attempt finds and keeps them.
    /// </summary>
    private async Task RequireNoNewRowsAsync(TableLoader loader, CopyOrder order, CancellationToken cancellation)
    {
        if (loader.WritesInPlace)
            return;
        var hasNewRows = loader.Order.KeepsRows ? await HasRowsAsync(loader.Table, cancellation) == true
            : order.Of(loader.Table.FullName).MayHaveUsersRows
                && await TryCountAsync(loader.Table, cancellation) > loader.OldRows;
        if (hasNewRows)
            throw new SinkUnavailableException(
                $"{PlaceOf(loader.Table)} has got other rows during its copy, which begins again to keep them");
    }
}
