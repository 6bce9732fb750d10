using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Shared;

/// <summary>
/// Three <c>millrace server</c> processes on loopback, each with the configuration file of a KRaft node and its own
/// etcd member. Further nodes are brokers only.
/// </summary>
internal sealed class MillraceCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _folder;
    private readonly string[] _settings;
    private int _folders;

    /// <summary>Prepares the three voters without starting them.</summary>
    /// <param name="settings">Further lines of every node's file.</param>
    public MillraceCluster(params string[] settings)
    {
        SystemPrograms.Require("etcd");
        _folder = Directory.CreateTempSubdirectory("millrace-");
        _settings = settings;
        var ports = Enumerable.Range(0, 3).Select(_ => FreePort.Next()).ToList();
        Voters = string.Join(',', ports.Select((port, i) => $"{i + 1}@127.0.0.1:{port}"));
        Nodes = [.. ports.Select((port, i) => NewNode(i + 1, port))];
    }

    /// <summary>controller.quorum.voters</summary>
    public string Voters { get; }

    public List<ClusterNode> Nodes { get; }

    public string Bootstrap => string.Join(',', Nodes.Select(node => node.Bootstrap));

    /// <summary>What all nodes have logged, for failure messages.</summary>
    public string Errors => string.Concat(Nodes.Select(node => $"--- node {node.Id}\n{node.AllErrors}"));

    /// <summary>The controller of the latest epoch that any node has logged.</summary>
    public ClusterNode Controller => this[Number(
        Regex.Matches(Errors, @"Node (\d+) is the active controller in epoch (\d+)")
            .MaxBy(line => Number(line.Groups[2]))!.Groups[1])];

    public ClusterNode this[int id] => Nodes.First(node => node.Id == id);

    /// <summary>Starts a new cluster, and returns once every node is ready.</summary>
    public static async Task<MillraceCluster> Start(params string[] settings)
    {
        var cluster = new MillraceCluster(settings);
        try
        {
            await cluster.StartAll();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts the nodes that do not run, and waits until they are ready.</summary>
    public Task StartAll() => Task.WhenAll(Nodes.Where(node => !node.IsRunning).Select(node => node.Start()));

    /// <summary>Adds a node that is only a broker, without starting it.</summary>
    public ClusterNode AddBroker(int id)
    {
        Nodes.Add(NewNode(id, controllerPort: null));
        return Nodes[^1];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
            await node.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private static int Number(Group group) => int.Parse(group.Value, CultureInfo.InvariantCulture);

    private ClusterNode NewNode(int id, int? controllerPort)
    {
        var node = new ClusterNode(id, _folder.CreateSubdirectory($"node{id}-{++_folders}").FullName);
        node.Settings["process.roles"] = controllerPort is null ? "broker" : "broker,controller";
        node.Settings["controller.quorum.voters"] = Voters;
        node.Settings["controller.listener.names"] = "CONTROLLER";
        node.Settings["listeners"] = $"PLAINTEXT://{node.Bootstrap}"
            + (controllerPort is null ? "" : $",CONTROLLER://127.0.0.1:{controllerPort}");
        node.Settings["advertised.listeners"] = $"PLAINTEXT://{node.Bootstrap}";
        foreach (var line in _settings.Select(line => line.Split('=', 2)))
            node.Settings[line[0]] = line[1];
        return node;
    }
}
