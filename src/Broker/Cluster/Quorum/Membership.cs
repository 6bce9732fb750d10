using System.Text;
using Millrace.Base.Config;
using Millrace.Core.Log;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>The file that marks a data directory as a cluster member's. Kafka ignores it.</summary>
/// <param name="ClusterId">The cluster's id.</param>
/// <param name="Lineage">The cluster's <see cref="ClusterRecord.Lineage"/>.</param>
/// <param name="Generation">The store of which the local metadata is a copy; empty if it is none yet.</param>
/// <param name="Voters">The voters as this node last knew them, with which it finds the quorum. They may be outdated.
/// </param>
internal sealed record Membership(string ClusterId, string Lineage, string Generation, VoterList Voters)
{
    public const string Path = "quorum.properties";

    private const string Changed = "voters.changed";
    private const string LastSetting = "voters.setting";

    /// <summary>controller.quorum.voters in the node's last run; empty if it had none.</summary>
    public string Setting { get; init; } = "";

    /// <summary>Returns null if the directory is not a member's.</summary>
    /// <exception cref="IOException">The file is damaged.</exception>
    public static Membership? Read(IDisk disk)
    {
        if (!disk.Exists(Path))
            return null;
        var values = JavaProperties.Parse(Encoding.UTF8.GetString(DiskFiles.ReadAll(disk, Path)));
        var voters = VoterList.Parse(values.GetValueOrDefault(Changed) ?? "")
            ?? VoterList.Parse($"0 {Value("voters")}");
        return new Membership(
            Value("cluster.id"), Value("lineage"), Value("generation"), voters ?? new VoterList(0, []))
        {
            Setting = values.GetValueOrDefault(LastSetting, ""),
        };

        string Value(string key) => values.GetValueOrDefault(key) ?? throw new IOException(
            $"{Path} has no {key}. Copy the file from another node of the cluster, or see "
            + "'millrace cluster recover'.");
    }

    /// <summary>Alone, a member would accept writes that the cluster never sees.</summary>
    /// <exception cref="IOException">The directory is a member's.</exception>
    public static void RefuseForSingleNode(IDisk disk)
    {
        if (Read(disk) is { } member)
        {
            throw new IOException($"This data directory belongs to a member of cluster {member.ClusterId}, so it "
                + $"cannot run as a single node. Start it with controller.quorum.voters={member.Voters.Setting}, or "
                + "give another directory.");
        }
    }

    /// <summary>Whether the setting has changed to addresses of which none is a voter's, as on a copy of a cluster.
    /// </summary>
    public bool IsRedirectedBy(IReadOnlyList<Voter> seed) => Voters.Epoch > 0 && seed.Count > 0
        && new VoterList(0, seed).Setting != Setting && !seed.Any(voter => Voters.Members.Any(voter.HasAddressOf));

    public void Write(IDisk disk) => DiskFiles.WriteAtomically(
        disk, Path, $"cluster.id={ClusterId}\nlineage={Lineage}\ngeneration={Generation}\nvoters={Voters.Setting}\n"
            + $"{LastSetting}={Setting}\n" + (Voters.Epoch > 0 ? $"{Changed}={Voters}\n" : ""));
}
