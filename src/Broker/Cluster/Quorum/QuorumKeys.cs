using System.Globalization;
using System.Text;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// The keys of the quorum store. Every node watches those under <c>live/</c>. The values under <c>live/state/</c> are
/// words separated by spaces, so that an operator can read them with etcdctl.
/// </summary>
internal static class QuorumKeys
{
    public const string Live = "live/";
    public const string State = "live/state/";
    public const string Log = "live/log/";
    public const string Snapshots = "snapshot/";

    /// <summary>The keys of connector secrets in a cluster without a master key, one on each line.</summary>
    public const string SecretKeys = "secrets/connectors";

    /// <summary>A <see cref="ClusterRecord"/>; it exists once the cluster is formed.</summary>
    public const string Cluster = State + "cluster";

    /// <summary>With a node's id, its <see cref="NodeRecord"/>. Only the active controller reads these keys.</summary>
    public const string Nodes = "nodes/";

    /// <summary>A <see cref="VoterList"/>; absent until the voters are first changed.</summary>
    public const string Voters = State + "voters";

    /// <summary>The id of the voter whose metadata the cluster starts from.</summary>
    public const string Founder = State + "founder";

    /// <summary>A <see cref="LeaderRecord"/>. Every write of the active controller compares it.</summary>
    public const string Leader = State + "leader";

    /// <summary>The log's end offset. Every append compares it.</summary>
    public const string End = State + "end";

    /// <summary>A <see cref="PulseRecord"/>.</summary>
    public const string Pulse = State + "pulse";

    /// <summary>A <see cref="SnapshotRecord"/>; absent while the log starts at offset 0.</summary>
    public const string Snapshot = State + "snapshot";

    /// <summary>A <see cref="RebuildOrder"/>; it exists until the cluster is formed again.</summary>
    public const string Rebuild = State + "rebuild";

    /// <summary>A <see cref="RebuiltRecord"/>; absent if the store has never been rebuilt.</summary>
    public const string Rebuilt = State + "rebuilt";

    /// <summary>The ids of the brokers for which a rebuild does not wait, because an operator says so.</summary>
    public const string GivenUp = State + "given-up";

    /// <summary>With a node's id, its <see cref="Announcement"/>. In release 0.2.0 only voters announce.</summary>
    public const string Announcements = State + "voter/";

    /// <summary>With a node's id, its <see cref="Objection"/>.</summary>
    public const string Objections = State + "objection/";

    /// <summary>One record batch in Kafka's format.</summary>
    public static string Batch(Offset baseOffset) => $"{Log}{baseOffset.Value:D20}";

    /// <summary>The first key after all that start with a prefix that ends in a slash.</summary>
    public static string After(string prefix) => prefix[..^1] + '0';

    /// <summary>The range of one key.</summary>
    public static (string From, string To) Only(string key) => (key, key + '!');

    /// <summary>The range of the keys that start with a prefix that ends in a slash.</summary>
    public static (string From, string To) Below(string prefix) => (prefix, After(prefix));

    /// <summary>Parses node ids that are separated by commas.</summary>
    public static int[] Ids(string word) =>
        [.. word.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(id => (int)Number(id))];

    public static byte[] Encode(params object[] words) => Encoding.ASCII.GetBytes(
        string.Join(' ', words.Select(it => Convert.ToString(it, CultureInfo.InvariantCulture))));

    /// <exception cref="FormatException">The value has fewer words.</exception>
    public static string[] Decode(byte[] value, int count) =>
        Encoding.ASCII.GetString(value).Split(' ') is var words && words.Length >= count
            ? words
            : throw new FormatException($"a value has {words.Length} words, not {count}");

    public static long Number(string word) => long.TryParse(word, CultureInfo.InvariantCulture, out var number)
        ? number
        : throw new FormatException("a value is not a number");
}

/// <summary>The identity of a cluster.</summary>
/// <param name="ClusterId">Kafka's cluster id, which operators often copy between clusters.</param>
/// <param name="Lineage">Tells clusters with the same id apart. It is the id if the cluster was Kafka's.</param>
/// <param name="Generation">Changes when the store is rebuilt, after which the nodes' copies may diverge from it.
/// </param>
/// <param name="SeedEnd">The log's end at the formation of a new cluster; -1 if it continues an earlier one.</param>
/// <param name="VoterIds">The voters at the formation, sorted and separated by commas.</param>
internal sealed record ClusterRecord(string ClusterId, string Lineage, string Generation, long SeedEnd, string VoterIds)
{
    private const string Version = "1";

    public byte[] Bytes => QuorumKeys.Encode(Version, ClusterId, Lineage, Generation, SeedEnd, VoterIds);

    public static ClusterRecord Of(byte[] value) => QuorumKeys.Decode(value, 6) is [Version, ..] it
        ? new(it[1], it[2], it[3], QuorumKeys.Number(it[4]), it[5])
        : throw new FormatException("a newer version of Millrace has formed the cluster");
}

/// <summary>The process that has begun the latest epoch; node -1 before the first election.</summary>
internal sealed record LeaderRecord(LeaderEpoch Epoch, int NodeId, string Incarnation)
{
    public byte[] Bytes => QuorumKeys.Encode(Epoch.Value, NodeId, Incarnation);

    public static LeaderRecord Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, 3);
        return new(new LeaderEpoch((int)QuorumKeys.Number(it[0])), (int)QuorumKeys.Number(it[1]), it[2]);
    }
}

/// <summary>The active controller's sign of life, which it advances several times a second.</summary>
internal sealed record PulseRecord(LeaderEpoch Epoch, long Count)
{
    /// <summary>The count after the controller has resigned.</summary>
    public const long Resigned = long.MaxValue;

    public byte[] Bytes => QuorumKeys.Encode(Epoch.Value, Count);

    public static PulseRecord Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, 2);
        return new(new LeaderEpoch((int)QuorumKeys.Number(it[0])), QuorumKeys.Number(it[1]));
    }
}

/// <summary>The snapshot that replaces the batches below its end. Its pieces together are a snapshot file.</summary>
/// <param name="Id">The snapshot's end offset and epoch.</param>
/// <param name="Upload">Names one upload, because two nodes' files of a snapshot differ in their timestamps.</param>
/// <param name="Pieces">The number of pieces.</param>
internal sealed record SnapshotRecord(SnapshotId Id, string Upload, int Pieces)
{
    public byte[] Bytes => QuorumKeys.Encode(Id.EndOffset.Value, Id.Epoch.Value, Upload, Pieces);

    public string Prefix => $"{QuorumKeys.Snapshots}{Upload}/";

    public string KeyOf(int piece) => $"{Prefix}{piece:D6}";

    public static SnapshotRecord Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, 4);
        var id = new SnapshotId(new Offset(QuorumKeys.Number(it[0])), new LeaderEpoch((int)QuorumKeys.Number(it[1])));
        return new(id, it[2], (int)QuorumKeys.Number(it[3]));
    }
}
