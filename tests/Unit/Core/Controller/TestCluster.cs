using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Unit.Simulated;
using CoreController = Millrace.Core.Controller.Controller;

namespace Millrace.Unit.Core.Controller;

/// <summary>A cluster's controller with its log and clock, and brokers that are only the requests they send.</summary>
internal sealed class TestCluster
{
    public const string Id = "cluster";
    private const int TickMs = 100;

    private readonly BrokerSettings _settings;
    private readonly CountedIds _ids = new();
    private readonly int _expected;

    /// <summary>A cluster whose brokers have not started.</summary>
    public TestCluster(int expected, IEnumerable<IMessage> seed, params (string Key, string Value)[] settings)
    {
        _expected = expected;
        _settings = new BrokerSettings(settings.Select(it => KeyValuePair.Create(it.Key, it.Value)));
        Log.AddRange(seed);
        Core = new CoreController(_settings, _ids);
        FailOver(isNew: true);
    }

    public CoreController Core { get; private set; }

    public ClusterImage Image => Core.Image;

    public List<IMessage> Log { get; } = [];

    public Instant Now { get; set; } = new(1_000_000);

    /// <summary>The brokers that send heartbeats while time passes.</summary>
    public SortedSet<int> Running { get; } = [];

    /// <summary>Edits every heartbeat. Without it the brokers report no logs, as those of release 0.2.0.</summary>
    public Action<BrokerHeartbeatRequest>? OnHeartbeat { get; set; }

    /// <summary>A cluster with the active brokers 1 to <paramref name="brokers"/>.</summary>
    public static TestCluster Of(int brokers, params (string Key, string Value)[] settings)
    {
        var cluster = new TestCluster(brokers, [], settings);
        for (var id = 1; id <= brokers; id++)
            cluster.Start(id);
        return cluster;
    }

    public T Decide<T>(Func<CoreController, List<IMessage>, T> decide)
    {
        var records = new List<IMessage>();
        var result = decide(Core, records);
        Log.AddRange(records);
        records.ForEach(Core.Replay);
        return result;
    }

    /// <summary>Activates a new controller, which knows only the log.</summary>
    public void FailOver(bool isNew = false, int former = -1)
    {
        Core = new CoreController(_settings, _ids);
        Log.ForEach(Core.Replay);
        var activation = new ClusterActivation(Id)
        {
            ExpectedBrokers = _expected, IsNew = isNew, FormerController = former,
        };
        Decide((core, records) =>
        {
            core.ActivateCluster(activation, Now, records);
            return 0;
        });
    }

    /// <summary>The registration of a new process with intact logs in the broker's first directory.</summary>
    public BrokerRegistrationRequest Registration(int broker) => new()
    {
        BrokerId = broker,
        ClusterId = Id,
        IncarnationId = _ids.NewUuid(),
        Listeners = [new() { Name = "PLAINTEXT", Host = $"host{broker}", Port = 9092 }],
        Rack = null,
        LogDirs = [new Uuid(7, (ulong)broker)],
        PreviousBrokerEpoch = 0,
    };

    public BrokerRegistrationResponse Register(BrokerRegistrationRequest request) =>
        Decide((core, records) => core.RegisterBroker(request, Now, Log.Count, records));

    public void Start(int broker, Action<BrokerRegistrationRequest>? edit = null)
    {
        var request = Registration(broker);
        edit?.Invoke(request);
        Running.Remove(broker);

        // The controller defers a restarted broker while others may have died with it.
        for (var ms = 0; ms < 3000 && Register(request).ErrorCode == ErrorCode.RequestTimedOut; ms += TickMs)
            Pass(TickMs);
        Assert.Equal(ErrorCode.None, Register(request).ErrorCode);
        Assert.False(Heartbeat(broker).IsFenced);
        Running.Add(broker);
    }

    public BrokerHeartbeatResponse Heartbeat(int broker, Action<BrokerHeartbeatRequest>? edit = null)
    {
        var request = new BrokerHeartbeatRequest
        {
            BrokerId = broker, BrokerEpoch = Epoch(broker), CurrentMetadataOffset = Log.Count - 1,
        };
        OnHeartbeat?.Invoke(request);
        edit?.Invoke(request);
        return Decide((core, records) => core.Heartbeat(request, Now, Log.Count, records));
    }

    public long Epoch(int broker) => Image.Brokers.Find(broker)?.Epoch ?? -1;

    public void Pass(long milliseconds)
    {
        for (var passed = 0; passed < milliseconds; passed += TickMs)
        {
            foreach (var broker in Running)
                Heartbeat(broker);
            Now += TickMs;
            Tick();
        }
    }

    public int Tick() => Decide((core, records) =>
    {
        core.Tick(Now, records);
        return records.Count;
    });

    /// <summary>Stops the brokers' heartbeats and waits until their sessions have expired.</summary>
    public void Kill(params int[] brokers)
    {
        Running.ExceptWith(brokers);
        Pass(3000);
    }

