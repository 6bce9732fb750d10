using Confluent.Kafka;
using Millrace.Shared.Sequences;

namespace Millrace.Clients.Quick;

/// <summary>A member of a classic or consumer group. It reads on a thread of its own.</summary>
internal sealed class LibrdkafkaMember
{
    private const int PollMs = 50;

    private readonly Task _work;
    private volatile bool _isLeaving;
    private volatile int _partitions;
    private volatile IConsumerGroupMetadata? _metadata;

    public LibrdkafkaMember(ConsumerConfig config, string prefix, string kind)
    {
        Kind = kind;
        if (kind == Sequence.Classic)
            (config.HeartbeatIntervalMs, config.SessionTimeoutMs) = (100, 10_000);
        else
            config.GroupProtocol = GroupProtocol.Consumer;
        _work = Task.Factory.StartNew(
            () => Consume(config, prefix), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
    }

    public string Kind { get; }

    public int Partitions => _partitions;

    public IConsumerGroupMetadata? Metadata => _metadata;

    /// <summary>Throws the member's failure, if it has one.</summary>
    public void Check()
    {
        if (_work.IsFaulted)
            Leave();
    }

    public void Stop() => _isLeaving = true;

    public void Leave()
    {
        Stop();
        _work.WaitAsync(LibrdkafkaRun.Limit).GetAwaiter().GetResult();
    }

    private void Consume(ConsumerConfig config, string prefix)
    {
        var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe(prefix + Sequence.Lasting);
        do
        {
            consumer.Consume(PollMs);
            _metadata = consumer.ConsumerGroupMetadata;
            _partitions = consumer.Assignment.Count;
        }
        while (!_isLeaving);
        consumer.Close();
        consumer.Discard();
    }
}
