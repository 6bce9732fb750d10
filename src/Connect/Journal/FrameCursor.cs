using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>The journal does not have what a reader needs: it was trimmed, replaced, or has gone back.</summary>
internal sealed class JournalLostException(string topic, string why, Exception? cause = null)
    : IOException($"the journal {topic} {why}", cause);

/// <summary>
/// Reads the frames that count: those that are authentic, and at the offset that they were written for. Owned by one
/// task. Invariant: each frame that it returns directly follows the previous one.
/// </summary>
internal sealed class FrameCursor(RequestRouter router, ConnectorConfig config) : IDisposable
{
    private const int FetchBytes = 1 << 20;

    private readonly FrameSeal _seal = new(config[JournalProperties.Secret], config[JournalProperties.Topic]);
    private PartitionFetches? _fetches;
    private IEnumerator<ReadRecord>? _records;
    private OffsetRange _range;
    private uint? _link;
    private long _seenEnd;

    public string Topic { get; } = config[JournalProperties.Topic];

    /// <summary>Receives each record that does not count, and its frame if that is authentic.</summary>
    public Action<ReadRecord, JournalFrame?>? Passed { get; init; }

    /// <summary>The topic's end at the last fetch; 0 before the first. Thread-safe.</summary>
    public long SeenEnd => Volatile.Read(ref _seenEnd);

    /// <summary>The topic's offsets; null if it does not exist.</summary>
    public async Task<OffsetRange?> RangeAsync(CancellationToken cancellation) =>
        (await router.RangesAsync(Topic, cancellation))?[0];

    /// <param name="range">The offsets to read.</param>
    /// <param name="link">The name of the frame that the first one must follow; null for any.</param>
    public void Seek(OffsetRange range, uint? link = null)
    {
        _records?.Dispose();
        (_records, _range, _link) = (null, range, link);
    }

    /// <summary>Lets the next frame follow any other.</summary>
    public void AllowHole() => _link = null;

    /// <summary>The next frame of those that are fetched.</summary>
    /// <exception cref="JournalLostException">A frame before it is missing.</exception>
    public JournalFrame? Take()
    {
        while (_records?.MoveNext() == true)
        {
            var record = _records.Current;
            var frame = _seal.Open(record.ValueBytes.Own, record.Timestamp);
            if (frame?.Header.Offset != record.Offset)
            {
                Passed?.Invoke(record, frame);
                continue;
            }
            if (_link is { } link && link != frame.Header.Link)
                throw new JournalLostException(Topic, $"lacks records before offset {record.Offset}");
            _link = frame.Name;
            return frame;
        }
        return null;
    }

    /// <summary>The next frame of a range that has an end; null there.</summary>
    public async ValueTask<JournalFrame?> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            if (Take() is { } frame)
                return frame;
            if (_range.IsDone)
                return null;
            if (!await FetchAsync(cancellation) && !((await RangeAsync(cancellation))?.End >= _range.End))
                throw new JournalLostException(Topic, $"ends before offset {_range.End}");
        }
    }

    /// <summary>Waits up to half a second for records, and returns whether there are any.</summary>
    public async Task<bool> FetchAsync(CancellationToken cancellation)
    {
        // Another client's open transaction must not hold a reader up.
        var fetches = _fetches ??= new(router, IsolationLevel.ReadUncommitted)
        {
            MaxPartitionBytes = FetchBytes,
            ReusesMemory = true,
        };
        var partition = new TopicPartition(Topic, 0);
        try
        {
            fetches.Add(Topic, new() { [0] = _range });
            var fetched = await fetches.NextAsync(cancellation) ?? [];
            if (fetches.IsFailing && await RangeAsync(cancellation) is null)
                throw new JournalLostException(Topic, "has been deleted");
            Seek(_range with { Next = fetches.PositionOf(partition) }, _link);
            Volatile.Write(ref _seenEnd, fetches.StableOffsetOf(partition) ?? 0);
            _records = fetched.SelectMany(data => data.Records).GetEnumerator();
            return fetched.Count > 0;
        }
        catch (Exception e)
        {
            // A fetch may still be under way, for another range than the next.
            Interlocked.Exchange(ref _fetches, null)?.Dispose();
            if (e is ClusterException { Code: ErrorCode.OffsetOutOfRange })
                throw new JournalLostException(Topic, $"ends before offset {_range.Next}", e);
            throw;
        }
    }

    public void Dispose()
    {
        Interlocked.Exchange(ref _fetches, null)?.Dispose();
        _records?.Dispose();
        _seal.Dispose();
    }
}
