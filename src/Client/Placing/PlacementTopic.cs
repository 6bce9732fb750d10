using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Tables;

namespace Millrace.Client.Placing;

/// <summary>
/// One worker's end of the compacted topic in which workers agree on where things run. <see cref="Shares"/> says what
/// falls to it, and <see cref="UnitClaims"/> makes it the owner. Thread-safe.
/// </summary>
public sealed class PlacementTopic : ITableState
{
    internal static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    private readonly CompactedTable _table;
    private readonly Func<ReadRecord, IEnumerable<PlacementEvent>> _read;
    private readonly long _startedAt;
    private volatile Placement _current;
    private volatile TaskCompletionSource _progress = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <param name="read">Returns what a record says. It gets each record once, in the topic's order.</param>
    public PlacementTopic(
        ITableLog log, Worker self, Func<ReadRecord, IEnumerable<PlacementEvent>> read, TimeProvider time)
    {
        _table = new CompactedTable(log, this, time);
        _current = new Placement(self);
        _read = read;
        _startedAt = time.GetTimestamp();
        Time = time;
    }

    public Placement Current => _current;

    /// <summary>The clock of <see cref="Hold.HeardAt"/>.</summary>
    public TimeSpan Now => Time.GetElapsedTime(_startedAt);

    internal TimeProvider Time { get; }

    /// <summary>Reads the whole topic and then each new record, until it is cancelled.</summary>
    public async Task FollowAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await _table.PollAsync(cancellation);
                Interlocked.Exchange(ref _progress, new(TaskCreationOptions.RunContinuationsAsynchronously))
                    .SetResult();
            }
            catch (Exception e) when (IsUnavailable(e))
            {
                // The topic is yet to be created, or its leader is changing.
                await Task.Delay(RetryPause, Time, cancellation);
            }
        }
    }

    /// <summary>Appends a record, and returns once <see cref="FollowAsync"/> has read it and all before it.</summary>
    /// <exception cref="IOException">The record may or may not be stored.</exception>
    public async Task WriteAsync(PlainRecord record, CancellationToken cancellation)
    {
        try
        {
            var offset = await _table.Log.AppendAsync([record], cancellation);
            await UntilAsync(() => _table.Position > offset, cancellation);
        }
        catch (ClusterException refused)
        {
            throw new IOException(refused.Message, refused);
        }
    }

    /// <summary>
    /// Appends a heartbeat and reads up to it, for a worker that does not follow the topic. Reading begins at its first
    /// heartbeat, so this suits only units without claims.
    /// </summary>
    public async Task BeatAsync(PlainRecord heartbeat, CancellationToken cancellation)
    {
        var offset = await _table.Log.AppendAsync([heartbeat], cancellation);
        if (_table.Position == 0 || _table.Position > offset)
            await _table.SeekAsync(offset, cancellation);
        await _table.ReadToAsync(offset + 1, cancellation);
    }

    /// <summary>Waits for a condition, which is checked whenever <see cref="FollowAsync"/> has read more.</summary>
    public async Task UntilAsync(Func<bool> condition, CancellationToken cancellation)
    {
        for (var progress = _progress; !condition(); progress = _progress)
            await progress.Task.WaitAsync(cancellation);
    }

    void ITableState.Apply(IReadOnlyList<ReadRecord> records)
    {
        foreach (var record in records)
        {
            var now = Now;
            _current = _read(record).Aggregate(_current, (before, news) => before.After(news, record.Offset, now));
        }
    }

    void ITableState.Clear() => _current = new Placement(_current.Self);

    private static bool IsUnavailable(Exception error) => error is ClusterException or IOException;
}
