using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Protocol;
using ErrorCode = Confluent.Kafka.ErrorCode;

namespace Millrace.Connect.Runtime.Io;

/// <summary>
/// The connector's position in the compacted offsets topic, which is the only place where it lives. It is written in
/// the Kafka transaction of the rows before it. Owned by one task.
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

    /// <summary>What the publication lets through while the connector runs; stored beside the position.</summary>
    public PublicationState? Publication
    {
        get => Volatile.Read(ref _publication);
        set => Volatile.Write(ref _publication, value);
    }

    /// <summary>Where positions are stored.</summary>
    public (string Topic, byte[] Key) Place => (_topic, _key);

    /// <summary>The records that store a position. The publication's state is among them when it is new, and now and
    /// then, so that both are found near the topic's end.</summary>
    public IEnumerable<SourceRecord> RecordsOf(SourceOffset offset)
    {
        yield return new SourceRecord(_topic, _key, offset.ToJson());
        if (Publication is not { } state || (ReferenceEquals(state, _written) && --_untilPublication > 0))
            yield break;
        (_written, _untilPublication) = (state, PositionsPerPublication);
        yield return new SourceRecord(_topic, _publicationKey, state.ToJson());
    }

    /// <summary>
    /// The newest committed position and publication, read from the topic's end backwards in growing steps; null for
    /// what this connector never stored.
    /// </summary>
    public async Task<StoredState> ReadAsync(Topics topics, CancellationToken cancellation)
    {
        await topics.EnsureCompactedAsync(_topic, cancellation);
        return await Task.Run(() => Read(cancellation), cancellation);
    }

    /// <summary>The same for who only looks: makes no topic.</summary>
    public Task<StoredState> PeekAsync(CancellationToken cancellation) =>
        Task.Run(() => Read(cancellation), cancellation);

    /// <summary>Tombstones take the place of what the connector has stored, if it has.</summary>
    public static async Task DeleteAsync(
        KafkaEndpoint kafka, ConnectorConfig config, CancellationToken cancellation)
    {
        using var producer = new ProducerBuilder<byte[], byte[]?>(
            new ProducerConfig(kafka.Client()) { Partitioner = Partitioner.Murmur2Random }) // as positions are placed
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

    /// <summary>The partitions' ends with what is not committed yet: our newest position may lie behind the open
    /// transaction of another connector.</summary>
    private static IEnumerable<TopicPartitionOffsetError> Ends(
        IAdminClient admin, TopicMetadata topic, CancellationToken cancellation)
    {
        var asked = topic.Partitions.Select(p => new TopicPartitionOffsetSpec
        {
            TopicPartition = new TopicPartition(topic.Topic, p.PartitionId),
            OffsetSpec = OffsetSpec.Latest(),
        });
        var options = new ListOffsetsOptions
        {
            RequestTimeout = Timeout,
            IsolationLevel = IsolationLevel.ReadUncommitted,
        };
        return admin.ListOffsetsAsync(asked, options).WaitAsync(cancellation).GetAwaiter().GetResult()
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

/// <summary>What the log knows of the connector.</summary>
internal sealed record StoredState(SourceOffset? Offset, PublicationState? Publication);