    public CreateTopicsResponse.CreatableTopicResult Create(CreateTopicsRequest.CreatableTopic topic) =>
        Decide((core, records) => core.CreateTopics(new() { Topics = [topic], TimeoutMs = 1 }, records)).Topics[0];

    public CreateTopicsResponse.CreatableTopicResult Create(string name, int partitions, short factor = -1) =>
        Create(new() { Name = name, NumPartitions = partitions, ReplicationFactor = factor });

    /// <summary>Creates the topic "t" with one partition on these replicas.</summary>
    public ErrorCode Assign(params int[] replicas) => Create(new()
    {
        Name = "t", NumPartitions = -1, ReplicationFactor = -1, Assignments = [new() { BrokerIds = [.. replicas] }],
    }).ErrorCode;

    public PartitionImage Partition(string topic = "t", int index = 0) => Image.Find(topic)!.Partitions[index];

    /// <summary>The state of t-0 in one line; empty lists are left out.</summary>
    public string State()
    {
        var it = Partition();
        (string Name, IEnumerable<int> Ids)[] lists =
        [
            ("replicas", it.Replicas), ("isr", it.Isr.Order()), ("elr", it.EligibleLeaderReplicas.Order()),
            ("known", it.LastKnownElr.Order()), ("adding", it.AddingReplicas), ("removing", it.RemovingReplicas),
            ("lost", it.Replicas.Where(it.IsLost)),
        ];
        return $"leader {it.Leader}" + string.Concat(
            lists.Where(list => list.Ids.Any()).Select(list => $" {list.Name} {string.Concat(list.Ids)}"));
    }

    /// <summary>Sends the leader's request for a new ISR, with the current epochs unless they are edited.</summary>
    public ErrorCode AlterIsr(
        IEnumerable<int> isr, Action<AlterPartitionRequest>? edit = null, string topic = "t", int index = 0)
    {
        var partition = Partition(topic, index);
        var change = new AlterPartitionRequest.PartitionData
        {
            PartitionIndex = index,
            LeaderEpoch = partition.LeaderEpoch.Value,
            PartitionEpoch = partition.PartitionEpoch,
            NewIsrWithEpochs =
                [.. isr.Select(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = Epoch(id) })],
        };
        var request = new AlterPartitionRequest
        {
            BrokerId = partition.Leader,
            BrokerEpoch = Epoch(partition.Leader),
            Topics = [new() { TopicId = Image.Find(topic)!.Id, Partitions = [change] }],
        };
        edit?.Invoke(request);
        var response = Decide((core, records) => core.AlterPartition(request, 3, records));
        return response.Topics.Count == 0 ? response.ErrorCode : response.Topics[0].Partitions[0].ErrorCode;
    }

    public ErrorCode Reassign(List<int>? target, int index = 0, bool mayChangeFactor = true)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            AllowReplicationFactorChange = mayChangeFactor,
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = index, Replicas = target }] }],
        };
        return Decide((core, records) => core.Reassign(request, records)).Responses[0].Partitions[0].ErrorCode;
    }

    public ErrorCode Elect(bool isUnclean, int index = 0)
    {
        var request = new ElectLeadersRequest
        {
            ElectionType = (sbyte)(isUnclean ? 1 : 0), TopicPartitions = [new() { Topic = "t", Partitions = [index] }],
        };
        var response = Decide((core, records) => core.ElectLeaders(request, records));
        return response.ReplicaElectionResults[0].PartitionResult[0].ErrorCode;
    }

    public ErrorCode ReportLost(int broker, int index = 0) => Report(broker, PartitionImage.LostDirectory, index);

    public ErrorCode Report(int broker, Uuid directory, int index = 0)
    {
        var topic = new AssignReplicasToDirsRequest.TopicData
        {
            TopicId = Image.Find("t")!.Id, Partitions = [new() { PartitionIndex = index }],
        };
        var request = new AssignReplicasToDirsRequest
        {
            BrokerId = broker,
            BrokerEpoch = Epoch(broker),
            Directories = [new() { Id = directory, Topics = [topic] }],
        };
        var response = Decide((core, records) => core.AssignReplicasToDirs(request, records));
        return response.Directories[0].Topics[0].Partitions[0].ErrorCode;
    }

    /// <summary>Sets a config, or deletes it if the value is null.</summary>
    public ErrorCode Configure(ConfigResource type, string resource, string name, string? value)
    {
        var config = new IncrementalAlterConfigsRequest.AlterableConfig
        {
            Name = name, Value = value, ConfigOperation = (sbyte)(value is null ? 1 : 0),
        };
        var request = new IncrementalAlterConfigsRequest
        {
            Resources = [new() { ResourceType = (sbyte)type, ResourceName = resource, Configs = [config] }],
        };
        return Decide((core, records) => core.AlterConfigs(request, records)).Responses[0].ErrorCode;
    }
}
