using System.Net.Sockets;
using Confluent.Kafka;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using ErrorCode = Millrace.Protocol.ErrorCode;

namespace Millrace.Connect.Runtime.Io;

/// <summary>
/// The connector's Kafka transactions, spoken on the wire: records go straight into the batches that are sent, because
/// a general client costs several times as much as making the record. Whoever opens last owns the connector's
/// transactional id: the broker ends what an earlier owner left open and refuses it from then on. Calls block; made by
/// one thread at a time. A broker that fails ends the attempt; the next one begins at the stored position.
/// </summary>
internal sealed class WireProducer(KafkaEndpoint kafka, ConnectorConfig config, Action<Notice> log) : IDisposable
{
    private const int FullBatch = 900_000; // below the usual max.message.bytes
    private const int SmallBatch = 64 * 1024; // costs less as a part of another

    /// <summary>Kafka's limit of five is for producers that send again, which this one never does.</summary>
    private const int MostInFlight = 32;

    private const int RequestTimeoutMs = 30_000;
    private static readonly TimeSpan AwayPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(2);

    private readonly string _transactionalId = $"millrace-connect-{config.Name}-{config.String("topic.prefix")}";
    private readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(config.Int("transaction.timeout.ms"));
    private readonly EncodedHeaders _headers = new();
    private readonly Brokers _brokers = new(kafka);
    private readonly Dictionary<string, PartitionBatch[]> _topics = new(StringComparer.Ordinal);
    private readonly HashSet<PartitionBatch> _added = [];
    private (string Topic, PartitionBatch[] Partitions) _last = ("", []); // where most records go, too
    private BrokerConnection? _coordinator;
    private long _producerId;
    private short _epoch;
    private int _keyless;
    private DateTime _begun;

