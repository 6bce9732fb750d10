using Millrace.Broker.Partitions;
using Millrace.Core.Controller;
using Millrace.Core.Groups;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Simulation.Clients;

/// <summary>Checks that a leader or coordinator that was deposed before a request gives it no fatal error.</summary>
internal sealed class RefusalCheck(World world, Partition replica, LeaderEpoch epoch)
{
    /// <summary>Returns null unless the node wrongly believes that it leads the request's partition.</summary>
    public static RefusalCheck? Begin(World world, int node, IMessage request)
    {
        // Clients use sequences only with acks=all.
        if (!world.IsCluster || request is ProduceRequest { Acks: not -1 }
            || world.Nodes[node - 1].Broker is not { IsDead: false, IsReady: true } broker
            || ReplicaOf(broker.Topics, Route.Of(request)) is not { IsLeader: true } replica)
            return null;
        var isDeposed = replica.LeaderEpoch.Value < world.Leaders.NewestEpoch(replica.TopicId, replica.Id.Partition);
        return isDeposed ? new RefusalCheck(world, replica, replica.LeaderEpoch) : null;
    }

    public static List<ErrorCode> ErrorsOf(IMessage response, short version)
    {
        using var writer = new WireWriter { Errors = [] };
        response.Write(writer, version);
        return writer.Errors;
    }

    public void End(IMessage response, short version)
    {
        var leadsAgain = replica.IsLeader && replica.LeaderEpoch != epoch;
        foreach (var error in ErrorsOf(response, version).Where(error => IsFatal(error) && !leadsAgain))
            world.Fail($"{replica.Id}: the deposed leader of epoch {epoch.Value} has responded with {error}");
    }

    private static Partition? ReplicaOf(LocalReplicas topics, Route route)
    {
        return route.Kind switch
        {
            RouteKind.Leader => topics.Find(route.Name)?.Replica(route.Partition),
            RouteKind.GroupCoordinator => OfKey(topics.Find(TopicName.ConsumerOffsets)),
            RouteKind.TransactionCoordinator => OfKey(topics.Find(TopicName.TransactionState)),
            _ => null,
        };

        Partition? OfKey(HostedTopic? topic) => topic?.Replica(GroupPartition.For(route.Name, topic.PartitionCount));
    }

    /// <summary>Other nodes may pass on what the true transaction coordinator has said.</summary>
    private bool IsFatal(ErrorCode error) => replica.Id.Topic == TopicName.TransactionState
        ? error is ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch or ErrorCode.InvalidProducerIdMapping
            or ErrorCode.InvalidTxnState or ErrorCode.TransactionAbortable
        : error is ErrorCode.OutOfOrderSequence or ErrorCode.FencedInstanceId or ErrorCode.UnreleasedInstanceId;
}
