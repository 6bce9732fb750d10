using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

// Divides a table's first copy among several views. The first part replaces the table, and the others add to it.
// 1. A later part first repeats the journal's deletes since the watermark, also those of keys beyond it.
// 2. It then writes each changed or further key with a higher version, so no row of an interrupted part stays outdated.
// 3. The table keeps its noted offset and id between parts, so a target that loses an earlier part shows that.
internal sealed partial class SinkTarget
{
    private static bool HasLoadedPart(JournalTable table, CopyOrder order) =>
        order.Limit?.Tables.GetValueOrDefault(table.FullName)?.UpTo is not null;

    /// <summary>Returns null for a table that is loaded whole.</summary>
    private async Task<TablePart?> BeginPartAsync(
        DescribedTable described, CopyOrder order, CancellationToken cancellation)
    {
        var table = described.Table.Names;
        if (order.Limit is not { } limit || !limit.Tables.TryGetValue(table.FullName, out var stored)
            || (stored is null && !TablePart.IsLarge(described)))
            return null;
        var isMirror = _records.DeliversAll && !order.Of(table.FullName).KeepsExtraRows
            && !order.Filters.ContainsKey(table.FullName);
        if (!isMirror || _context.Source?.Filters?.KeyOrderOf(described) is not { } keys || Tables is not { } tables
            || LayoutOf(described) is not null
            || !await tables.LoadsInPartsAsync(_records.Describe(described), cancellation))
            return null;
        await using var reader = await _sink.OpenReaderAsync(_context.Config, cancellation);
        if (reader is not { RowsExpire: false })
            return null;
        var hasRows = false;
        await _writer.RunAsync(isSlow: true,
            async () => hasRows = await reader.HasRowsAsync(_records.RoutedTopicOf(table), cancellation), cancellation);
        var shape = ShapeOf(described);

        // Readers may rely on rows that no part has written, so only a whole load replaces those.
        if (stored is not { UpTo: not null })
            return hasRows && stored is null ? null : From(new Watermark(limit.View, shape));
        var isIntact = hasRows && stored.Shape == shape && _notes[table.Topic].IsWritten
            && await HasSameTableAsync(table, cancellation);
        if (!isIntact)
            return null;
        _progress.Resume(table.Topic);
        return await TryRepeatDeletesAsync(described, limit.ReadAfter(stored.View, cancellation), order, cancellation)
            ? From(stored) : null;

        TablePart From(Watermark start) => new(described, keys, order, limit) { Watermark = start };
    }

    /// <summary>Returns false at a change that names no key, such as a truncate or a migration.</summary>
    private async Task<bool> TryRepeatDeletesAsync(DescribedTable described,
        IAsyncEnumerable<List<JournalEntry>> journal, CopyOrder order, CancellationToken cancellation)
    {
        var table = described.Table.Names;
        await foreach (var entries in journal.WithCancellation(cancellation))
        {
            var changes = entries.OfType<ChangeEntry>().Where(it => it.Table?.FullName == table.FullName).ToList();
            if (!changes.TrueForAll(_records.ChangedKeysOf(described).TryAdd))
                return false;
            var deletes = changes.FindAll(
                change => _records.Convert(table, change, version: 0).Record is { Kind: ChangeKind.Delete });
            if (deletes.Count > 0)
                await WriteAsync(table, deletes, kept: null, cancellation);
            order.Progress.Advance(table.FullName, 0);
        }
        await FlushAsync(isFinal: true, cancellation);
        return true;
    }

    private string ShapeOf(DescribedTable described)
    {
        var definition = described.Creation?.Table;
        var parts = (definition?.Columns ?? []).Select(it => $"{it.Id} {it.Name} {it.Type} {it.IsMasked}")
            .Concat(described.Key).Append($"{definition?.Id} {PlaceOf(described.Table.Names)}");
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))));
    }
}
