using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime.Io;

/// <summary>
/// The producer's thread: whole source transactions, one or more, and the position behind them into one Kafka
/// transaction after the other. While one commits the next gather, so that a slow commit makes larger transactions, not
/// a slower stream. A source transaction that is too large for the queue has one of its own.
/// Invariant: <c>committed</c> is called only with what is on stable storage, in rising order.
/// </summary>
internal sealed class TransactionLoop : IDisposable
{
    private const int MostRecords = 250_000;
    private const long MostBytes = 128 << 20;

    /// <summary>While more waits than one transaction takes, commits have a tenth of the time, as far as a second
    /// allows it.</summary>
    private const int GatheringPerCommit = 9;

    private const long MostGatheringMs = 1000;

    private readonly WireProducer _producer;
    private readonly TransactionWriter _writer;
    private readonly OffsetStore _offsets;
    private readonly Action<SourceOffset, int> _committed;
    private readonly long _intervalMs;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<TaskCompletionSource> _waiting = [];
    private Thread? _thread;
    private long _commitMs;

    public TransactionLoop(WireProducer producer, TransactionWriter writer, OffsetStore offsets,
        ConnectorConfig config, Action<SourceOffset, int> committed)
    {
        _producer = producer;
        _writer = writer;
        _offsets = offsets;
        _committed = committed;
        _intervalMs = config.Int("transaction.boundary.interval.ms");
    }

    /// <param name="failed">Gets what ends the loop, unless that is <see cref="Dispose"/>. Not on the loop's thread:
    /// who hears it may dispose of the loop, which waits for that.</param>
    public void Start(Action<Exception> failed)
    {
        _thread = new Thread(() => Run(failed)) { IsBackground = true, Name = "connect-producer" };
        _thread.Start();
    }

    /// <summary>Stops when the request under way is answered; what is not committed then never will be.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        _thread?.Join();
        _stop.Dispose();
    }

    private void Run(Action<Exception> failed)
    {
        try
        {
            TransactionPart? next = null;
            while (true)
                next = RunTransaction(next ?? _writer.Take(_stop.Token));
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Disposed.
        }
        catch (Exception e)
        {
            Task.Run(() => failed(e));
        }
    }

    /// <summary>Returns the part that was taken too much, if one was.</summary>
    private TransactionPart? RunTransaction(TransactionPart part)
    {
        var begun = Environment.TickCount64;
        var (records, bytes, transactions) = (0, 0L, 0);
        while (true)
        {
            _writer.Pending.Taken(part);
            records += part.Count;
            bytes += part.Size;
            Produce(part); // It may take the records out.
            part.Dispose();
            if (part.Committed is { } waits)
                _waiting.Add(waits);
            if (part.End is not { } end)
            {
                part = _writer.Take(_stop.Token);
                continue;
            }
            transactions++;
            var isFull = records >= MostRecords || bytes >= MostBytes
                || Environment.TickCount64 - begun
                    >= Math.Max(_intervalMs, Math.Min(GatheringPerCommit * _commitMs, MostGatheringMs));
            var next = isFull ? null : _writer.TakeNow() ?? TakeLate();
            if (next is null or { End: null })
            {
                Commit(end, transactions);
                return next;
            }
            part = next;
        }
    }

    /// <summary>What comes while the coordinator begins the transaction need not wait for the next.</summary>
    private TransactionPart? TakeLate()
    {
        _producer.Begin(_offsets.Place.Topic, _offsets.Place.Key, _stop.Token);
        return _writer.TakeNow();
    }

    private void Produce(TransactionPart part)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (part is { Batch: { } batch, Count: > 0 })
            _producer.Produce(batch, _stop.Token);
        else
            foreach (var record in part)
                _producer.Produce(record, now, _stop.Token);
    }

    private void Commit(SourceOffset end, int transactions)
    {
        foreach (var position in _offsets.RecordsOf(end))
            _producer.Produce(position, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), _stop.Token);
        var begun = Environment.TickCount64;
        _producer.Commit(_stop.Token);
        _commitMs = Environment.TickCount64 - begun;
        _writer.Pending.Committed();
        _committed(end, transactions);
        foreach (var waits in _waiting)
            waits.SetResult();
        _waiting.Clear();
    }
}
