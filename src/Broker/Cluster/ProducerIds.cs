using Millrace.Base;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Hands out producer ids from blocks that the controller allocates. No id is used twice: after a crash the rest of the
/// block is skipped.
/// </summary>
internal sealed class ProducerIds(IControllerChannel controller, NodeMetadata metadata)
{
    private readonly Lock _lock = new();
    private List<Action<long, ErrorCode>>? _waiting; // one for each connection; null unless a block is requested
    private long _next;
    private long _end;

    /// <summary>A lower id may have had epochs that a restore has made the cluster forget.</summary>
    public long FirstTrusted => metadata.FirstProducerId;

    /// <summary>
    /// Calls <paramref name="use"/> with a new id, at once or after the controller has allocated a block. If that
    /// fails, it gets -1 and a retriable error for the client.
    /// </summary>
    public void Next(Action<long, ErrorCode> use)
    {
        long id;
        lock (_lock)
        {
            id = _next < _end ? _next++ : -1;
            if (id < 0 && _waiting is not null)
            {
                _waiting.Add(use);
                return;
            }

            if (id < 0)
                _waiting = [use];
        }

        if (id >= 0)
            use(id, ErrorCode.None);
        else
            controller.Send<AllocateProducerIdsResponse>(
                ApiKey.AllocateProducerIds,
                new AllocateProducerIdsRequest { BrokerId = metadata.NodeId, BrokerEpoch = metadata.BrokerEpoch },
                OnAllocated);
    }

    private void OnAllocated(AllocateProducerIdsResponse block)
    {
        List<Action<long, ErrorCode>> waiting;
        lock (_lock)
        {
            (waiting, _waiting) = (_waiting!, null);
            if (block.ErrorCode == ErrorCode.None)
            {
                Invariant.That(block.ProducerIdStart >= _end && block.ProducerIdLen > 0);
                (_next, _end) = (block.ProducerIdStart, block.ProducerIdStart + block.ProducerIdLen);
            }
        }

        foreach (var use in waiting)
        {
            if (block.ErrorCode == ErrorCode.None)
                Next(use);
            else if (block.ErrorCode == ErrorCode.KafkaStorageError)
                use(-1, block.ErrorCode);
            else
                use(-1, ErrorCode.CoordinatorLoadInProgress);
        }
    }
}
