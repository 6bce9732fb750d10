using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.Search;

/// <summary>Writes a table's rows with several requests at once, so that the server never waits for the next.</summary>
/// <param name="swap">Gets the number of rows.</param>
internal sealed class IndexLoad(IndexWriter[] writers, Func<long, CancellationToken, Task> swap) : ITableLoad
{
    public const int MaxRequests = 2;
    private readonly Task[] _writes = [.. writers.Select(_ => Task.CompletedTask)];
    private int _turn;
    private long _rows;

    public required bool WritesInPlace { get; init; }

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        var writer = writers[_turn];
        _writes[_turn] = Task.Run(() => SendAsync(writer, rows, rows.Records, cancellation), cancellation);
        _turn = (_turn + 1) % writers.Length;
        await _writes[_turn];
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await Task.WhenAll(_writes);
        Array.Clear(writers);
    }

    public Task SwapAsync(CancellationToken cancellation) => swap(_rows, cancellation);

    public ValueTask DisposeAsync() => default;

    /// <summary>Halves refused rows until one is to blame.</summary>
    private async Task SendAsync(
        IndexWriter writer, SinkBatch batch, IReadOnlyList<SinkRecord> rows, CancellationToken cancellation)
    {
        try
        {
            var conflicts = new List<(SinkRecord Record, long Version)>();
            await writer.WriteAsync(rows, conflicts, cancellation);
            if (conflicts is [var (_, version), ..])
                throw new SinkRecordException($"another program has written its document with version {version}");
            Interlocked.Add(ref _rows, rows.Count);
        }
        catch (Exception refusal) when (RecordFailure.IsOfRecord(refusal))
        {
            if (rows is [var only])
                await batch.RejectAsync(only, (refusal as SinkRecordException)?.Field, refusal.Message);
            foreach (var half in rows.Count == 1 ? [] : rows.Chunk((rows.Count + 1) / 2))
                await SendAsync(writer, batch, half, cancellation);
        }
    }
}
