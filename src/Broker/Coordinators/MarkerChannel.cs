using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Core.Transactions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Coordinators;

/// <summary>The markers of one transaction on their way to its partitions.</summary>
/// <param name="Markers">The transaction and its outcome.</param>
/// <param name="CoordinatorEpoch">The epoch that the markers carry.</param>
/// <param name="IsAbandoned">Whether the sending core is gone, so that the markers are left to the next.</param>
/// <param name="Done">Gets null when all markers are committed, or else the coordinator epoch that fenced one.</param>
internal sealed record MarkerDelivery(
    TransactionMarkers Markers, int CoordinatorEpoch, Func<bool> IsAbandoned, Action<int?> Done);

/// <summary>
/// Delivers a coordinator's markers to the partitions' leaders: by a call on this node, else by WriteTxnMarkers.
/// 1. A partition is done when its marker is committed, it is deleted, or a higher producer epoch has ended the
/// transaction there. Other failures are retried with the current leader.
/// 2. A marker keeps its coordinator epoch, so a partition refuses it once a later coordinator has written there.
/// 3. A delivery ends on the loop, with no lock held, and after every attempt of it has ended.
/// </summary>
internal sealed class MarkerChannel(MarkerWriter local, BrokerChannels channels)
{
    private const int RetryMs = 100;

    private readonly BrokerBatches<Attempt, WriteTxnMarkersResponse> _remote =
        new(channels, ApiKey.WriteTxnMarkers, 2, Request, Complete);

    /// <summary>Starts a delivery. Thread-safe.</summary>
    public void Deliver(MarkerDelivery delivery)
    {
        Invariant.That(delivery.Markers.Partitions.Count > 0);
        var progress = new Progress(delivery);
        using var group = local.GroupFlushes(delivery.Markers.Partitions);
        foreach (var partition in delivery.Markers.Partitions)
            Write(progress, partition);
    }

    private void Write(Progress progress, TopicPartition partition)
    {
        var (markers, epoch, _, _) = progress.Delivery;
        var leader = channels.LeaderOf(partition.Topic, partition.Partition);
        if (leader is null)
            Post(ErrorCode.None);
        else if (leader == channels.NodeId)
            local.Write(partition, markers.Producer, new(markers.IsCommit, epoch), markers.RaisesEpoch, Post);
        else
            channels.Loop.Post(() => _remote.Add(leader.Value, new Attempt(progress.Delivery, partition, Ended)));

        void Post(ErrorCode error) => channels.Loop.Post(() => Ended(error));

        void Ended(ErrorCode error)
        {
            if (error is ErrorCode.None or ErrorCode.InvalidProducerEpoch)
                progress.End(fencedBy: null);
            else if (error == ErrorCode.TransactionCoordinatorFenced)
                ReadCoordinatorEpoch(leader!.Value, partition, markers.Producer.Id, Fenced);
            else
                RetryLater();
        }

        void Fenced(int by)
        {
            if (by > epoch)
                progress.End(by);
            else
                RetryLater();
        }

        void RetryLater() => channels.Loop.Schedule(channels.Loop.Steady + RetryMs, () =>
        {
            if (!progress.Delivery.IsAbandoned())
                Write(progress, partition);
        });
    }

    /// <summary>Reads the coordinator epoch of the producer's last marker in the partition; -1 if that fails.</summary>
    private void ReadCoordinatorEpoch(int leader, TopicPartition partition, long producerId, Action<int> then)
    {
        if (leader == channels.NodeId)
        {
            then(local.CoordinatorEpochOf(partition, producerId));
            return;
        }

        var request = new DescribeProducersRequest
        {
            Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }],
        };
        channels.Send<DescribeProducersResponse>(leader, ApiKey.DescribeProducers, 0, request, response => then(
            response?.Topics.SelectMany(topic => topic.Partitions).SelectMany(found => found.ActiveProducers)
                .FirstOrDefault(producer => producer.ProducerId == producerId)?.CoordinatorEpoch ?? -1));
    }

    private static WriteTxnMarkersRequest Request(List<Attempt> batch) => new()
    {
        Markers = [.. ByDelivery(batch).Select(attempts => new WriteTxnMarkersRequest.WritableTxnMarker
        {
            ProducerId = attempts.Key.Markers.Producer.Id,
            ProducerEpoch = attempts.Key.Markers.Producer.Epoch,
            TransactionResult = attempts.Key.Markers.IsCommit,
            CoordinatorEpoch = attempts.Key.CoordinatorEpoch,
            TransactionVersion = (sbyte)(attempts.Key.Markers.RaisesEpoch ? TransactionCoordinator.EpochsVersion : 0),
            Topics = [.. attempts.GroupBy(it => it.Partition.Topic, it => it.Partition.Partition).Select(topic =>
                new WriteTxnMarkersRequest.WritableTxnMarkerTopic { Name = topic.Key, PartitionIndexes = [.. topic] })],
        })],
    };

    /// <summary>Ends the attempts of a batch. The response has a result for each marker, in request order.</summary>
    private static void Complete(List<Attempt> batch, WriteTxnMarkersResponse? response)
    {
        foreach (var (index, attempts) in ByDelivery(batch).Index())
        {
            var errors = new Dictionary<TopicPartition, ErrorCode>();
            foreach (var topic in response?.Markers.ElementAtOrDefault(index)?.Topics ?? [])
                foreach (var partition in topic.Partitions)
                    errors[new TopicPartition(topic.Name, partition.PartitionIndex)] = partition.ErrorCode;
            foreach (var attempt in attempts)
                attempt.Ended(errors.GetValueOrDefault(attempt.Partition, ErrorCode.NetworkException));
        }
    }

    private static IEnumerable<IGrouping<MarkerDelivery, Attempt>> ByDelivery(List<Attempt> batch) =>
        batch.GroupBy(attempt => attempt.Delivery);

    private sealed record Attempt(MarkerDelivery Delivery, TopicPartition Partition, Action<ErrorCode> Ended);

    /// <summary>Counts the partitions of a delivery that are not done. Used on the loop.</summary>
    private sealed class Progress(MarkerDelivery delivery)
    {
        private int _open = delivery.Markers.Partitions.Count;
        private int? _fencedBy;

        public MarkerDelivery Delivery => delivery;

        public void End(int? fencedBy)
        {
            Invariant.That(_open > 0);
            if (_fencedBy is null || fencedBy > _fencedBy)
                _fencedBy = fencedBy;
            if (--_open == 0)
                delivery.Done(_fencedBy);
        }
    }
}
