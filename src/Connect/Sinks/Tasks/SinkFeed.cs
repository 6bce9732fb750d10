using System.Threading.Channels;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Fetches and converts records while the previous batch is written. A batch is whatever has arrived, so it is small
/// when the target keeps up and large when it does not. Each garbage collection visits the records that
/// wait, so no more of them wait than make a batch worth its commit.
/// </summary>
/// <param name="queueBytes">Limits the records that wait, besides one fetch, and so the size of a batch.</param>
internal sealed class SinkFeed(
    RequestRouter router, IsolationLevel isolation, SinkPipeline pipeline, int batchSize, int queueBytes)
{
    private const int MaxChunks = 32;
    private const int FetchBytes = 2 << 20;

    /// <summary>What a parsed record occupies besides its bytes, roughly.</summary>
    private const int RecordOverhead = 400;

    /// <summary>The same for a change event with its source and transaction blocks.</summary>
    private const int EventOverhead = 1600;

    /// <summary>A transaction's marker that arrives alone waits this long to share a write with records.</summary>
    private static readonly TimeSpan MarkerWait = TimeSpan.FromMilliseconds(20);

    private readonly Channel<List<SinkItem>> _chunks = Channel.CreateBounded<List<SinkItem>>(MaxChunks);
    private readonly List<SinkItem> _taken = [];
    private SinkItem[] _returned = [];
    private Task<bool>? _waiting;
    private volatile TaskCompletionSource? _writeBegun;
    private volatile bool _isAtEnd;

    /// <summary>Whether the last fetch found no records, and none wait.</summary>
    public bool IsIdle => _isAtEnd && _chunks.Reader.Count == 0;

    /// <summary>Whether a reading with limits has reached them, and all of its items are returned.</summary>
    public bool HasEnded => _chunks.Reader.Completion.IsCompletedSuccessfully;

    /// <summary>
    /// Whether a reader that is ahead of the target waits for <see cref="BeginWrite"/>. Its garbage collections then
    /// happen while the target works, instead of delaying the batch that the target waits for.
    /// </summary>
    public bool DecodesDuringWrites { get; init; }

    private int PlaceBytes => queueBytes / MaxChunks;

    private int ChunkBytes => 2 * PlaceBytes;

    /// <summary>
    /// Reads until cancelled. A failure is thrown by <see cref="NextAsync"/>, after the earlier records.
    /// </summary>
    /// <param name="positions">Where each partition starts.</param>
    /// <param name="stages">The offsets up to which some partitions are read first, one stage after another.</param>
    /// <param name="cancellation">Ends the reading.</param>
    public async Task RunAsync(Dictionary<TopicPartition, long> positions,
        IAsyncEnumerable<Dictionary<TopicPartition, long>>? stages, CancellationToken cancellation)
    {
        try
        {
            await foreach (var limits in stages ?? AsyncEnumerable.Empty<Dictionary<TopicPartition, long>>())
                await ReadAsync(positions, limits, cancellation);
            await ReadAsync(positions, null, cancellation);
        }
        catch (Exception e)
        {
            _chunks.Writer.Complete(e);
        }
    }

    /// <summary>Reads each partition from its position to its limit.</summary>
    public async Task RunToAsync(Dictionary<TopicPartition, long> positions, Dictionary<TopicPartition, long> limits,
        CancellationToken cancellation)
    {
        try
        {
            await ReadAsync(positions, limits, cancellation);
            _chunks.Writer.Complete();
        }
        catch (Exception e)
        {
            _chunks.Writer.Complete(e);
        }
    }

    /// <summary>Reads source transactions in commit order until cancelled, or to the reader's limits.</summary>
    public async Task RunAsync(
        TransactionReader reader, Dictionary<TopicPartition, StartOffset> starts, CancellationToken cancellation)
    {
        try
        {
            var (chunk, bytes) = (new List<SinkItem>(), 0L);
            await foreach (var next in reader.ReadAsync(starts, cancellation))
            {
                if (next is { } item)
                {
                    chunk.Add(item);
                    bytes += SizeOf(item);
                }

                // A chunk ends between transactions if it can, which spares the target an open transaction.
                var isFull = bytes >= ChunkBytes || chunk.Count == batchSize;
                if (next is not null && !isFull)
                    continue;
                var whole = chunk.FindLastIndex(it => !it.IsMidTransaction) + 1;
                var count = whole == 0 && isFull ? chunk.Count : whole;
                if (count > 0)
                {
                    await AddAsync(chunk[..count], bytes, cancellation);
                    chunk.RemoveRange(0, count);
                    bytes = chunk.Sum(it => (long)SizeOf(it));
                }
                _isAtEnd = reader.IsAtEnd;
            }
            _chunks.Writer.Complete();
        }
        catch (Exception e)
        {
            _chunks.Writer.Complete(e);
        }
    }

    /// <summary>
    /// Returns the items that have arrived; none if there are none when the wait is over. Those of the previous call
    /// must be written or dead letters by now, because their buffers are released.
    /// </summary>
    public async Task<SinkItem[]> NextAsync(TimeSpan wait, CancellationToken cancellation)
    {
        foreach (var item in _returned)
            item.Buffer?.Release();
        _returned = [];
        await TakeAsync(_taken, wait, cancellation);
        if (_taken is [{ Record: null, Failure: null }])
            await TakeAsync(_taken, MarkerWait, cancellation);
        if (_taken.Count == 0)
            pipeline.Buffers?.Trim();
        _returned = [.. _taken];
        _taken.Clear();
        return _returned;
    }

    /// <summary>Announces that the last items are prepared, and that their write now waits for the target.</summary>
    public void BeginWrite() => _writeBegun?.TrySetResult();

    private static int SizeOf(in SinkItem item) => item.Record is { } record
        ? EventOverhead + record.Raw.OwnLength : RecordOverhead;

    private async Task ReadAsync(Dictionary<TopicPartition, long> positions, Dictionary<TopicPartition, long>? limits,
        CancellationToken cancellation)
    {
        using var fetches = new PartitionFetches(router, isolation) { MaxBytes = FetchBytes, ReusesMemory = true };
        foreach (var (id, start) in positions.Where(position => limits?.ContainsKey(position.Key) != false))
            fetches.Add(id.Topic, new() { [id.Partition] = new OffsetRange(start, limits?[id]) });
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            _isAtEnd = fetched.Count == 0 && !fetches.IsFailing;
            foreach (var data in fetched)
            {
                var id = new TopicPartition(data.Topic, data.Partition);
                if (data.Range.Next != positions[id])
                    throw new SinkUnavailableException($"records of {id} were deleted before they were read");
                positions[id] = Math.Min(fetches.PositionOf(id), data.Range.End ?? long.MaxValue);
                await QueueAsync(id, data, positions[id], cancellation);
            }
        }
    }

    private async Task TakeAsync(List<SinkItem> items, TimeSpan wait, CancellationToken cancellation)
    {
        _waiting ??= _chunks.Reader.WaitToReadAsync(CancellationToken.None).AsTask();
        await ((Task)_waiting.WaitAsync(wait, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_waiting.IsCompleted || cancellation.IsCancellationRequested || (_waiting.IsFaulted && items.Count > 0))
            return;
        await _waiting;
        _waiting = null;
        if (DecodesDuringWrites && items.Count == 0)
            _writeBegun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var taken = 0; taken < MaxChunks && _chunks.Reader.TryPeek(out var chunk)
            && items.Count + chunk.Count <= batchSize && _chunks.Reader.TryRead(out _); taken++)
            items.AddRange(chunk);
    }

    private async Task QueueAsync(TopicPartition id, FetchedData data, long end, CancellationToken cancellation)
    {
        var (chunk, bytes) = (new List<SinkItem>(), 0L);
        foreach (var record in pipeline.Decode(data).SelectMany(batch => batch))
        {
            if (chunk.Count == batchSize || bytes >= ChunkBytes)
            {
                await AddAsync(chunk, bytes, cancellation);
                (chunk, bytes) = (new List<SinkItem>(chunk.Count), 0);
            }
            chunk.Add(pipeline.Convert(id, record));
            bytes += RecordOverhead + record.OwnLength;
        }

        // The last item also covers the transaction markers and aborted records after it.
        if (chunk.Count == 0)
            chunk.Add(new SinkItem(id, end));
        chunk[^1] = chunk[^1] with { To = end };
        await AddAsync(chunk, bytes, cancellation);
    }

    /// <summary>A large chunk takes several places in the queue.</summary>
    private async Task AddAsync(List<SinkItem> chunk, long bytes, CancellationToken cancellation)
    {
        pipeline.Buffers?.EndBuffer();
        await TakePlaceAsync(chunk, cancellation);
        for (var rest = Math.Min(bytes / PlaceBytes, MaxChunks) - 1; rest > 0; rest--)
            await TakePlaceAsync([], cancellation);
    }

    private async ValueTask TakePlaceAsync(List<SinkItem> chunk, CancellationToken cancellation)
    {
        if (_chunks.Writer.TryWrite(chunk))
            return;
        await _chunks.Writer.WriteAsync(chunk, cancellation);
        if (_writeBegun is { } begun)
            await begun.Task.WaitAsync(cancellation);
    }
}
