using Millrace.Core.Controller.Partitions;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller.Brokers;

/// <summary>
/// Handles BrokerRegistration (KIP-631). A registration starts fenced, so a restarted broker gives up every partition
/// that it led, and leads again only in a new leader epoch.
/// </summary>
internal sealed class BrokerRegistrations(
    string clusterId, BrokerSessions sessions, BrokerFencing fencing, ReplicaIndex index)
{
    /// <summary>What is known of a restarted broker's logs.</summary>
    private enum Logs
    {
        /// <summary>They are as the last registered process closed them.</summary>
        Whole,

        /// <summary>They look as after a crash, and so does a snapshot of the last run.</summary>
        Unproven,

        /// <summary>They may lack what the last registered process wrote.</summary>
        Restored,
    }

    /// <summary>The message for a refused registration, whose response has only an error code.</summary>
    public static string Explain(ErrorCode error, BrokerRegistrationRequest request) => error switch
    {
        ErrorCode.InconsistentClusterId =>
            $"Node {request.BrokerId} belongs to cluster {request.ClusterId}, but the controller to another cluster. "
            + "Correct controller.quorum.voters, or give the node another data directory.",
        ErrorCode.ClusterAuthorizationFailed =>
            "The controller denies this node ClusterAction on the cluster. Add the principal that it has on the "
            + "controller listener to super.users on every node; the controller's log names it.",
        ErrorCode.DuplicateBrokerRegistration =>
            $"Another running node has node.id {request.BrokerId}. Give each node its own node.id, or stop the other.",
        ErrorCode.UnsupportedVersion =>
            $"Node {request.BrokerId} does not support the cluster's feature levels. Upgrade Millrace on this node.",
        ErrorCode.InvalidRegistration =>
            $"The registration of node {request.BrokerId} needs a node id of at least 0, a listener and a directory.",
        _ => $"The controller refused the registration of node {request.BrokerId}: {error}.",
    };

    public BrokerRegistrationResponse Register(BrokerRegistrationRequest request, long logEnd, Decision decision)
    {
        var former = decision.Image.Brokers.Find(request.BrokerId);
        if (Refusal(request, former, decision.Image.Features) is { } error)
            return new BrokerRegistrationResponse { ErrorCode = error };
        if (former?.Registration.IncarnationId == request.IncarnationId)
            return new BrokerRegistrationResponse { BrokerEpoch = former.Epoch };

        List<int> dead = [];
        if (former is { IsFenced: false })
        {
            // The broker repeats its request. It waits at most until the sessions of silent brokers end.
            sessions.Expire(former.Id);
            if (fencing.Expired(decision.Image.Brokers) is not { } expired)
                return new BrokerRegistrationResponse { ErrorCode = ErrorCode.RequestTimedOut };
            dead = expired.FindAll(id => id != former.Id);
        }

        var logs = Judge(request, former);
        var epoch = logEnd + decision.RecordCount;
        decision.Add(Record(request, epoch, decision.Image.Features));
        sessions.Start(request.BrokerId);
        fencing.Fence(dead, decision, first: () =>
        {
            foreach (var (topic, number) in index.Of(request.BrokerId, decision.Image.Topics))
                decision.Change(topic, number, AfterRestart(decision.Partition(topic, number), request, logs));
        });
        return new BrokerRegistrationResponse { BrokerEpoch = epoch };
    }

    private Logs Judge(BrokerRegistrationRequest request, BrokerImage? former)
    {
        // Release 0.2.0 reports no logs that could be compared, so its word is taken. 0 means that it names no epoch.
        if (request.FormerIncarnations is not { } incarnations)
        {
            var isCurrent = request.PreviousBrokerEpoch == 0 || request.PreviousBrokerEpoch >= (former?.Epoch ?? 0);
            return isCurrent ? Logs.Whole : Logs.Unproven;
        }

        if (former is null || !incarnations.Contains(former.Registration.IncarnationId))
            return Logs.Restored;
        if (request.WasCleanShutdown)
            return Logs.Whole;

        // A node flushes the metadata before it reports having it.
        return request.StoredMetadataOffset < sessions.MetadataOffset(former.Id) ? Logs.Restored : Logs.Unproven;
    }

    private ErrorCode? Refusal(BrokerRegistrationRequest request, BrokerImage? former, FeaturesImage features)
    {
        if (request.ClusterId != clusterId)
            return ErrorCode.InconsistentClusterId;
        if (request.BrokerId < 0 || request.Listeners.Count == 0
            || request.LogDirs.TrueForAll(id => id == PartitionImage.UnassignedDirectory))
            return ErrorCode.InvalidRegistration;
        if (request.Features.Exists(feature => features.Levels.TryGetValue(feature.Name, out var level)
            && (level < feature.MinSupportedVersion || level > feature.MaxSupportedVersion)))
            return ErrorCode.UnsupportedVersion;
        return former is not null && sessions.IsAlive(request.BrokerId) && !IsSameNode(request, former)
            ? ErrorCode.DuplicateBrokerRegistration
            : null;
    }

    /// <summary>
    /// A process that holds a directory's lock and the same addresses proves that the former one has ended, so it
    /// need not wait for that one's session. The addresses tell a restart from a copy of the directory.
    /// </summary>
    private static bool IsSameNode(BrokerRegistrationRequest request, BrokerImage former) =>
        former.LogDirs.Any(request.LogDirs.Contains)
        && former.Registration.EndPoints.Select(it => (it.Name, it.Host, it.Port))
            .SequenceEqual(request.Listeners.Select(it => (it.Name, it.Host, it.Port)));

    /// <summary>A replica in another directory is lost, unless the broker says that such directories are only offline.
    /// </summary>
    private static PartitionImage AfterRestart(PartitionImage partition, BrokerRegistrationRequest request, Logs logs)
    {
        var broker = request.BrokerId;
        var directory = partition.DirectoryOf(broker);
        if (!request.LogDirs.Contains(directory) && !PartitionImage.IsReserved(directory)
            && !request.LogDirs.Contains(PartitionImage.UnassignedDirectory))
            return PartitionRules.Lose(partition, broker);
        return logs == Logs.Whole ? partition : PartitionRules.Doubt(partition, broker, logs == Logs.Restored);
    }

    private static RegisterBrokerRecord Record(BrokerRegistrationRequest request, long epoch, FeaturesImage features) =>
        new()
        {
            BrokerId = request.BrokerId,
            IncarnationId = request.IncarnationId,
            BrokerEpoch = epoch,
            EndPoints = request.Listeners.ConvertAll(it => new RegisterBrokerRecord.BrokerEndpoint
            {
                Name = it.Name, Host = it.Host, Port = it.Port, SecurityProtocol = it.SecurityProtocol,
            }),
            Features = request.Features.Count == 0
                ? features.AsSupported()
                : request.Features.ConvertAll(it => new RegisterBrokerRecord.BrokerFeature
                {
                    Name = it.Name,
                    MinSupportedVersion = it.MinSupportedVersion,
                    MaxSupportedVersion = it.MaxSupportedVersion,
                }),
            Rack = request.Rack,
            Fenced = true,
            LogDirs = request.LogDirs.FindAll(id => id != PartitionImage.UnassignedDirectory),
        };
}
