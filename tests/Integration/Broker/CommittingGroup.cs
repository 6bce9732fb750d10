using System.Buffers.Binary;
using System.Text;
using Confluent.Kafka;

namespace Millrace.Integration.Broker;

/// <summary>A group of one consumer that reads and commits all the time, and knows what was acknowledged.</summary>
internal sealed class CommittingGroup : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);
    private readonly IConsumer<string, string> _consumer;
    private readonly IConsumer<string, string> _observer;
    private readonly List<TopicPartition> _partitions;
    private readonly Dictionary<TopicPartition, long> _acknowledged = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private readonly string _bootstrap;
    private int _commits;

    public CommittingGroup(string bootstrap, string topic, int partitions)
    {
        _bootstrap = bootstrap;
        _partitions = [.. Enumerable.Range(0, partitions).Select(number => new TopicPartition(topic, number))];
        var config = new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "committing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            AutoCommitIntervalMs = 20,
            SessionTimeoutMs = 10_000,
            HeartbeatIntervalMs = 500,
            FetchWaitMaxMs = 50,
            ReconnectBackoffMs = 20,
            ReconnectBackoffMaxMs = 200,
            TopicMetadataRefreshIntervalMs = 200,
            AllowAutoCreateTopics = true,
        };
        _observer = Builder(config).Build();
        _consumer = Builder(config).SetOffsetsCommittedHandler((_, committed) => Committed(committed)).Build();
        _consumer.Subscribe(topic);
        _running = Task.Run(Run);
    }

    public int Commits => _running.IsFaulted ? throw _running.Exception : Volatile.Read(ref _commits);

    /// <summary>The highest offsets whose commit was acknowledged by now.</summary>
    public Dictionary<TopicPartition, long> Acknowledged
    {
        get
        {
            lock (_acknowledged)
                return new(_acknowledged);
        }
    }

    /// <summary>
    /// What the broker holds is not below what it acknowledged, unless the client went back itself: after a lost
    /// connection it sends older commits again, behind newer ones.
    /// </summary>
    public void AssertHasNotGoneBack(Dictionary<TopicPartition, long> acknowledged)
    {
        var held = _observer.Committed(_partitions, WaitTimeout)
            .ToDictionary(committed => committed.TopicPartition, committed => committed.Offset.Value);
        Assert.NotEmpty(acknowledged);
        foreach (var (partition, offset) in acknowledged.Where(one => held[one.Key] < one.Value))
        {
            var written = Written(partition);
            Assert.True(
                written.Contains(offset) && written.IndexOf(offset) < written.LastIndexOf(held[partition]),
                $"{partition}: {offset} was acknowledged, {held[partition]} is committed, and the log has "
                + string.Join(", ", written.SkipWhile(it => it < held[partition]).Take(200)));
        }
    }

    public override string ToString() => $"{_commits} commits";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _consumer.Dispose();
        _observer.Dispose();
        _stop.Dispose();
    }

    /// <summary>What the log of the offsets has of a partition: the commits in their order.</summary>
    private List<long> Written(TopicPartition partition)
    {
        const int logs = 50;
        const int offsetAt = 2; // behind the version, as in OffsetCommitValue
        var key = KeyEnd(partition);
        return
        [
            .. Logs.ReadBytes(_bootstrap, "__consumer_offsets", logs)
                .SelectMany(records => records)
                .Where(record => record.Message.Value is not null && record.Message.Key.AsSpan().EndsWith(key))
                .Select(record => BinaryPrimitives.ReadInt64BigEndian(record.Message.Value.AsSpan(offsetAt))),
        ];
    }

    /// <summary>As OffsetCommitKey ends, behind the group: the topic with its length, and the number.</summary>
    private static byte[] KeyEnd(TopicPartition partition)
    {
        var key = new byte[sizeof(short) + partition.Topic.Length + sizeof(int)];
        BinaryPrimitives.WriteInt16BigEndian(key, (short)partition.Topic.Length);
        Encoding.ASCII.GetBytes(partition.Topic, key.AsSpan(sizeof(short)));
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(sizeof(short) + partition.Topic.Length), partition.Partition);
        return key;
    }

    private static ConsumerBuilder<string, string> Builder(ConsumerConfig config) =>
        new ConsumerBuilder<string, string>(config)
            .SetLogHandler((_, _) => { })
            .SetErrorHandler((_, _) => { });

    private void Run()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                _consumer.Consume(100);
            }
            catch (ConsumeException unknown) when (unknown.Error.Code == ErrorCode.UnknownTopicOrPart)
            {
                // The topic is not there yet.
            }
        }
    }

    /// <summary>Called while the consumer consumes: a commit of its own would wait for a broker that is away.</summary>
    private void Committed(CommittedOffsets committed)
    {
        var offsets = committed.Offsets.Where(one => !one.Error.IsError && one.Offset.Value >= 0).ToList();
        if (committed.Error.IsError || offsets.Count == 0)
            return;
        lock (_acknowledged)
        {
            foreach (var one in offsets)
            {
                var before = _acknowledged.GetValueOrDefault(one.TopicPartition, -1);
                _acknowledged[one.TopicPartition] = Math.Max(before, one.Offset.Value);
            }
        }

        Interlocked.Increment(ref _commits);
    }
}
