using System.Net;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Lifecycle;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Hosting;
using Millrace.Broker.Network;

namespace Millrace.Simulation.Machine;

// The process as a member of a cluster.
internal sealed partial class SimBroker
{
    public const int ControllerPort = 9093;

    private ClusterMember? _member;
    private IQuorumStore? _store;

    /// <summary>Whether it has been unfenced since it started.</summary>
    public bool IsReady { get; private set; }

    public bool IsLeaving { get; private set; }

    /// <summary>The active controller as this node knows it; -1 without a quorum.</summary>
    public int ControllerId => IsDead ? -1 : _parts?.Metadata.ControllerId ?? -1;

    /// <summary>Why clients should not be sent to it; null if they may.</summary>
    public string? NotReady => _member!.NotReady;

    public VoterList? Voters => _parts?.Metadata.Voters;

    /// <summary>Begins to join the cluster.</summary>
    /// <param name="store">The process's client of the quorum store.</param>
    /// <param name="voters">The nodes with ids up to this one are voters.</param>
    /// <param name="onLeft">Gets null after a requested shutdown, otherwise why the node cannot be a member.</param>
    public void Join(IQuorumStore store, int voters, Action<string?> onLeft)
    {
        var cluster = Node.ClusterOf(voters);
        var machine = NewMachine();
        cluster.Known.Start(Membership.Read(machine.Disk)?.Voters);
        var loop = new VirtualLoop(_world, this, Lane.Controller);
        var parts = Build(machine with { Cluster = new ClusterMachine(cluster, _store = store, loop) });
        _member = parts.Join(new MemberStart(Node.DirectoryId, _world.Ids.NewUuid())
        {
            StoredClusterId = Node.ClusterId,
            Endpoints = [Endpoint],
            OnJoined = clusterId =>
            {
                Node.ClusterId = clusterId;
                var address = new IPEndPoint(_listener.Address.Address, ControllerPort);
                if (!cluster.IsController)
                    return;
                var apis = PlantedBugs.Into(_world.Bug, parts.ControllerApis());
                Listen(new BrokerListener(cluster.ControllerListenerName, address), apis, loops: 1);
            },
            OnRecovered = () =>
            {
                parts.StartTasks();
                Serve(parts.Apis(new NodeIdentity(Node.ClusterId!, Node.Id) { Listeners = [_listener] }));
            },
            OnReady = () =>
            {
                IsReady = true;
                Backup?.Start(parts);
                Node.Say("is ready");
            },
            OnLeft = onLeft,
        });
    }

    /// <summary>Begins a controlled shutdown.</summary>
    public void Leave()
    {
        IsLeaving = true;
        _member!.Leave();
    }
}
