using Millrace.Core.Controller;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Encodes a large snapshot on another loop, so that the loop of the metadata's files continues meanwhile. A later
/// snapshot replaces one that is not begun yet, so they never pile up. Owned by the files' loop.
/// </summary>
/// <param name="computing">A loop that nothing urgent waits for.</param>
/// <param name="store">Is called on the files' loop.</param>
internal sealed class SnapshotEncoder(ILoop ofFiles, ILoop computing, Action<DueSnapshot, byte[]> store)
{
    /// <summary>A smaller snapshot takes some milliseconds.</summary>
    public const int LargePartitions = 10_000;

    private DueSnapshot? _newest;

    public void Encode(DueSnapshot due, ClusterImage image)
    {
        Volatile.Write(ref _newest, due);
        if (image.Topics.PartitionCount < LargePartitions)
        {
            store(due, due.Encode());
            return;
        }

        computing.Post(() =>
        {
            if (!ReferenceEquals(Volatile.Read(ref _newest), due))
                return;
            var file = due.Encode();
            ofFiles.Post(() => store(due, file));
        });
    }
}
