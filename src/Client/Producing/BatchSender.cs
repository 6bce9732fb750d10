using Millrace.Base;
using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Client.Producing;

/// <summary>
/// Delivers sealed batches to their leaders, each exactly once and in order. After a failure it collects the responses
/// that are still due, looks up the leaders, and sends every unacknowledged batch again. Invariants:
/// 1. A request holds at most one batch of a partition, and a connection at most five requests, so the broker still
///    recognizes every batch that is sent again.
/// 2. A response counts only for the first unacknowledged batch of a partition; later batches depend on that one.
/// 3. Nothing is sent between a failure and the recovery from it.
/// </summary>
internal sealed class BatchSender(
    ClientSettings settings, string transactionalId, ProducerMetadata metadata, StallWatch watch, Action<Notice> log)
    : IDisposable
{
    /// <summary>From version 12 on, the broker adds partitions to the transaction itself (KIP-890).</summary>
    private const short ProduceVersion = 11;

    private const int RequestBytes = 1 << 20;

    private readonly Dictionary<BrokerEndpoint, BlockingLink> _links = [];
    private readonly List<(BlockingLink Link, List<(ProducerPartition, SealedBatch)> Batches)> _inFlight = [];
    private readonly HashSet<ProducerPartition> _active = [];
    private readonly HashSet<ProducerPartition> _tooLarge = [];
    private readonly HashSet<ProducerPartition> _retrying = [];
    private ClusterException? _failure;
    private ProducerRetries? _retries;

    /// <summary>Whether a request whose connection was lost may still be appended.</summary>
    public bool IsInDoubt { get; private set; }

    /// <inheritdoc cref="ProducerOptions.Appended"/>
    public Action<TopicPartition, long, int>? Appended { get; init; }

    private bool IsFailing => _failure is not null || _tooLarge.Count > 0;

    /// <summary>Notes that a partition has a new sealed batch.</summary>
    public void Add(ProducerPartition partition) => _active.Add(partition);

    /// <summary>Returns when every batch is sent, or with <paramref name="waitsForAcks"/>, acknowledged.</summary>
    /// <exception cref="ClusterException">A batch is refused, or delivery.timeout.ms has passed.</exception>
    public void Send(bool waitsForAcks, CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            while (_inFlight is [{ Link.HasResponse: true }, ..])
                Receive(cancellation);
            SendReady(cancellation);
            if (!IsFailing && _retrying.Count == 0
                && (waitsForAcks ? _active.Count == 0 : _active.All(p => p.Sent == p.Unacknowledged.Count)))
                return;
            if (_inFlight.Count > 0)
                Receive(cancellation);
            else
                Recover(cancellation);
        }
    }

    /// <summary>Waits for the responses that are due, and sends nothing.</summary>
    public void Drain(CancellationToken cancellation)
    {
        while (_inFlight.Count > 0)
            Receive(cancellation);
    }

    public void Dispose()
    {
        foreach (var link in _links.Values)
            link.Dispose();
    }

    private void SendReady(CancellationToken cancellation)
    {
        for (var hasSent = true; hasSent;)
        {
            hasSent = false;
            foreach (var led in _active.Where(partition => partition.IsReady).ToLookup(partition => partition.Leader))
            {
                if (led.Key is null)
                    Fail(ClusterException.Of(ErrorCode.LeaderNotAvailable, led.First().Topic.Name));
                if (IsFailing)
                    return;
                if (!_links.TryGetValue(led.Key!, out var link))
                    _links[led.Key!] = link = new BlockingLink(led.Key!, watch);
                if (!link.CanSend)
                    continue;
                SendRequest(link, led, cancellation);
                hasSent = true;
            }
        }
    }

    private void SendRequest(BlockingLink link, IEnumerable<ProducerPartition> ready, CancellationToken cancellation)
    {
        var batches = new List<(ProducerPartition Partition, SealedBatch Batch)>();
        var bytes = 0L;
        foreach (var partition in ready)
        {
            var batch = partition.Unacknowledged[partition.Sent];
            if (bytes > 0 && bytes + batch.Bytes.Length > RequestBytes)
                continue;
            bytes += batch.Bytes.Length;
            batches.Add((partition, batch));
            partition.Sent++;
        }

        var request = new ProduceRequest
        {
            TransactionalId = transactionalId,
            Acks = -1,
            TimeoutMs = (int)settings.RequestTimeout.TotalMilliseconds,
        };
        foreach (var topic in batches.GroupBy(it => it.Partition.Topic))
        {
            request.TopicData.Add(new() { Name = topic.Key.Name });
            foreach (var (partition, batch) in topic)
                request.TopicData[^1].PartitionData.Add(new() { Index = partition.Index, Records = new(batch.Bytes) });
        }

        try
        {
            link.Send(ApiKey.Produce, request, ProduceVersion, cancellation);
            _inFlight.Add((link, batches));
        }
        catch (ClusterUnreachableException e)
        {
            Lose(link, e);
        }
    }

    /// <summary>Waits for the response to the oldest request.</summary>
    private void Receive(CancellationToken cancellation)
    {
        var (link, batches) = _inFlight[0];
        ProduceResponse response;
        try
        {
            response = link.Receive<ProduceResponse>(cancellation);
        }
        catch (ClusterUnreachableException e)
        {
            Lose(link, e);
            return;
        }

        _inFlight.RemoveAt(0);
        var results = response.Responses
            .SelectMany(topic => topic.PartitionResponses, (topic, result) => (topic, result))
            .ToLookup(it => (it.topic.Name, it.result.Index), it => it.result);
        foreach (var (partition, batch) in batches)
        {
            var result = results[(partition.Topic.Name, partition.Index)].FirstOrDefault();
            if (partition.Unacknowledged[0] == batch)
                Complete(partition, result?.ErrorCode ?? ErrorCode.UnknownServerError, result?.ErrorMessage,
                    result?.BaseOffset ?? -1);
        }
    }

    private void Complete(ProducerPartition partition, ErrorCode error, string? message, long offset)
    {
        if (error is ErrorCode.None or ErrorCode.DuplicateSequenceNumber)
        {
            Appended?.Invoke(new(partition.Topic.Name, partition.Index), error == ErrorCode.None ? offset : -1,
                partition.Unacknowledged[0].Records.Count);
            partition.Acknowledge();
            if (partition.Unacknowledged.Count == 0)
                _active.Remove(partition);
            if (_retrying.Remove(partition) && _retrying.Count == 0)
                _retries = null;
            IsInDoubt &= _active.Count > 0;
        }
        else if (error is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge
            && partition.Unacknowledged[0].Records.Count > 1)
        {
            _tooLarge.Add(partition);
        }
        else
        {
            Fail(ClusterException.Of(error, partition.Topic.Name, message,
                needs: NeededPermission.OnTopic("Write", partition.Topic.Name)));
        }
    }

    private void Lose(BlockingLink link, ClusterUnreachableException error)
    {
        IsInDoubt |= _inFlight.RemoveAll(request => request.Link == link) > 0 || error.WasSent;
        Fail(error);
    }

    /// <summary>Records a failure. One that is not retriable is kept, because it ends the transaction.</summary>
    private void Fail(ClusterException error) => _failure = _failure is { IsRetriable: false } ? _failure : error;

    /// <summary>Prepares to send every unacknowledged batch again. No request is in flight.</summary>
    private void Recover(CancellationToken cancellation)
    {
        if (!IsFailing)
            throw new InvalidOperationException("The sender has batches that are neither in flight nor failed.");
        foreach (var partition in _tooLarge)
            partition.SplitFirst();
        _tooLarge.Clear();
        foreach (var partition in _active)
            partition.Sent = 0;
        while (_failure is { } failure)
        {
            _retrying.UnionWith(_active);
            (_retries ??= new ProducerRetries(settings, log)).Pause(failure, cancellation);
            _failure = null;
            try
            {
                metadata.RefreshLeaders(_active.Select(partition => partition.Topic).Distinct(), cancellation);
            }
            catch (ClusterException e)
            {
                Fail(e);
            }
        }
    }
}
