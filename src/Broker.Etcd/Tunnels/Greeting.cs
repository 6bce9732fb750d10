using System.Buffers.Binary;
using System.Text;
using Millrace.Broker.Cluster;

namespace Millrace.Broker.Etcd.Tunnels;

/// <summary>What a connection carries after the greetings.</summary>
internal enum Purpose : byte
{
    /// <summary>Nothing: the caller wants only the greeting. In a response, a refusal.</summary>
    None,

    /// <summary>Traffic between etcd members.</summary>
    Peer,

    /// <summary>Calls to the member's JSON gateway.</summary>
    Client,
}

/// <summary>
/// What each side of a connection to a controller listener says about itself first. On the wire: the byte 0xFF, with
/// which no Kafka frame begins, the purpose, a 16-bit length, and the fields as lines. Further lines are ignored.
/// </summary>
/// <param name="Node">The node id.</param>
/// <param name="Voters">The node's voters, ordered by id. Release 0.2.0 demands that this text equals its own.</param>
/// <param name="Process">A random id of the process.</param>
internal sealed record Greeting(int Node, string Voters, string Process)
{
    private const byte Mark = 0xFF;
    private const int HeaderBytes = 4;

    /// <summary>A random id of the member's data, which changes when the data is lost; empty if not a voter.</summary>
    public string Disk { get; init; } = "";

    /// <summary>
    /// The identity of the etcd cluster: <c>NODE=DISK</c> for each voter at its founding. Empty if the node has none.
    /// </summary>
    public string Founders { get; init; } = "";

    /// <summary>Whether the node has the data of an etcd cluster.</summary>
    public bool HasData => Founders.Length > 0;

    /// <summary>The entry that stands for this node and its present disk in <see cref="Founders"/>.</summary>
    public string AsFounder => $"{Node}={Disk}";

    /// <summary>The node's list of voters; null from release 0.2.0, which cannot follow a change of it.</summary>
    public VoterList? List { get; init; }

    /// <summary>Whether the node's etcd member runs and votes.</summary>
    public bool IsVoting { get; init; }

    /// <summary>The node's list, whatever its release.</summary>
    public VoterList KnownList => List ?? VoterList.Parse($"0 {Voters}") ?? new VoterList(0, []);

    /// <summary>The node ids in a value of <see cref="Founders"/>.</summary>
    public static List<int> IdsOf(string founders) =>
    [
        .. founders.Split(',').Select(founder => int.TryParse(founder.Split('=')[0], out var id) ? id : -1)
            .Where(id => id >= 0),
    ];

    /// <summary>The text of a changed list equals no setting, so a node of release 0.2.0 refuses to run with it.
    /// </summary>
    public static Greeting Of(int node, string process, VoterList list) =>
        new(node, list.Setting.ToLowerInvariant() + (list.Epoch > 0 ? " (changed; needs Millrace 0.3.0)" : ""), process)
        {
            List = list,
        };

    /// <exception cref="IOException">The connection ended, or the bytes are not a greeting.</exception>
    public static async Task<(Greeting Greeting, Purpose Purpose)> ReadAsync(Stream stream, CancellationToken stop)
    {
        var header = new byte[HeaderBytes];
        await stream.ReadExactlyAsync(header, stop);
        var body = new byte[header[0] == Mark ? BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(2)) : 0];
        await stream.ReadExactlyAsync(body, stop);
        var text = Encoding.UTF8.GetString(body);
        if (text.Split('\n') is not [var node, var voters, var process, var disk, var founders, .. var further]
            || !int.TryParse(node, out var id) || text.Any(c => c != '\n' && char.IsControl(c)))
            throw new IOException("it is not the controller listener of a Millrace voter");
        var greeting = new Greeting(id, voters, process)
        {
            Disk = disk,
            Founders = founders,
            List = VoterList.Parse(further.ElementAtOrDefault(0) ?? ""),
            IsVoting = further.ElementAtOrDefault(1) == "voting",
        };
        return (greeting, (Purpose)header[1]);
    }

    public async Task WriteAsync(Stream stream, Purpose purpose, CancellationToken stop)
    {
        var body = Encoding.UTF8.GetBytes(
            $"{Node}\n{Voters}\n{Process}\n{Disk}\n{Founders}\n{List}\n{(IsVoting ? "voting" : "")}");
        byte[] frame = [Mark, (byte)purpose, (byte)(body.Length >> 8), (byte)body.Length, .. body];
        await stream.WriteAsync(frame, stop);
    }

    /// <summary>Whether both nodes have the data of one etcd cluster.</summary>
    public bool SharesClusterWith(Greeting other) => HasData && other.Founders == Founders;

    /// <summary>
    /// Why this node and the other must not work together; null if they may. Lists of different epochs are no reason,
    /// because the node with the older one catches up.
    /// </summary>
    public string? Disagreement(Greeting other)
    {
        if (HasData && other.HasData && other.Founders != Founders)
        {
            return $"the data of node {other.Node} and of this node belong to different clusters. Start the node that "
                + "does not belong here with its own data directory. If it was away while the quorum was rebuilt, "
                + "move its __cluster_metadata-0/etcd aside";
        }

        if (other.List is null && KnownList.Epoch > 0)
            return $"node {other.Node} runs a version that cannot follow the changed voters. Upgrade it";
        var areSettings = KnownList is { Epoch: 0, Voters.Count: > 0 }
            && other.KnownList is { Epoch: 0, Voters.Count: > 0 };
        return areSettings && other.Voters != Voters
            ? $"node {other.Node} has controller.quorum.voters={other.Voters}, but this node has {Voters}. Give all "
                + "nodes the same list"
            : null;
    }
}
