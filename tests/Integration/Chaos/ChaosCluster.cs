using Millrace.Integration.Faults;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>Three machines on a network of their own, and what they report of the cluster.</summary>
internal sealed class ChaosCluster(bool isTiered = false) : IAsyncDisposable
{
    private const int DiskMegabytes = 2048;
    private const int LogTailLines = 25;
    private static readonly TimeSpan MetadataInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Few internal partitions keep the load light, and a short lag lets partitions shrink the ISR.</summary>
    private static readonly string[] Settings =
    [
        "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "replica.lag.time.max.ms=4000",
        "group.initial.rebalance.delay.ms=0", "auto.leader.rebalance.enable=false",
    ];

    public Network Network { get; } = new();

    public List<Machine> Machines { get; } = [];

    /// <summary>Null without tiered storage.</summary>
    public ChaosStore? Store { get; private set; }

    public Machine this[int id] => Machines[id - 1];

    public async Task Start(bool movesClocks, params string[] settings)
    {
        await Network.Create();
        Store = isTiered ? await ChaosStore.Start(Network[Network.Clients]) : null;
        settings = [.. settings, .. Store?.Settings ?? []];
        var library = movesClocks ? FakeClock.Require() : null;
        foreach (var id in Network.Nodes)
            Machines.Add(new(id, Network[id], await Volume.Create(DiskMegabytes), library, [.. Settings, .. settings]));
        await Task.WhenAll(Machines.Select(machine => machine.Start()));
    }

    public async Task<T> Call<T>(int node, ApiKey key, short version, IMessage request)
        where T : IMessage, new()
    {
        using var deadline = ChildProcess.Deadline();
        using var connection = await NodeConnection.Open(Network, node, deadline.Token);
        return await connection.Call<T>(key, version, request, deadline.Token);
    }

    public Task<MetadataResponse> Metadata(int node) =>
        Call<MetadataResponse>(node, ApiKey.Metadata, 8, new MetadataRequest { Topics = null });

    /// <summary>Waits for a condition; fails at once if a node exits by itself.</summary>
    public Task Until(Func<bool> condition, Func<string> state) => Poll.Often(
        () => Machines.Find(machine => machine.HasDied) is { } dead
            ? throw new InvalidOperationException($"Node {dead.Id} has exited by itself.")
            : condition(),
        state);

    /// <summary>Waits until every node reports three in-sync replicas, and the preferred leaders, everywhere.</summary>
    public async Task Settle()
    {
        var problem = default(string);
        using var timer = new PeriodicTimer(MetadataInterval);
        await Poll.Often(
            async () => (problem = await Unsettled()) is null || !await timer.WaitForNextTickAsync(),
            () => $"The cluster does not settle: {problem}");
    }

    /// <summary>Saves the nodes' logs, and returns their place and their last lines.</summary>
    public string SaveLogs()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-chaos-").FullName;
        foreach (var machine in Machines)
            File.WriteAllText(Path.Combine(folder, $"node{machine.Id}.log"), machine.Log);
        return $"The logs are in {folder}." + string.Concat(Machines.Select(machine =>
            $"\n--- node {machine.Id}\n{string.Join('\n', machine.Log.Split('\n').TakeLast(LogTailLines))}"));
    }

    public async ValueTask DisposeAsync()
    {
        await using (Network)
        await using (Store)
            await Task.WhenAll(Machines.Select(machine => machine.DisposeAsync().AsTask()));
    }

    private async Task<string?> Unsettled()
    {
        await Until(() => true, () => "");
        foreach (var node in Network.Nodes)
        {
            var metadata = await Metadata(node);
            var partitions = metadata.Topics
                .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.Name, State: partition)).ToList();
            if (metadata.Brokers.Count < Machines.Count)
                return $"node {node} reports {metadata.Brokers.Count} brokers";
            if (partitions.Find(it => it.State.IsrNodes.Count < Machines.Count) is ({ } name, var state))
                return $"node {node} reports ISR [{string.Join(',', state.IsrNodes)}] of {name}-{state.PartitionIndex}";
            if (partitions.TrueForAll(it => it.State.LeaderId == it.State.ReplicaNodes[0]))
                continue;
            var election = await Call<ElectLeadersResponse>(
                node, ApiKey.ElectLeaders, 1, new ElectLeadersRequest { TopicPartitions = null, TimeoutMs = 5000 });
            return $"node {node} reports leaders that are not preferred; their election returned {election.ErrorCode}";
        }

        return null;
    }
}
