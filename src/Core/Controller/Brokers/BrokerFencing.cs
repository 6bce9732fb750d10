using Millrace.Core.Controller.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller.Brokers;

/// <summary>
/// Fences and unfences brokers by their heartbeats, and runs controlled shutdowns. Each change of a broker comes in one
/// decision with the changes of its partitions, and visits no other partition.
/// </summary>
internal sealed class BrokerFencing(BrokerSessions sessions, ReplicaIndex index)
{
    private readonly StalledBrokers _stalled = new(sessions, index);

    public BrokerHeartbeatResponse Heartbeat(BrokerHeartbeatRequest request, long logEnd, Decision decision)
    {
        var id = request.BrokerId;
        if (decision.Image.Brokers.Find(id) is not { } broker)
            return new BrokerHeartbeatResponse { ErrorCode = ErrorCode.BrokerIdNotRegistered };
        if (broker.Epoch != request.BrokerEpoch)
            return new BrokerHeartbeatResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };

        var responsiveness = (Responsiveness)request.Responsiveness;
        sessions.Renew(id, request.CurrentMetadataOffset, responsiveness);
        var hasLogs = decision.Logs!.Note(request);
        if (broker.Without(request.OfflineLogDirs) is { } failure)
        {
            decision.Add(failure);
            SettlePartitions(id, decision);
            broker = decision.Image.Brokers.Find(id)!;
        }

        var isCaughtUp = request.CurrentMetadataOffset >= broker.Epoch;
        var isStalled = responsiveness == Responsiveness.Stalled;
        if (isStalled)
            _stalled.Relieve(id, decision);
        var staysOut = isStalled || (broker.IsFenced && responsiveness == Responsiveness.Recovering);

        // A stalled broker's WantFence is meant for controllers of release 0.6.0, which know no stalls.
        var wantsFence = (request.WantFence && !isStalled) || request.OfflineLogDirs.Exists(broker.LogDirs.Contains)
            || (staysOut && _stalled.IsDispensable(id, decision));
        var mayStop = request.WantShutDown && (broker.IsFenced || HandOver(broker, logEnd, decision));
        if (!broker.IsFenced && (mayStop || wantsFence))
            Fence([id], decision);
        else if (broker is { IsFenced: true, IsStopping: false } && isCaughtUp && !wantsFence && !request.WantShutDown)
            Unfence(broker, decision);
        else if (hasLogs)
            ElectLeaderless(id, decision);
        if (mayStop)
            sessions.End(id);
        return new BrokerHeartbeatResponse
        {
            IsCaughtUp = isCaughtUp,
            IsFenced = decision.Image.Brokers.Find(id)!.IsFenced,
            ShouldShutDown = mayStop,
        };
    }

    public void FenceExpired(Decision decision) => Fence(Expired(decision.Image.Brokers) ?? [], decision);

    /// <summary>
    /// The unfenced brokers without a session; null while another one may have died with them. Brokers that fail
    /// together must leave the ISR together. Otherwise the dead ones count for its minimum, and the first is not
    /// eligible.
    /// </summary>
    public List<int>? Expired(BrokersImage brokers)
    {
        List<int> expired = [.. brokers.Unfenced.Where(id => !sessions.IsAlive(id))];
        var isInDoubt = expired.Count > 0
            && brokers.Unfenced.Any(id => expired.TrueForAll(dead => sessions.MayHaveDiedWith(id, dead)));
        return isInDoubt ? null : expired;
    }

    /// <summary>Fences all the brokers before any election, so that none of them is elected.</summary>
    /// <param name="first">Changes partitions after the brokers are fenced and before they are settled.</param>
    public void Fence(IReadOnlyList<int> brokers, Decision decision, Action? first = null)
    {
        foreach (var id in brokers)
            decision.Add(Change(decision.Image.Brokers.Find(id)!, fenced: 1));
        first?.Invoke();
        foreach (var id in brokers)
            SettlePartitions(id, decision);
    }

    /// <summary>Removes a registration. Its replicas stay assigned, as those of a fenced broker do.</summary>
    public UnregisterBrokerResponse Unregister(UnregisterBrokerRequest request, Decision decision)
    {
        if (decision.Image.Brokers.Find(request.BrokerId) is not { } broker)
        {
            return new UnregisterBrokerResponse
            {
                ErrorCode = ErrorCode.BrokerIdNotRegistered,
                ErrorMessage = $"Broker {request.BrokerId} is not registered.",
            };
        }

        decision.Add(new UnregisterBrokerRecord { BrokerId = broker.Id, BrokerEpoch = broker.Epoch });
        SettlePartitions(broker.Id, decision);
        return new UnregisterBrokerResponse { ErrorMessage = null };
    }

    /// <summary>
    /// Moves a stopping broker's partitions to others. Returns true once every unfenced broker knows the new leaders,
    /// so that no client is sent to the stopped one.
    /// </summary>
    private bool HandOver(BrokerImage broker, long logEnd, Decision decision)
    {
        if (!broker.IsStopping)
        {
            decision.Add(Change(broker, stopping: 1));
            SettlePartitions(broker.Id, decision);
        }

        var offset = sessions.HandoverOffset(broker.Id, logEnd + decision.RecordCount - 1);
        return decision.Image.Brokers.Unfenced.All(id => sessions.HasApplied(id, offset));
    }

    private void Unfence(BrokerImage broker, Decision decision)
    {
        decision.Add(Change(broker, fenced: -1));
        ElectLeaderless(broker.Id, decision);
    }

    private void ElectLeaderless(int broker, Decision decision)
    {
        foreach (var (topic, number) in index.Of(broker, decision.Image.Topics))
        {
            if (!decision.Partition(topic, number).HasLeader)
                decision.Settle(topic, number);
        }
    }

    private void SettlePartitions(int broker, Decision decision)
    {
        foreach (var (topic, number) in index.Of(broker, decision.Image.Topics))
            decision.Settle(topic, number);
    }

    private static BrokerRegistrationChangeRecord Change(BrokerImage broker, sbyte fenced = 0, sbyte stopping = 0) =>
        new() { BrokerId = broker.Id, BrokerEpoch = broker.Epoch, Fenced = fenced, InControlledShutdown = stopping };
}
