using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// What a node stores about itself at each start. Release 0.2.0 stores none, so a record also shows that the node can
/// follow a change of the voters.
/// </summary>
/// <param name="DirectoryId">The id of the directory with its metadata.</param>
/// <param name="IsController">Whether it can be a voter.</param>
internal sealed record NodeRecord(Uuid DirectoryId, bool IsController)
{
    public byte[] Bytes => QuorumKeys.Encode(DirectoryId, IsController ? 1 : 0);

    public static NodeRecord Of(byte[] value)
    {
        var it = QuorumKeys.Decode(value, 2);
        return Uuid.TryParse(it[0], out var directory)
            ? new(directory, it[1] == "1")
            : throw new FormatException("a directory id is malformed");
    }
}