    /// <summary>Fences whoever wrote for this connector before; waits for a broker that is away.</summary>
    public void Open(CancellationToken cancellation)
    {
        for (var isTold = false; ; cancellation.WaitHandle.WaitOne(AwayPause))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                _coordinator = Guarded(() => _brokers.CoordinatorOf(_transactionalId, cancellation), cancellation);
                break;
            }
            catch (KafkaException e) when (e.Error.Code == Confluent.Kafka.ErrorCode.Local_Transport)
            {
                _brokers.Forget();
                if (!isTold)
                    log($"no Kafka broker answers at {kafka.BootstrapServers.As("kafka_bootstrap_servers")} as "
                        + $"security.protocol="
                        + $"{config.String("security.protocol").As("config")} has it; trying again: "
                        + $"{e.Error.Reason.As("e_error_reason")}");
                isTold = true;
            }
        }
        var request = new InitProducerIdRequest
        {
            TransactionalId = _transactionalId,
            TransactionTimeoutMs = (int)_timeout.TotalMilliseconds,
        };
        var answer = Guarded(() => Brokers.Retry(
            () => _coordinator.Call<InitProducerIdResponse>(ApiKey.InitProducerId, request, 4),
            response => response.ErrorCode, cancellation), cancellation);
        Check(answer.ErrorCode);
        (_producerId, _epoch) = (answer.ProducerId, answer.ProducerEpoch);
    }

    /// <summary>Puts a record into its batch, which is sent when it is full.</summary>
    /// <param name="record">Copied.</param>
    /// <param name="nowMs">Its timestamp, if it has none of its own.</param>
    /// <param name="cancellation">Ends the wait for room.</param>
    public void Produce(in SourceRecord record, long nowMs, CancellationToken cancellation)
    {
        if (!ReferenceEquals(record.Topic, _last.Topic))
            _last = (record.Topic, PartitionsOf(record.Topic, cancellation));
        Produce(record.Encoded(_headers, 0, nowMs), record.Partition, _last.Partitions, cancellation);
    }

    /// <summary>Sends a batch as it is, if the topic has one partition; else each record goes where its
    /// key belongs.</summary>
    public void Produce(TopicBatch batch, CancellationToken cancellation)
    {
        var partitions = PartitionsOf(batch.Topic, cancellation);
        if (partitions.Length == 1 && batch.Records.SizeInBytes is > SmallBatch and <= FullBatch)
        {
            if (partitions[0].Records.Count > 0)
                SendFull(partitions[0], partitions[0].Records, cancellation);
            SendFull(partitions[0], batch.Records, cancellation);
            return;
        }
        foreach (var record in batch.Records.Appended)
            Produce(record, null, partitions, cancellation);
    }

    /// <summary>
    /// Begins the transaction at its coordinator, unless that is done: with the partitions that have records, and
    /// that of a record which is yet to come.
    /// </summary>
    public void Begin(string topic, byte[] key, CancellationToken cancellation)
    {
        if (_added.Count > 0)
            return;
        var partitions = PartitionsOf(topic, cancellation);
        Guarded(() =>
        {
            AddToTransaction([.. Filled(), partitions[Murmur2.PartitionOf(key, partitions.Length)]], cancellation);
            return true;
        }, cancellation);
    }

    /// <summary>Returns when all that was produced since the last time is on stable storage, and visible.
    /// </summary>
    public void Commit(CancellationToken cancellation) => Guarded(() =>
    {
        var filled = Filled();
        AddToTransaction(filled, cancellation);
        foreach (var partition in filled)
            Send(partition, partition.Records, cancellation);
        _keyless++;
        foreach (var leader in _brokers.Leaders)
        {
            while (leader.Awaited > 0)
                Receive(leader);
        }
        return EndTransaction(isCommitted: true, cancellation);
    }, cancellation);

    /// <summary>Ends an open transaction, so that readers of committed records don't wait for its timeout.</summary>
    public void Abort()
    {
        if (_added.Count == 0)
            return;
        using var patience = new CancellationTokenSource(StopPatience);
        try
        {
            Guarded(() =>
            {
                foreach (var leader in _brokers.Leaders)
                {
                    while (leader.Awaited > 0)
                        leader.Receive<ProduceResponse>(); // What came after the end would stay open for good.
                }
                return EndTransaction(isCommitted: false, patience.Token);
            }, patience.Token);
        }
        catch (Exception e) when (e is KafkaException or ConnectorException or OperationCanceledException)
        {
            // The broker ends it after transaction.timeout.ms, or when the connector comes back.
        }
    }

    public void Dispose()
    {
        foreach (var partition in _topics.Values.SelectMany(partitions => partitions))
            partition.Dispose();
        _brokers.Dispose();
    }

    private void Produce(
        in Record record, int? partition, PartitionBatch[] partitions, CancellationToken cancellation)
    {
        var to = partitions[partition is { } chosen ? chosen % partitions.Length
            : record.HasKey ? Murmur2.PartitionOf(record.Key, partitions.Length) : _keyless % partitions.Length];
        var size = record.Key.Length + record.Value.Length + record.HeaderBytes.Length;
        if (to.Records.Count > 0 && to.Records.SizeInBytes + size > FullBatch)
            SendFull(to, to.Records, cancellation);
        to.Records.Append(record with { OffsetDelta = to.Records.Count });
    }

    /// <summary>On its own, so that only a full batch makes a closure.</summary>
    private void SendFull(PartitionBatch partition, RecordBatchBuilder records, CancellationToken cancellation) =>
        Guarded(() => Send(partition, records, cancellation), cancellation);

    private List<PartitionBatch> Filled() =>
        [.. _topics.Values.SelectMany(partitions => partitions).Where(partition => partition.Records.Count > 0)];

    private PartitionBatch[] PartitionsOf(string topic, CancellationToken cancellation)
    {
        if (!_topics.TryGetValue(topic, out var partitions))
        {
            _topics[topic] = partitions = Guarded(() => _brokers.LeadersOf(topic, cancellation), cancellation)
                .Select((leader, index) => new PartitionBatch(topic, index, leader, config.Compression())).ToArray();
        }
        return partitions;
    }

    private bool EndTransaction(bool isCommitted, CancellationToken cancellation)
    {
        var answer = Brokers.Retry(() => _coordinator!.Call<EndTxnResponse>(ApiKey.EndTxn, new EndTxnRequest
        {
            TransactionalId = _transactionalId,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Committed = isCommitted,
        }, 4), response => response.ErrorCode, cancellation);
        Check(answer.ErrorCode);
        _added.Clear();
        return true;
    }

    private bool Send(PartitionBatch partition, RecordBatchBuilder records, CancellationToken cancellation)
    {
        AddToTransaction([partition], cancellation);
        while (partition.Leader.Awaited >= (partition.Leader.Expires ? 1 : MostInFlight))
            Receive(partition.Leader);
        (records.ProducerId, records.ProducerEpoch, records.BaseSequence) = (_producerId, _epoch, partition.Sequence);
        partition.Leader.Send(ApiKey.Produce, new ProduceRequest
        {
            TransactionalId = _transactionalId,
            Acks = -1,
            TimeoutMs = RequestTimeoutMs,
            TopicData =
            [
                new()
                {
                    Name = partition.Topic,
                    PartitionData =
                    [
                        new()
                        {
                            Index = partition.Partition,
                            Records = new RecordData(records.BuildMemory()),
                        },
                    ],
                },
            ],
        }, 11);
        partition.Advance(records.Count);
        records.Clear();
        return true;
    }

    private void AddToTransaction(IReadOnlyList<PartitionBatch> partitions, CancellationToken cancellation)
    {
        var added = partitions.Where(_added.Add).ToList();
        if (added.Count == 0)
            return;
        if (added.Count == _added.Count)
            _begun = DateTime.UtcNow;
        var answer = Brokers.Retry(() => _coordinator!.Call<AddPartitionsToTxnResponse>(ApiKey.AddPartitionsToTxn,
            new AddPartitionsToTxnRequest
            {
                V3AndBelowTransactionalId = _transactionalId,
                V3AndBelowProducerId = _producerId,
                V3AndBelowProducerEpoch = _epoch,
                V3AndBelowTopics =
                [
                    .. added.GroupBy(p => p.Topic).Select(topic => new AddPartitionsToTxnRequest.Topic
                    {
                        Name = topic.Key,
                        Partitions = [.. topic.Select(p => p.Partition)],
                    }),
                ],
            }, 3), ErrorOf, cancellation);
        Check(ErrorOf(answer), added[0].Topic);

        static ErrorCode ErrorOf(AddPartitionsToTxnResponse response) => response.ResultsByTopicV3AndBelow
            .SelectMany(topic => topic.ResultsByPartition).Select(partition => partition.PartitionErrorCode)
            .FirstOrDefault(error => error is not (ErrorCode.None or ErrorCode.OperationNotAttempted));
    }

    private void Receive(BrokerConnection broker)
    {
        var topic = broker.Receive<ProduceResponse>().Responses[0];
        Check(topic.PartitionResponses[0].ErrorCode, topic.Name, topic.PartitionResponses[0].ErrorMessage);
    }

    private void Check(ErrorCode code, string topic = "", string? message = null)
    {
        var isRefused = code is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch;
        if (isRefused && _added.Count > 0 && DateTime.UtcNow - _begun >= _timeout)
            throw new KafkaException(new Error(Confluent.Kafka.ErrorCode.Local_TimedOut, "the broker ended a "
                + $"transaction that took longer than transaction.timeout.ms={_timeout.TotalMilliseconds}"));
        if (isRefused)
            throw new ConnectorException($"another instance of connector '{config.Name}' has taken over",
                "run it once only, or give the other another name");
        Brokers.Check(code, message, topic);
    }

    /// <summary>A lost connection is the broker's failure, not the database's. At a stop the step may end in order: a
    /// transaction can be aborted only on connections that work.</summary>
    private T Guarded<T>(Func<T> step, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        using var late = new CancellationTokenSource();
        using var abort = late.Token.Register(_brokers.Abort);
        using var grace = cancellation.Register(() => late.CancelAfter(StopPatience));
        try
        {
            return step();
        }
        catch (Exception e) when (e is SocketException or IOException or ObjectDisposedException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new KafkaException(new Error(Confluent.Kafka.ErrorCode.Local_Transport,
                "the connection to a Kafka broker is lost: " + e.Message), e);
        }
    }
}
