using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Shared;
using Millrace.Shared.Sequences;

namespace Millrace.Clients.Quick;

/// <summary>Runs one sequence with librdkafka on the caller's thread, as Sequences.java does with Java.</summary>
internal sealed class LibrdkafkaRun(string bootstrap, IAdminClient admin, string prefix)
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, IProducer<Null, string>> _producers = [];
    private readonly Dictionary<string, IConsumer<Ignore, string>> _readers = [];
    private readonly Dictionary<string, LibrdkafkaMember> _members = [];
    private readonly HashSet<KnownPartition> _known = [];

    /// <summary>Returns each step's result. A step that fails has "!" and the error, and is the last.</summary>
    public List<string> Run(IEnumerable<Step> steps)
    {
        List<string> results = [];
        try
        {
            foreach (var step in steps)
                results.Add(Run(step));
        }
        catch (Exception failure) when (failure is KafkaException or TimeoutException)
        {
            results.Add($"!{(failure as KafkaException)?.Error.Code.ToString() ?? "Timeout"}: {failure.Message}");
        }

        foreach (var member in _members.Values)
            member.Stop();
        foreach (var client in _producers.Values.Concat<IClient>(_readers.Values))
            client.Discard();
        return results;
    }

    private static void Wait(Task task) => task.GetAwaiter().GetResult();

    private static void Until(Func<bool> isDone, Func<string> otherwise)
    {
        var started = Stopwatch.GetTimestamp();
        var hasSucceeded = false;
        Wait(Poll.Until(() => (hasSucceeded = isDone()) || Stopwatch.GetElapsedTime(started) > Limit, otherwise));
        if (!hasSucceeded)
            throw new TimeoutException(otherwise());
    }

    private string Run(Step step)
    {
        var partition = new TopicPartition(prefix + step.Topic, step.Partition);
        if (step.Operation == Operation.Read)
            return Read(partition.Topic, step.Partitions);
        if (step.Operation == Operation.Fetch)
            return $"{Math.Max(Reader(step.Group).Committed([partition], Limit)[0].Offset.Value, -1)}";
        if (step.Client != Step.None)
            Transact(step, partition);
        else if (step.Group != Step.None)
            ChangeGroup(step);
        else
            Wait(ChangeTopic(step, partition.Topic));
        return Step.None;
    }

    private Task ChangeTopic(Step step, string topic) => step.Operation switch
    {
        Operation.Create => admin.CreateTopicsAsync([new() { Name = topic, NumPartitions = step.Partitions }]),
        Operation.Grow => admin.CreatePartitionsAsync([new() { Topic = topic, IncreaseTo = step.Partitions }]),
        _ => admin.DeleteTopicsAsync([topic]),
    };

    private void Transact(Step step, TopicPartition partition)
    {
        var producer = _producers.GetValueOrDefault(step.Client)!;
        switch (step.Operation)
        {
            case Operation.Init:
                Init(step);
                producer?.Discard();
                break;
            case Operation.Begin:
                producer.BeginTransaction();
                break;
            case Operation.Send:
                Learn(producer, partition);
                producer.Produce(partition, new Message<Null, string> { Value = $"{step.Value}" });
                break;
            case Operation.Flush:
                producer.Flush(Limit);
                break;
            case Operation.Offsets:
                var group = step.Member == Step.None
                    ? Reader(step.Group).ConsumerGroupMetadata
                    : _members[step.Member].Metadata;
                producer.SendOffsetsToTransaction([new(partition, step.Value)], group, Limit);
                break;
            case Operation.Commit:
                producer.CommitTransaction(Limit);
                break;
            default:
                producer.AbortTransaction(Limit);
                break;
        }
    }

    private void Init(Step step)
    {
        var config = new ProducerConfig(Settings()) { TransactionalId = prefix + step.Client, LingerMs = step.Value };
        config.TransactionTimeoutMs = 900_000; // On busy cores, a transaction stays open while groups settle.
        _producers[step.Client] = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        _producers[step.Client].InitTransactions(Limit);
    }

    /// <summary>librdkafka refuses a record for a partition that its metadata lacks, where Java waits.</summary>
    private void Learn(IProducer<Null, string> producer, TopicPartition partition)
    {
        if (!_known.Add(new KnownPartition(producer, partition)))
            return;
        using var own = new DependentAdminClientBuilder(producer.Handle).Build();
        Until(
            () => own.GetMetadata(partition.Topic, Limit).Topics[0].Partitions.Count > partition.Partition,
            () => $"{partition} is not in the metadata");
    }

    private void ChangeGroup(Step step)
    {
        switch (step.Operation)
        {
            case Operation.Join:
                _members[step.Member] = new LibrdkafkaMember(ConsumerSettings(step.Group), prefix, step.Group);
                break;
            case Operation.Leave:
                _members.Remove(step.Member, out var member);
                member!.Leave();
                break;
            case Operation.Settle:
                var wanted = new Holdings(ConsumerGroupState.Stable, step.Value, step.Partitions);
                Until(() => Describe(step.Group) == wanted, () => $"the group stays at {Describe(step.Group)}");
                break;
            default:
                // This protocol's Close waits for its leave only for a heartbeat interval, which is 100 ms here.
                if (step.Group == Sequence.Consumer)
                    Until(() => DescriptionOf(step.Group).Members is [], () => "the group keeps a member");
                Wait(admin.DeleteGroupsAsync([prefix + step.Group]));
                break;
        }
    }

    private Holdings Describe(string kind)
    {
        var members = _members.Values.Where(member => member.Kind == kind).ToList();
        members.ForEach(member => member.Check());
        var partitions = members.Sum(member => member.Partitions);
        if (partitions == 0)
            return new Holdings(ConsumerGroupState.Unknown, 0, 0); // The group may not exist yet.
        var group = DescriptionOf(kind);
        return new Holdings(group.State, group.Members.Count, partitions);
    }

    private ConsumerGroupDescription DescriptionOf(string kind) =>
        admin.DescribeConsumerGroupsAsync([prefix + kind]).GetAwaiter().GetResult().ConsumerGroupDescriptions[0];

    private string Read(string topic, int partitions)
    {
        var reader = Reader("reader");
        reader.Assign(
            Enumerable.Range(0, partitions).Select(i => new TopicPartitionOffset(topic, i, Offset.Beginning)));
        List<int> values = [];
        while (values.Count(value => value == Sequence.EndMark) < partitions)
        {
            var record = reader.Consume(Limit)
                ?? throw new TimeoutException($"only {string.Join(',', values)} are committed");
            values.Add(int.Parse(record.Message.Value, CultureInfo.InvariantCulture));
        }

        return string.Join(',', values.Order());
    }

    private IConsumer<Ignore, string> Reader(string group)
    {
        if (_readers.TryGetValue(group, out var reader))
            return reader;
        var config = ConsumerSettings(group);
        config.EnableAutoCommit = false;
        return _readers[group] = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
    }

    private ConsumerConfig ConsumerSettings(string group) => new(Settings())
    {
        GroupId = prefix + group,
        AutoOffsetReset = AutoOffsetReset.Earliest,
        IsolationLevel = IsolationLevel.ReadCommitted,
        FetchWaitMaxMs = 100,
    };

    private ClientConfig Settings() => new()
    {
        BootstrapServers = bootstrap,
        RetryBackoffMs = 10,
        RetryBackoffMaxMs = 200,
        TopicMetadataRefreshIntervalMs = 300,
        MetadataMaxAgeMs = 900_000,
        EnableMetricsPush = false,
    };

    private sealed record KnownPartition(IClient Producer, TopicPartition Partition);

    private sealed record Holdings(ConsumerGroupState State, int Members, int Partitions);
}
