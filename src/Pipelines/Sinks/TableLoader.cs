using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sinks;

/// <summary>Takes one table from a view to a sink's load. A batch is read while the last one is written.</summary>
internal sealed class TableLoader(SinkWriter writer, CopyOrder copy, DescribedTable source, LoadOrder order)
    : IAsyncDisposable
{
    private const int SmallBatchRows = 100;

    private ITableLoad? _load;
    private KeptValues? _kept;
    private ReplacedRows? _replaced;

    public required SinkTable Target { get; init; }

    /// <summary>Is called before the first row, when the load may have created its table.</summary>
    public required Func<CancellationToken, Task> Begun { get; init; }

    public JournalTable Table => source.Table.Names;

    public LoadOrder Order => order;

    /// <summary>Null if it loads the whole table.</summary>
    public TablePart? Part { get; init; }

    public long Rows { get; private set; }

    /// <summary>How many rows the target had before; null if that is not known.</summary>
    public long? OldRows { get; init; }

    /// <summary>Whether the rows that it deletes are to be saved, where the target can list them.</summary>
    public bool SavesReplacedRows { get; init; }

    /// <inheritdoc cref="ITableLoad.WritesInPlace"/>
    public bool WritesInPlace => Load.WritesInPlace;

    /// <inheritdoc cref="ITableLoad.Deleted"/>
    public long? Deleted => Load.Deleted;

    /// <summary>Null if the load does not save the rows that it deletes.</summary>
    public ReplacedRows? Replaced => _replaced;

    private ITableLoad Load => _load ?? throw new InvalidOperationException("The load has not begun.");

    /// <param name="records">Used by no other task meanwhile.</param>
    public async Task StageAsync(
        ISinkTables tables, TableRecords records, KeptValues? kept, ReplacedRows? replaced,
        CancellationToken cancellation)
    {
        (_kept, _replaced) = (kept, replaced);
        await RunAsync(
            isSlow: true, async () => _load = await tables.BeginLoadAsync(Target, order, cancellation), cancellation);
        await Begun(cancellation);
        if (Part is null)
            await WriteAllAsync(records, condition: null, cancellation);
        else
            await Part.LoadAsync(records.ChangedKeysOf(source),
                condition => WriteAllAsync(records, condition, cancellation), cancellation);
        if (replaced is not null)
            await RunAsync(isSlow: true, () => replaced.SaveAsync(cancellation), cancellation);
        await RunAsync(isSlow: true, () => Load.CompleteAsync(cancellation), cancellation);
    }

    public Task SwapAsync(CancellationToken cancellation) =>
        RunAsync(isSlow: true, () => writer.Tables!.SwapAsync(Load, cancellation), cancellation);

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _load, null)?.DisposeAsync() ?? default;

    private async Task WriteAllAsync(TableRecords records, string? condition, CancellationToken cancellation)
    {
        var writing = Task.CompletedTask;
        try
        {
            await foreach (var batches in Read(records, condition, cancellation))
            {
                await writing;
                writing = RunAsync(
                    writer.Buffers, () => Task.Run(() => WriteAsync(batches, cancellation)), cancellation);
            }
            await writing;
        }
        finally
        {
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Small batches are decoded only when they are written.</summary>
    private IAsyncEnumerable<IEnumerable<Decoded>> Read(
        TableRecords records, string? condition, CancellationToken cancellation) =>
        copy.View.ReadAsync(source.Table, condition, cancellation).Select(changes => Load.TakesSmallBatches
            ? changes.Chunk(SmallBatchRows).Select(it => Decode(it, records))
            : [Decode(changes, records)]);

    private Decoded Decode(IReadOnlyList<ChangeEntry> changes, TableRecords records)
    {
        var decoded = new Decoded(new(changes.Count), []);
        foreach (var change in changes)
        {
            var item = records.Convert(Table, change, order.Version);
            if (item.Failure is { } failure)
                decoded.Failures.Add(failure);
            else if (item.Record is { Kind: ChangeKind.Upsert } row)
                decoded.Rows.Add(row);
        }
        return decoded;
    }

    private async Task WriteAsync(IEnumerable<Decoded> batches, CancellationToken cancellation)
    {
        var before = Rows;
        foreach (var (rows, failures) in batches)
        {
            cancellation.ThrowIfCancellationRequested();
            if (failures.Count > 0)
                await writer.RejectAsync(Table, failures, cancellation);
            var marked = _kept is null ? rows : await _kept.MarkAsync(rows, cancellation);
            if (rows.Count > 0)
                await Load.WriteAsync(new SinkBatch(marked, [], RejectAsync), cancellation);
            if (_replaced is not null)
                await _replaced.TakeAsync(rows, cancellation);
            Rows += rows.Count;
        }
        copy.Progress.Advance(Table.FullName, Rows - before);

        Task RejectAsync(SinkRecordException refusal) => refusal.Record is { } record
            ? writer.RejectAsync(Table, [FailureOf(record, refusal)], cancellation) : Task.FromException(refusal);
    }

    private async Task RunAsync(bool isSlow, Func<Task> call, CancellationToken cancellation)
    {
        try
        {
            await writer.RunAsync(isSlow, call, cancellation);
            copy.Progress.Advance(Table.FullName, 0);
        }
        catch (Exception refusal) when (RecordFailure.IsOfRecord(refusal))
        {
            throw refusal is SinkRecordException { Record: { } record }
                ? writer.RefusalOf(Table, FailureOf(record, refusal))
                : TableRecords.Refusal(Table, "", refusal.Message, refusal);
        }
    }

    private static RecordFailure FailureOf(SinkRecord record, Exception refusal) =>
        new(record.Partition, record.Raw, RecordFailure.Put, "", refusal);

    private sealed record Decoded(List<SinkRecord> Rows, List<RecordFailure> Failures);
}
