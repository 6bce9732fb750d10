using Millrace.Base;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Saves the rows that a load is about to delete, because nothing shows whether another program has written them. It
/// gives up if the table is too large or cannot be read, since a copy must also repair such a table. Single use.
/// </summary>
internal sealed class ReplacedRows(IRowRemover reader, SinkTable table, ExtraRowLog log, Action<Notice> warn)
    : IAsyncDisposable
{
    /// <summary>Each loaded row costs a lookup.</summary>
    public const int MaxRows = 1_000_000;
    private const int RowsAtOnce = 500;

    private readonly HashSet<UInt128> _loaded = [];
    private bool _hasGivenUp;

    public ExtraRowLog Log => log;

    /// <summary>After <see cref="SaveAsync"/>: how many rows the load lacks; null if that is not known.</summary>
    public long? Count { get; private set; }

    public Task TakeAsync(IReadOnlyList<SinkRecord> rows, CancellationToken cancellation) => TryAsync(async () =>
    {
        foreach (var some in rows.Chunk(RowsAtOnce))
        {
            foreach (var (row, stored) in some.Zip(await reader.ReadAsync(some, cancellation)))
            {
                var own = reader.KeyOf(row).Text;
                _loaded.Add(DigestStore.DigestOf(stored?.GetValueOrDefault(ISinkReader.RowKey)?.Text ?? own ?? ""));
            }
        }
        _hasGivenUp = _loaded.Count > MaxRows;
    }, cancellation);

    /// <summary>Call it after the last row. A load in place deletes as soon as it completes.</summary>
    public Task SaveAsync(CancellationToken cancellation) => TryAsync(async () =>
    {
        if (reader.KeysAsync(table.Topic, cancellation) is not { } keys)
            return;
        var count = 0L;

        // A key may be listed twice.
        var extra = keys.Where(key => _loaded.Count > 2 * MaxRows
            ? !_loaded.Contains(DigestStore.DigestOf(key)) : _loaded.Add(DigestStore.DigestOf(key)));
        await foreach (var some in extra.Chunk(RowsAtOnce).WithCancellation(cancellation))
        {
            if (log.FreeBytes > 0)
                await log.SaveAsync(await reader.ReadWholeAsync(table.Topic, some, cancellation), cancellation);
            count += some.Length;
        }
        Count = count;
    }, cancellation);

    public ValueTask DisposeAsync() => reader.DisposeAsync();

    private async Task TryAsync(Func<Task> step, CancellationToken cancellation)
    {
        try
        {
            await (_hasGivenUp ? Task.CompletedTask : step());
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            _hasGivenUp = true;
            warn($"cannot save the rows that a copy deletes from {table.Topic.As("table")}: "
                + $"{failure.Message.As("reason")}");
        }
    }
}
