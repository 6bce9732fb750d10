using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol.Records;

namespace Millrace.Client.Tables;

/// <summary>Writes small transactions to one topic. The producer's calls block, so each gets a thread.</summary>
public sealed class TableWriter : ITableWriter
{
    private readonly TransactionalProducer _producer;
    private readonly string _topic;
    private readonly TimeProvider _time;
    private long _first;
    private long _end;
    private bool _hasRecords;

    public TableWriter(
        RequestRouter router, string topic, ProducerOptions options, TimeProvider time, Action<Notice> log)
    {
        _topic = topic;
        _time = time;
        _producer = new TransactionalProducer(router, options with { Appended = Appended }, log);
    }

    /// <summary>Null to choose each record's partition by its key.</summary>
    public int? Partition { get; init; }

    /// <inheritdoc cref="TransactionalProducer.Open"/>
    public Task OpenAsync(CancellationToken cancellation) => BlockingAsync(() => _producer.Open(cancellation));

    public async Task<OffsetRange?> AppendAsync(IReadOnlyList<PlainRecord> records, CancellationToken cancellation)
    {
        _first = long.MaxValue;
        _end = 0;
        _hasRecords = true;
        var now = _time.GetUtcNow().ToUnixTimeMilliseconds();
        await BlockingAsync(() =>
        {
            foreach (var (key, value) in records)
            {
                var record = new Record
                {
                    Timestamp = now,
                    HasKey = key is not null,
                    Key = key,
                    HasValue = value is not null,
                    Value = value,
                };
                _producer.Produce(_topic, record, Partition, cancellation);
            }

            _producer.Flush(cancellation);
        });
        return _first < 0 ? null : new OffsetRange(_first, _end);
    }

    public async Task CommitAsync(CancellationToken cancellation)
    {
        await BlockingAsync(() => _producer.Commit(cancellation));
        _hasRecords = false;
    }

    public async ValueTask DisposeAsync()
    {
        if (_hasRecords)
            await BlockingAsync(_producer.Abort);
        _producer.Dispose();
    }

    private static Task BlockingAsync(Action call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Appended(TopicPartition partition, long offset, int count)
    {
        _first = Math.Min(_first, offset);
        _end = Math.Max(_end, offset + count);
    }
}
