using Millrace.Backups.Stored;
using Millrace.Core.Controller;

namespace Millrace.Backups.Owning;

/// <summary>
/// Decides whether a broker may write under a prefix. A copy of a data directory has the cluster's id, so the root
/// lists the very processes. Pure.
/// 1. A process joins the list if it runs on a listed directory, or if a listed process sees its registration.
/// 2. A broker writes only while every listed process is registered in its own cluster. So if a snapshot of a disk
/// passes for a listed directory, its start ends the writes of the whole original cluster.
/// </summary>
/// <param name="self">This process.</param>
/// <param name="metadataEnd">The offset up to which this node knows the registrations.</param>
internal sealed class WriterRules(StoreWriter self, BrokersImage brokers, long metadataEnd)
{
    public static StoreWriter WriterOf(BrokerImage broker, string directory) =>
        new(broker.Id, broker.Epoch, $"{broker.Registration.IncarnationId}", directory);

    public bool IsListed(StoreRoot root) => root.Writers.Any(writer => writer.Incarnation == self.Incarnation);

    public bool MayClaim(StoreRoot root) => root.Writers.Count == 0
        || root.Writers.Any(writer => writer.Node == self.Node && writer.Directory == self.Directory);

    /// <summary>The list with this process, and with each registration that is newer than the listed one.</summary>
    public List<StoreWriter> Updated(StoreRoot root)
    {
        var writers = root.Writers.Where(writer => brokers.Find(writer.Node) is not null || writer.Epoch >= metadataEnd)
            .ToDictionary(writer => writer.Node);
        foreach (var broker in brokers.Brokers.Values)
        {
            var listed = writers.GetValueOrDefault(broker.Id);
            if (listed is null || listed.Epoch < broker.Epoch)
                writers[broker.Id] = WriterOf(broker, listed?.Directory ?? "");
        }

        writers[self.Node] = self;
        return [.. writers.Values.OrderBy(writer => writer.Node)];
    }

    public bool MayWrite(StoreRoot root) => IsListed(root)
        && root.Writers.All(writer => $"{brokers.Find(writer.Node)?.Registration.IncarnationId}" == writer.Incarnation);
}
