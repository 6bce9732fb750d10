using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller.Brokers;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Registers this broker with the active controller and keeps its session by heartbeats (KIP-631). It runs on the
/// controller's loop, with one request in flight.
/// 1. A heartbeat reports only metadata that has been published, so the broker is unfenced only when it can serve.
/// 2. A new controller gets a heartbeat at once, because it may grant only a short session.
/// </summary>
/// <param name="registration">Null on a node that is no broker, whose heartbeats only report its offset.</param>
internal sealed class BrokerLifecycle(
    QuorumSession session, ClusterSettings settings, IMetadataLog log, ControllerChannel controller,
    PublishingQueue published, LogDirs directories, BrokerRegistrationRequest? registration)
{
    private const int RetryMs = 250;
    private const int HeartbeatTimeoutMs = 2000;

    private bool _isInFlight;
    private Instant _dueAt;
    private Instant? _duplicateSince;
    private (MetadataLeader? To, Offset End, bool WantFence, bool WantShutDown, int Offline, int Problems) _reported;
    private int _reportedLogs;
    private Responsiveness _reportedResponsiveness;

    public required NodeProblems Problems { get; init; }

    public required LogReports Logs { get; init; }

    /// <summary>The broker epoch; null until the broker is registered.</summary>
    public long? Epoch { get; private set; }

    /// <summary>Whether the controller has moved this broker's partitions and lets it stop.</summary>
    public bool MayShutDown { get; private set; }

    /// <summary>Sends what is due. Call many times a second.</summary>
    public void Tick(bool wantFence, bool wantShutDown, Responsiveness responsiveness)
    {
        if (_isInFlight || MayShutDown || log.Leader is null)
            return;
        var isDue = session.Clock.Steady >= _dueAt;
        if (registration is not null && Epoch is null)
        {
            if (isDue)
                Send<BrokerRegistrationResponse>(ApiKey.BrokerRegistration, registration, RetryMs, OnRegistration);
            return;
        }

        // New metadata is reported at once, because a stopping broker waits until all others have it.
        var offline = directories.Several is null ? 0 : directories.OfflineIds.Count;
        var report = (log.Leader, published.PublishedEnd, wantFence, wantShutDown, offline, Problems.Version);
        if (!isDue && report == _reported && Logs.Version == _reportedLogs && responsiveness == _reportedResponsiveness)
            return;
        _reported = report;
        _reportedLogs = Logs.Version;
        _reportedResponsiveness = responsiveness;
        var heartbeat = new BrokerHeartbeatRequest
        {
            BrokerId = settings.NodeId,
            BrokerEpoch = Epoch ?? -1,
            CurrentMetadataOffset = report.PublishedEnd.Value - 1,
            WantFence = wantFence,
            WantShutDown = wantShutDown,
            Responsiveness = (sbyte)responsiveness,
            OfflineLogDirs = directories.OfflineIds,
            ReplicaLogs = Logs.Current,
            Problems = Problems.ToJson(settings.NodeId),
        };
        Send<BrokerHeartbeatResponse>(
            ApiKey.BrokerHeartbeat, heartbeat, wantShutDown ? 0 : settings.HeartbeatIntervalMs, OnHeartbeat);
    }

    private void Send<TResponse>(ApiKey key, IMessage request, int nextInMs, Action<TResponse> done)
    {
        (_isInFlight, _dueAt) = (true, session.Clock.Steady + nextInMs);
        controller.Send(
            ControllerCall.Of(key, request),
            response => session.Run(() =>
            {
                _isInFlight = false;
                done((TResponse)response);
            }),
            HeartbeatTimeoutMs);
    }

    private void OnRegistration(BrokerRegistrationResponse response)
    {
        var now = session.Clock.Steady;
        if (response.ErrorCode == ErrorCode.None)
        {
            (Epoch, _dueAt) = (response.BrokerEpoch, now);
        }
        else if (response.ErrorCode == ErrorCode.DuplicateBrokerRegistration)
        {
            // The other process may be this node's predecessor, whose session has yet to expire.
            _duplicateSince ??= now;
            if (now >= _duplicateSince.Value + (3L * settings.SessionTimeoutMs))
                session.Fail(BrokerRegistrations.Explain(response.ErrorCode, registration!));
        }
        else if (response.ErrorCode == ErrorCode.RequestTimedOut)
        {
            _duplicateSince = null;
        }
        else
        {
            session.Fail(BrokerRegistrations.Explain(response.ErrorCode, registration!));
        }
    }

    private void OnHeartbeat(BrokerHeartbeatResponse response)
    {
        MayShutDown = response is { ErrorCode: ErrorCode.None, ShouldShutDown: true };

        // Once the node has published its registration, only the metadata can say that it is lost: a deposed controller
        // may report that too.
        if (response.ErrorCode is ErrorCode.StaleBrokerEpoch or ErrorCode.BrokerIdNotRegistered
            && published.PublishedEnd == Offset.Zero)
            Epoch = null;
    }
}
