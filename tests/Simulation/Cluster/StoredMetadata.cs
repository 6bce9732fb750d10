using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Cluster;

/// <summary>The copy of the metadata that is durable on a node's disk.</summary>
internal sealed record StoredMetadata(long End, ClusterImage Image)
{
    public static StoredMetadata On(SimDisk disk, int node)
    {
        var options = new MetadataLogOptions(node) { Log = _ => { } };
        using var copy = new MetadataCopy(disk.Crash(), options, new SimLoop(), isReplaceable: true);
        var replay = new MetadataReplay();
        foreach (var record in copy.Records)
            replay.Replay(record);
        return new StoredMetadata(copy.End.EndOffset.Value, replay.Image);
    }
}
