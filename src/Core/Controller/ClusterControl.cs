using Millrace.Core.Configs;
using Millrace.Core.Controller.Admin;
using Millrace.Core.Controller.Brokers;
using Millrace.Core.Controller.Partitions;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Controller;

/// <summary>What a node knows when it becomes the active controller of a cluster.</summary>
internal sealed record ClusterActivation(string ClusterId)
{
    /// <summary>The number of brokers that the configuration promises: the voters, if they are brokers too.</summary>
    public int ExpectedBrokers { get; init; }

    /// <summary>True for the cluster's first activation. The metadata is empty, or that of a single node.</summary>
    public bool IsNew { get; init; }

    /// <summary>The controller that fell silent, and so gets only a short session as a broker; -1 if none.</summary>
    public int FormerController { get; init; } = -1;

    /// <summary>Whether the former controller's process seems to have crashed, which ends its session too.</summary>
    public bool HasFormerControllerCrashed { get; init; }

    public Instant WallClock { get; init; }
}

/// <summary>
/// What the active controller of a cluster keeps beside the image: sessions, the replica index and timers. A single
/// node has none. It lasts for one activation.
/// </summary>
internal sealed class ClusterControl
{
    private const int MaxPreferredElectionsPerTick = 1000;
    private const long DefaultHeartbeatMs = 500;

    private readonly BrokerSettings _settings;
    private readonly ClusterActivation _activation;
    private readonly BrokerSessions _sessions;
    private readonly BrokerRegistrations _registrations;
    private readonly long _heartbeatMs;
    private readonly long _sessionMs;
    private Instant _nextBalance;

    public ClusterControl(BrokerSettings settings, ClusterActivation activation, ClusterImage image, Instant now)
    {
        _settings = settings;
        _activation = activation;

        // A longer heartbeat interval alone lengthens the session too, in the ratio of Kafka's defaults.
        _heartbeatMs = settings.Given.TryGetValue(QuorumConfigs.Heartbeat, out var interval)
            ? long.Parse(interval)
            : DefaultHeartbeatMs;
        _sessionMs = Math.Max(settings[ControllerConfigs.BrokerSessionTimeoutMs],
            settings.Given.ContainsKey(ControllerConfigs.BrokerSessionTimeoutMs) ? 0 : _heartbeatMs * 9 / 2);
        _sessions = new BrokerSessions(_sessionMs, _heartbeatMs, now);
        Logs = new ReplicaLogs(_sessions);
        Index = new ReplicaIndex(image.Topics);
        Fencing = new BrokerFencing(_sessions, Index);
        _registrations = new BrokerRegistrations(activation.ClusterId, _sessions, Fencing, Index);
        _nextBalance = NextBalance(now);
    }

    public ReplicaIndex Index { get; }

    public ReplicaLogs Logs { get; }

    public BrokerFencing Fencing { get; }

    public ReplicationDefaults Defaults(ClusterImage image) =>
        new(_settings, Math.Max(_activation.ExpectedBrokers, image.Brokers.Brokers.Count))
        {
            MayGrow = _activation.ExpectedBrokers == 0,
        };

    public void Activate(Decision decision)
    {
        if (!decision.Image.Features.Levels.ContainsKey(FeaturesImage.MetadataVersion))
        {
            foreach (var record in FeaturesImage.OfNewCluster.Records())
                decision.Add(record);
        }

        if (_activation.IsNew)
            EndSingleNode(decision);
        else if (ProducerIdFloor.Record(decision.Image.NextProducerId, _activation.WallClock) is { } floor)
            decision.Add(floor);
        SetMinInSync(decision);
        foreach (var id in decision.Image.Brokers.Unfenced)
            _sessions.Inherit(id, id == _activation.FormerController ? 2 * _heartbeatMs : _sessionMs);
        if (_activation.HasFormerControllerCrashed)
            _sessions.SuspectCrash(_activation.FormerController);

        // This controller's settings may allow an election that the former one's did not.
        foreach (var topic in decision.Image.Topics.InOrder())
            SettleDegraded(topic, decision, evenHealthy: _activation.IsNew);
    }

    public BrokerRegistrationResponse Register(
        BrokerRegistrationRequest request, Instant now, long logEnd, Decision decision)
    {
        _sessions.Advance(now);
        var before = decision.RecordCount;
        var response = _registrations.Register(request, logEnd, decision);
        if (decision.RecordCount > before)
            SetMinInSync(decision);
        return response;
    }

