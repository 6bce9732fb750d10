using Millrace.Broker.Network;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Cluster;
using Millrace.Simulation.Ledgers;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Network;
using Millrace.Simulation.Quick;
using Millrace.Simulation.Restoring;
using Millrace.Simulation.SingleNode;
using Millrace.Simulation.Tiering;

namespace Millrace.Simulation;

/// <summary>
/// One seed: a single node or a cluster, the clients that work against it, and what they know of it.
/// 1. All that happens follows from the seed: the same seed gives the same trace.
/// 2. The first violation ends it.
/// </summary>
internal sealed class World
{
    public const string VolatilePrefix = "volatile";

    private readonly StepChecks _steps;
    private readonly bool _isRestored;
    private readonly bool _isQuick;

    public World(Seed seed, PlantedBug bug = PlantedBug.None, Action<string>? print = null, int? nodes = null)
    {
        (Seed, IsCluster, Bug) = (seed.Number, seed.IsCluster, bug);
        var random = new Random(seed.Number);
        Chance = new Random(random.Next());
        Ids = new SeededIds(new Random(random.Next()));
        Time = new VirtualTime(new Random(random.Next())) { IsOver = () => Failure is not null };
        Scenario = new Scenario(new Random(random.Next()), IsCluster);
        Trace = new Trace(() => Time.Microseconds, print);
        Network = new SimNetwork(this);
        Nodes = [.. Enumerable.Range(1, nodes ?? Scenario.Cluster?.Nodes ?? 1).Select(id => new SimNode(this, id))];
        Ledger = new Ledger(this);
        Ownership = new Ownership(this);
        Shares = new ShareLedger(this);
        Leaders = new LeaderLedger(this);
        _steps = new StepChecks(this);
        _isRestored = seed.IsRestored;
        _isQuick = seed.IsQuick;
        Tiering = seed.IsTiered ? new TieredTopics(this) : null;
    }

    public int Seed { get; }

    public bool IsCluster { get; }

    /// <summary>Whether the disk has the rules of Windows, where only a single node runs.</summary>
    public bool IsOnWindows => !IsCluster && Seed % 2 == 0;

    public PlantedBug Bug { get; }

    public Random Chance { get; }

    public SeededIds Ids { get; }

    public VirtualTime Time { get; }

    public Scenario Scenario { get; }

    public Trace Trace { get; }

    public SimNetwork Network { get; }

    /// <summary>The machines, with ids from 1.</summary>
    public IReadOnlyList<SimNode> Nodes { get; }

    public Sometimes Sometimes { get; } = new();

    public Ledger Ledger { get; }

    public Ownership Ownership { get; }

    public ShareLedger Shares { get; }

    public LeaderLedger Leaders { get; }

    /// <summary>Null unless the cluster has remote storage.</summary>
    public TieredTopics? Tiering { get; }

    /// <summary>The objects of the backup, which outlive the world.</summary>
    public MemoryRemoteStore Objects { get; init; } = new();

    /// <summary>Null unless the brokers take restore points.</summary>
    public Bucket? BackupBucket => _isRestored ? new Bucket(this) { Memory = Objects, IsChecked = false } : null;

    public int PowerCuts { get; set; }

    /// <summary>How often a broker was started.</summary>
    public int Starts { get; set; }

    /// <summary>No new faults begin.</summary>
    public bool IsQuiet { get; set; } = true;

    /// <summary>Clients begin no new work.</summary>
    public bool IsEnding { get; set; }

    /// <summary>The first violation; null while all is well.</summary>
    public string? Failure { get; private set; }

    /// <summary>Runs the seed to its end or to the first violation.</summary>
    public void Run()
    {
        Trace.Line($"seed {Seed}: {Scenario}");
        if (_isQuick)
            new QuickRun(this).Run();
        else if (_isRestored)
            new RestoreRun(this).Run();
        else if (IsCluster)
            new ClusterRun(this).Run();
        else
            new SingleNodeRun(this, _steps).Run();
    }

    public void Fail(string what)
    {
        if (Failure is not null)
            return;
        Failure = what;
        Trace.Line($"VIOLATION: {what}");
    }

    /// <summary>Lets time pass until the task is complete, and fails if that takes too long.</summary>
    public void Await(Task task, int milliseconds, string otherwise)
    {
        if (!Time.Run(task, milliseconds))
            Fail(otherwise + (task.Exception is { } failure ? $": {failure}" : ""));
    }

    public bool LosesAConnection()
    {
        if (!Scenario.LosesConnections || IsQuiet || Chance.Next(100) > 0)
            return false;
        Sometimes.Count(Rare.ConnectionLost);
        return true;
    }

    public TopicLedger? PickTopic(Random random)
    {
        var topics = Ledger.Topics.Where(topic => !topic.MayBeGone && !topic.IsGone).ToList();
        return topics.Count == 0 ? null : topics[random.Next(topics.Count)];
    }

    public bool IsVolatile(TopicLedger topic) => topic.Name.StartsWith(VolatilePrefix, StringComparison.Ordinal);

    /// <summary>Whether the node believes that it leads a partition which has a newer epoch elsewhere.</summary>
    public bool IsDeposed(int node) => IsCluster && Leaders.IsDeposed(Nodes[node - 1]);

    /// <summary>The highest log end offset among the partition's open replicas.</summary>
    public long LogEnd(TopicLedger topic, int partition) => Nodes.Max(node =>
        node.Broker?.Topics.Find(topic.Id)?.Replica(partition) is { IsOpen: true } open
            ? open.Log.LogEndOffset.Value
            : 0);

    /// <summary>A broker is about to send a response: checks what must hold at every step.</summary>
    public void Answering(SimBroker broker, PendingRequest request)
    {
        if (!IsCluster)
            _steps.Answering(request);
        else if (request.Connection.ClientHost == SimNetwork.ClientsHost)
            Leaders.Observe(broker);
    }
}
