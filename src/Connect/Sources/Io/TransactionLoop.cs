using Millrace.Base;
using Millrace.Client.Producing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Sources.Io;

/// <summary>
/// The producer thread. Each Kafka transaction holds one or more whole source transactions and their end position.
/// Source transactions accumulate during a commit, so slow commits produce larger Kafka transactions, not a slower
/// stream. A source transaction that is too large for the queue gets its own Kafka transaction.
/// Invariant: <c>committed</c> is called only with positions on stable storage, in ascending order.
/// </summary>
internal sealed class TransactionLoop : IDisposable
{
    private const int MaxRecords = 250_000;
    private const long MaxBytes = 128 << 20;

    /// <summary>
    /// Under a backlog, a transaction collects records for this multiple of the last commit's duration, so commits take
    /// a tenth of the time. <see cref="MaxGatheringMs"/> caps it.
    /// </summary>
    private const int GatheringPerCommit = 9;

    private const long MaxGatheringMs = 1000;

    private readonly TransactionalProducer _producer;
    private readonly TransactionWriter _writer;
    private readonly OffsetStore _offsets;
    private readonly Action<ISourceOffset, int> _committed;
    private readonly long _intervalMs;
    private readonly CancellationTokenSource _stop = new();
    private readonly List<TaskCompletionSource> _waiting = [];
    private readonly EncodedHeaders _headers = new();
    private Thread? _thread;
    private long _commitMs;

    public TransactionLoop(TransactionalProducer producer, TransactionWriter writer, OffsetStore offsets,
        ConnectorConfig config, Action<ISourceOffset, int> committed)
    {
        _producer = producer;
        _writer = writer;
        _offsets = offsets;
        _committed = committed;
        _intervalMs = config[KafkaProperties.TransactionBoundaryIntervalMs];
    }

    /// <param name="failed">Called with the exception that ends the loop, except after <see cref="Dispose"/>. It runs
    /// on another thread, because the callback may dispose of the loop, which joins the loop's thread.</param>
    public void Start(Action<Exception> failed)
    {
        _thread = new Thread(() => Run(failed)) { IsBackground = true, Name = "connect-producer" };
        _thread.Start();
    }

    /// <summary>Stops after the in-flight request completes. Anything uncommitted by then is never committed.</summary>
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

    /// <summary>Runs one Kafka transaction. Returns a dequeued part that belongs to the next one, or null.</summary>
    private TransactionPart? RunTransaction(TransactionPart part)
    {
        var begun = Environment.TickCount64;
        var (records, bytes, transactions) = (0, 0L, 0);
        while (true)
        {
            _writer.Pending.Taken(part);
            records += part.Count;
            bytes += part.Size;
            Produce(part); // This may empty the part's batch, so count first.
            part.Dispose();
            if (part.Committed is { } waits)
                _waiting.Add(waits);
            if (part.End is not { } end)
            {
                part = _writer.Take(_stop.Token);
                continue;
            }
            transactions++;
            var isFull = records >= MaxRecords || bytes >= MaxBytes
                || Environment.TickCount64 - begun
                    >= Math.Max(_intervalMs, Math.Min(GatheringPerCommit * _commitMs, MaxGatheringMs));
            var next = isFull ? null : _writer.TakeNow() ?? TakeLate();
            if (next is null or { End: null })
            {
                Commit(end, transactions);
                return next;
            }
            part = next;
        }
    }

    /// <summary>Begins the transaction at the coordinator, then takes a part that arrived meanwhile.</summary>
    private TransactionPart? TakeLate()
    {
        _producer.Begin(_offsets.Place.Topic, _offsets.Place.Key, _stop.Token);
        return _writer.TakeNow();
    }

    private void Produce(TransactionPart part)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (part is { Batch: { } batch, Count: > 0 })
            _producer.Produce(batch.Topic, batch.Take(), _stop.Token);
        else
            foreach (var record in part)
                Produce(record, now);
    }

    private void Produce(in SourceRecord record, long nowMs) =>
        _producer.Produce(record.Topic, record.Encoded(_headers, 0, nowMs), record.Partition, _stop.Token);

    private void Commit(ISourceOffset end, int transactions)
    {
        foreach (var position in _offsets.RecordsOf(end))
            Produce(position, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var begun = Environment.TickCount64;
        _producer.Commit(_stop.Token);
        _commitMs = Environment.TickCount64 - begun;
        Invariant.That(!_producer.HasUncommitted);
        _writer.Pending.Committed();
        _committed(end, transactions);
        foreach (var waits in _waiting)
            waits.SetResult();
        _waiting.Clear();
    }
}