    public BrokerHeartbeatResponse Heartbeat(
        BrokerHeartbeatRequest request, Instant now, long logEnd, Decision decision)
    {
        _sessions.Advance(now);
        var wasActive = decision.Image.Brokers.IsActive(request.BrokerId);
        var response = Fencing.Heartbeat(request, logEnd, decision);
        if (!wasActive && decision.Image.Brokers.IsActive(request.BrokerId))
            InternalTopicGrowth.Decide(Defaults(decision.Image), Placement.Of(decision.Image, Index), decision);
        return response;
    }

    public void SuspectCrash(int broker, Instant now)
    {
        _sessions.Advance(now);
        _sessions.SuspectCrash(broker);
    }

    public void Tick(Instant now, Decision decision)
    {
        _sessions.Advance(now);
        Fencing.FenceExpired(decision);
        if (now >= _nextBalance && Elections.ElectPreferred(decision, MaxPreferredElectionsPerTick))
            _nextBalance = NextBalance(now);
    }

    /// <summary>
    /// Adds config changes and what follows from them: a lower minimum ISR lets the high watermark move, which ends the
    /// ELR, and unclean elections may now be allowed.
    /// </summary>
    public static void ChangeConfigs(List<ConfigRecord> changes, Decision decision)
    {
        changes.ForEach(decision.Add);
        var relevant = changes.FindAll(it => it.Name is ReplicationDefaults.MinInSync or ReplicationDefaults.Unclean);
        var topics = relevant.Exists(it => it.ResourceType == (sbyte)ConfigResource.Broker)
            ? decision.Image.Topics.InOrder()
            : relevant.Select(it => decision.Image.Find(it.ResourceName)).OfType<TopicImage>();
        foreach (var topic in topics)
            SettleDegraded(topic, decision, evenHealthy: false);
    }

    private static void SettleDegraded(TopicImage topic, Decision decision, bool evenHealthy)
    {
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            var partition = decision.Partition(topic, i);
            if (evenHealthy || partition.Isr.Length < partition.Replicas.Length)
                decision.Settle(topic, i);
        }
    }

    /// <summary>
    /// Turns a single node's metadata into a cluster's. The node is fenced until it registers. Registrations without
    /// replicas, which an import from Kafka leaves, are removed. The minimum ISR of 1 that a single node stores gives
    /// way to the cluster's default, and one that is set for a single broker becomes the cluster's.
    /// </summary>
    private void EndSingleNode(Decision decision)
    {
        const string Name = ReplicationDefaults.MinInSync;
        var minimum = decision.Image.Configs.OfAllBrokers.GetValueOrDefault(Name);
        var wanted = minimum == "1" ? null : minimum;
        foreach (var (id, broker) in decision.Image.Brokers.Brokers)
        {
            if (decision.Image.Configs.OfBroker(id).TryGetValue(Name, out var own))
            {
                wanted = own;
                decision.Add(ConfigsImage.Record(ConfigResource.Broker, $"{id}", Name, null));
            }

            if (Index.Load(id).Replicas == 0)
                decision.Add(new UnregisterBrokerRecord { BrokerId = id, BrokerEpoch = broker.Epoch });
        }

        if (wanted != minimum)
            decision.Add(ConfigsImage.Record(ConfigResource.Broker, ConfigsImage.AllBrokers, Name, wanted));
        SetMinInSync(decision);
        Fencing.Fence([.. decision.Image.Brokers.Unfenced], decision);
    }

    /// <summary>Stores the minimum ISR as a cluster-wide config, because leaders and controller must agree on it.
    /// </summary>
    private void SetMinInSync(Decision decision)
    {
        const string Name = ReplicationDefaults.MinInSync;
        if (!decision.Image.Configs.OfAllBrokers.ContainsKey(Name)
            && Defaults(decision.Image).ClusterMinInSync is { } value)
            decision.Add(ConfigsImage.Record(ConfigResource.Broker, ConfigsImage.AllBrokers, Name, value));
    }

    private Instant NextBalance(Instant now) => _settings[ControllerConfigs.AutoLeaderRebalanceEnable]
        ? now + (Math.Min(_settings[ControllerConfigs.LeaderImbalanceCheckIntervalSeconds], int.MaxValue) * 1000)
        : Instant.Never;
}
