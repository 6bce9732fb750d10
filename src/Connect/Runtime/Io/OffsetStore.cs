using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Protocol;
using ErrorCode = Confluent.Kafka.ErrorCode;

namespace Millrace.Connect.Runtime.Io;

/// <summary>
/// Stores the connector's position in the compacted offsets topic, and nowhere else. A position is written in the same
/// Kafka transaction as the rows before it. Owned by one task.
/// </summary>
internal sealed class OffsetStore(KafkaEndpoint kafka, ConnectorConfig config, Action<Notice> log)
{
    private const long FirstRecordsRead = 1000;
    private const int PositionsPerPublication = 300;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);
    private readonly string _topic = config.String("offset.storage.topic");
    private readonly byte[] _key = SourceOffset.Key(config.Name, config.String("topic.prefix"));
    private readonly byte[] _publicationKey = PublicationState.Key(config.Name, config.String("topic.prefix"));
    private PublicationState? _publication;
    private PublicationState? _written;
    private int _untilPublication;

    /// <summary>The publication's state while the connector runs; stored with the position.</summary>
    public PublicationState? Publication
    {
        get => Volatile.Read(ref _publication);
        set => Volatile.Write(ref _publication, value);
    }

    /// <summary>The topic and key under which positions are stored.</summary>
    public (string Topic, byte[] Key) Place => (_topic, _key);

    /// <summary>
    /// Returns the records that store a position. The publication's state is included when it has changed and also
    /// periodically, so that both are found near the topic's end.
    /// </summary>
    public IEnumerable<SourceRecord> RecordsOf(SourceOffset offset)
    {
        yield return new SourceRecord(_topic, _key, offset.ToJson());
        if (Publication is not { } state || (ReferenceEquals(state, _written) && --_untilPublication > 0))
            yield break;
        (_written, _untilPublication) = (state, PositionsPerPublication);
        yield return new SourceRecord(_topic, _publicationKey, state.ToJson());
    }

    /// <summary>
    /// Reads the newest committed position and publication state, scanning back from the topic's end in growing steps.
    /// Either is null if this connector never stored it.
    /// </summary>
    public async Task<StoredState> ReadAsync(Topics topics, CancellationToken cancellation)
    {
        await topics.EnsureCompactedAsync(_topic, cancellation);
        return await Task.Run(() => Read(cancellation), cancellation);
    }

    /// <summary>Reads the stored state without creating the offsets topic.</summary>
    public Task<StoredState> PeekAsync(CancellationToken cancellation) =>
        Task.Run(() => Read(cancellation), cancellation);

    /// <summary>Writes tombstones for the connector's position and publication state.</summary>
    public static async Task DeleteAsync(
        KafkaEndpoint kafka, ConnectorConfig config, CancellationToken cancellation)
    {
        using var producer = new ProducerBuilder<byte[], byte[]?>(
            new ProducerConfig(kafka.Client()) { Partitioner = Partitioner.Murmur2Random }) // same as WireProducer
            .SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        var (name, server) = (config.Name, config.String("topic.prefix"));
        foreach (var key in new[] { SourceOffset.Key(name, server), PublicationState.Key(name, server) })
            await producer.ProduceAsync(config.String("offset.storage.topic"),
                new Message<byte[], byte[]?> { Key = key, Value = null }, cancellation);
    }

    private StoredState Read(CancellationToken cancellation)
    {
        using var consumer = new ConsumerBuilder<byte[]?, byte[]?>(new ConsumerConfig(kafka.Client())
        {
            GroupId = $"millrace-connect-{config.Name}",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            IsolationLevel = IsolationLevel.ReadCommitted,
            EnablePartitionEof = true,
            FetchWaitMaxMs = 10,
        }).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
        using var admin = new DependentAdminClientBuilder(consumer.Handle).Build();
        var metadata = admin.GetMetadata(_topic, Timeout).Topics.Single(t => t.Topic == _topic);
        if (metadata.Error.Code == ErrorCode.UnknownTopicOrPart)
            return new StoredState(null, null);
        if (metadata.Error.IsError)
            throw new KafkaException(metadata.Error);
        var ends = Ends(admin, metadata, cancellation).ToDictionary(end => end.TopicPartition,
            end => new WatermarkOffsets(consumer.QueryWatermarkOffsets(end.TopicPartition, Timeout).Low, end.Offset));
        for (var records = FirstRecordsRead; ; records *= 10)
        {
            var starts = ends.Select(p => new TopicPartitionOffset(
                p.Key, Math.Max(p.Value.Low, p.Value.High - records))).ToList();
            var found = Read(consumer, starts, ends, cancellation);
            if (found is { Offset: not null, Publication: not null }
                || starts.All(start => start.Offset <= ends[start.TopicPartition].Low))
                return found;
        }
    }

    /// <summary>
    /// Returns the partitions' end offsets including uncommitted records: the newest position may come after another
    /// connector's open transaction.
    /// </summary>
    private static IEnumerable<TopicPartitionOffsetError> Ends(
        IAdminClient admin, TopicMetadata topic, CancellationToken cancellation)
    {
        var specs = topic.Partitions.Select(p => new TopicPartitionOffsetSpec
        {
            TopicPartition = new TopicPartition(topic.Topic, p.PartitionId),
            OffsetSpec = OffsetSpec.Latest(),
        });
        var options = new ListOffsetsOptions
        {
            RequestTimeout = Timeout,
            IsolationLevel = IsolationLevel.ReadUncommitted,
        };
        return admin.ListOffsetsAsync(specs, options).WaitAsync(cancellation).GetAwaiter().GetResult()
            .ResultInfos.Select(info => info.TopicPartitionOffsetError);
    }

    /// <summary>Reads from the starts to the ends; waits for transactions that are open before them.</summary>
    private StoredState Read(IConsumer<byte[]?, byte[]?> consumer, List<TopicPartitionOffset> starts,
        Dictionary<TopicPartition, WatermarkOffsets> ends, CancellationToken cancellation)
    {
        var found = new StoredState(null, null);
        var unfinished = starts.Select(start => start.TopicPartition).ToHashSet();
        consumer.Assign(starts);
        while (unfinished.Count > 0)
        {
            var result = consumer.Consume(cancellation);
            if (result.IsPartitionEOF)
            {
                if (result.Offset >= ends[result.TopicPartition].High)
                    unfinished.Remove(result.TopicPartition);
                else
                    log.Info($"waiting for the end of another connector's transaction in {_topic.As("topic")}");
            }
            else if (result.Message.Key.AsSpan().SequenceEqual(_key))
                found = found with { Offset = result.Message.Value is { } value ? SourceOffset.FromJson(value) : null };
            else if (result.Message.Key.AsSpan().SequenceEqual(_publicationKey))
                found = found with
                {
                    Publication = result.Message.Value is { } value ? PublicationState.FromJson(value) : null,
                };
        }

        consumer.Unassign();
        return found;
    }
}

/// <summary>The connector's state in the offsets topic.</summary>
internal sealed record StoredState(SourceOffset? Offset, PublicationState? Publication);
