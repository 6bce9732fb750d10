using System.Diagnostics;
using Confluent.Kafka;

namespace Millrace.Integration.Chaos;

/// <summary>
/// Copies the source topic exactly once, in transactions that include its offsets. It aborts some on purpose, and after
/// an error it starts again from the committed offsets, as an application does.
/// </summary>
internal sealed class Copier(Clients clients, Ledger ledger, Action<string> onError)
{
    private const int AbortEvery = 5;
    private static readonly TimeSpan TransactionLength = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(30);

    private readonly long[] _committed = new long[Ledger.Partitions];

    /// <summary>Whether the commit of the copy of the record at the offset was acknowledged.</summary>
    public bool HasPassed(int partition, long offset) => Volatile.Read(ref _committed[partition]) > offset;

    /// <summary>How often a call of librdkafka outlasted its own timeout, so that its clients were abandoned.</summary>
    public int Hangs { get; private set; }

    /// <summary>
    /// librdkafka 2.16 can wait in SendOffsetsToTransaction beyond any timeout, without connecting, for a coordinator
    /// that left the metadata and returned. No broker can cause or prevent a missed timeout, and the next producer
    /// fences the abandoned one. That one may wake up during a later fault, to which its error does not belong.
    /// </summary>
    public void Run(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var call = new WatchedCall();
            var run = Task.Factory.StartNew(
                () => CopyUntilError(call, stop), CancellationToken.None, TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
            while (!run.Wait(100, CancellationToken.None) && !call.IsOverdue)
                continue;
            if (run.IsCompleted)
                continue;
            call.IsAbandoned = true;
            Hangs++;
        }
    }

    private void CopyUntilError(WatchedCall call, CancellationToken stop)
    {
        using var producer = clients.Producer(transactionalId: "copier");
        using var consumer = clients.Consumer("copier");
        try
        {
            producer.InitTransactions(CallTimeout);
            Resume(consumer.Client);
            var group = consumer.Client.ConsumerGroupMetadata;
            for (var number = 1; !stop.IsCancellationRequested; number++)
                Copy(consumer, producer, SendOffsets, aborts: number % AbortEvery == 0);

            void SendOffsets(long[] next) =>
                call.Run(() => producer.SendOffsetsToTransaction(Positions(next), group, CallTimeout));
        }
        catch (KafkaException failure)
        {
            if (!call.IsAbandoned)
                onError($"The copier got {failure.Error.Code} after {Hangs} hangs: {failure.Message}");
        }
    }

    private static IEnumerable<TopicPartitionOffset> Positions(long[] offsets) =>
        offsets.Select((offset, partition) => new TopicPartitionOffset(Ledger.Source, partition, offset));

    private void Resume(IConsumer<Ignore, string> consumer)
    {
        foreach (var stored in consumer.Committed(Positions(_committed).Select(it => it.TopicPartition), CallTimeout))
        {
            var (offset, acknowledged) = (Math.Max(0, stored.Offset), _committed[stored.Partition]);
            if (offset < acknowledged)
                ledger.Fail($"A transaction committed offset {acknowledged}, but the group has {stored}.");
            _committed[stored.Partition] = offset;
        }

        consumer.Assign(Positions(_committed));
    }

    private void Copy(
        WatchedConsumer consumer, IProducer<Null, string> producer, Action<long[]> sendOffsets, bool aborts)
    {
        var records = new List<ConsumeResult<Ignore, string>>();
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < TransactionLength;)
        {
            if (consumer.Consume() is { } record)
                records.Add(record);
        }

        if (records.Count == 0)
            return;
        var next = _committed.ToArray();
        records.ForEach(record => next[record.Partition] = record.Offset + 1);
        if (aborts)
        {
            Write("aborted.");
            producer.Flush(CallTimeout);
            producer.AbortTransaction(CallTimeout);
        }

        Write("");
        producer.CommitTransaction(CallTimeout);
        next.CopyTo(_committed, 0);

        void Write(string prefix)
        {
            producer.BeginTransaction();
            foreach (var record in records)
            {
                producer.Produce(
                    new TopicPartition(Ledger.Copy, record.Partition), new() { Value = prefix + record.Message.Value });
            }

            sendOffsets(next);
        }
    }

    /// <summary>One thread makes the call and another watches it, which a Stopwatch does not allow.</summary>
    private sealed class WatchedCall
    {
        private const long NotRunning = -1;

        private long _startedAt = NotRunning;

        public bool IsAbandoned { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public bool IsOverdue => Volatile.Read(ref _startedAt) is var start and not NotRunning
            && Stopwatch.GetElapsedTime(start) > CallTimeout * 1.5;

        public void Run(Action call)
        {
            Volatile.Write(ref _startedAt, Stopwatch.GetTimestamp());
            call();
            Volatile.Write(ref _startedAt, NotRunning);
        }
    }
}
