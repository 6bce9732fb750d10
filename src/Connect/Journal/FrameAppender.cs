using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>What a new writer has found in its journal.</summary>
/// <param name="Last">The last commit; null if there is none that can be read.</param>
internal sealed record JournalRecovery(JournalCommit? Last)
{
    /// <summary>The offset of a record that the capture has not written, if the journal ends with any.</summary>
    public long? Foreign { get; init; }

    /// <summary>Without a commit: since when a capture has used the topic.</summary>
    public DateTimeOffset UsedSince { get; init; }
}

/// <summary>
/// Appends frames, each sealed for the offset at which it must land. Owned by one task. Invariants:
/// 1. At most one batch is in flight, so no frame counts after one that is void.
/// 2. After a failed append it is not used again.
/// </summary>
internal sealed class FrameAppender(RequestRouter router, ConnectorConfig config) : IDisposable
{
    /// <summary>With one more frame, a batch is still below Kafka's default limit.</summary>
    private const int FullBatchBytes = 640 << 10;

    /// <summary>
    /// Only the frames of large transactions repay their compression. Small ones mostly have a batch each, and in a
    /// backlog it would take a sixth of the pipeline's CPU time.
    /// </summary>
    private const int MinCompressedFrameBytes = 8 << 10;

    private readonly TopicPartition _partition = new(config[JournalProperties.Topic], 0);
    private readonly FrameSeal _seal = new(config[JournalProperties.Secret], config[JournalProperties.Topic]);
    private readonly PlainProducer _producer = new(router, TimeProvider.System) { KeepsLeader = true };
    private readonly RecordBatchBuilder _plain = new();
    private readonly RecordBatchBuilder _compressed = new() { Compression = CompressionType.Lz4 };
    private FrameHeader _next;
    private long _opening;
    private long _nextCheckpoint;
    private bool _batchHasRows;

    public bool IsFull => _plain.SizeInBytes >= FullBatchBytes;

    public long NextOffset => _next.Offset;

    /// <summary>Finds the journal's end, and fences every earlier writer with an opening.</summary>
    public async Task<JournalRecovery> OpenAsync(CancellationToken cancellation)
    {
        long? foreign = null;
        using var cursor = new FrameCursor(router, config)
        {
            Passed = (record, frame) => foreign ??= frame is null ? record.Offset : null,
        };
        var finder = new CommitFinder(cursor);
        while (true)
        {
            var whole = await Backoff.RetryAsync(router.Settings, async () => await cursor.RangeAsync(cancellation)
                ?? throw ClusterException.Of(ErrorCode.UnknownTopicOrPartition, _partition.Topic), cancellation);
            var frame = await finder.LastFrameAsync(whole, cancellation);
            var last = await finder.CommitOfAsync(frame, whole, cancellation);
            var first = last is null ? await finder.FirstFrameAsync(whole, cancellation) : null;
            _opening = whole.End ?? 0;
            _next = new FrameHeader(FrameKind.Opening, _opening, frame?.Name ?? 0,
                last?.Frame.Header.Commit ?? -1, last?.Frame.Header.Checkpoint ?? -1);
            Add(FrameKind.Opening, []);

            // An opening that lands elsewhere has displaced the other writer's next batch, so that one stops.
            if (await AppendAsync(cancellation) == _opening)
                return new(last) { Foreign = foreign, UsedSince = first?.Time ?? DateTimeOffset.UtcNow };
            await Task.Delay(router.Settings.MinBackoff, cancellation);
        }
    }

    /// <summary>Notes that the next frame begins the checkpoint of the next commit, and returns its offset.</summary>
    public long BeginCheckpoint() => _nextCheckpoint = _next.Offset;

    /// <summary>Gives all further frames the version that an earlier release refuses with a clear message.</summary>
    public void BeginRows() => _seal.Version = FrameSeal.RowsVersion;

    public void Add(FrameKind kind, ReadOnlySpan<byte> body)
    {
        if (kind == FrameKind.Commit)
            _next = _next with { Commit = _next.Offset, Checkpoint = _nextCheckpoint };
        var value = _seal.Seal(_next with { Kind = kind }, body, followsRows: _batchHasRows);
        _batchHasRows = _seal.Version == FrameSeal.RowsVersion;
        _plain.Append(new Record
        {
            OffsetDelta = _plain.Count,
            Timestamp = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            HasValue = true,
            Value = value,
        });
        _next = _next with { Offset = _next.Offset + 1, Link = FrameSeal.NameOf(value) };
    }

    /// <summary>Returns when the added frames are on stable storage.</summary>
    /// <exception cref="ClusterException">They may not count. The code ProducerFenced names a later writer.</exception>
    public async Task FlushAsync(CancellationToken cancellation)
    {
        if (_plain.Count == 0)
            return;
        var expected = _next.Offset - _plain.Count;
        var landed = await AppendAsync(cancellation);
        if (landed == expected)
            return;
        var isFenced = landed > expected && await HasLaterOpeningAsync(new(expected, landed), cancellation);
        throw new ClusterException(isFenced ? ErrorCode.ProducerFenced : ErrorCode.OutOfOrderSequence,
            $"the journal {_partition.Topic} ends at offset {landed} and not at {expected}, where the capture left it");
    }

    public void Dispose()
    {
        _seal.Dispose();
        _plain.Dispose();
        _compressed.Dispose();
    }

    private async Task<long> AppendAsync(CancellationToken cancellation)
    {
        var landed = await _producer.AppendAsync(_partition, Build(), cancellation);
        _plain.Clear();
        _compressed.Clear();
        _batchHasRows = false;
        return landed;
    }

    private Memory<byte> Build()
    {
        if (_plain.SizeInBytes < _plain.Count * MinCompressedFrameBytes)
            return _plain.BuildMemory();
        for (var records = _plain.Appended; records.MoveNext();)
            _compressed.Append(records.Current);
        return _compressed.BuildMemory();
    }

    private async Task<bool> HasLaterOpeningAsync(OffsetRange range, CancellationToken cancellation)
    {
        var isFound = false;
        using var cursor = new FrameCursor(router, config) { Passed = (_, frame) => isFound |= IsLater(frame) };
        cursor.Seek(range);
        return IsLater(await cursor.NextAsync(cancellation)) || isFound;

        bool IsLater(JournalFrame? frame) => frame?.Header is { Kind: FrameKind.Opening } it && it.Offset > _opening;
    }
}
