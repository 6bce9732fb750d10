using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>The metadata log of a single node: it always leads, and a batch is committed once it is flushed.</summary>
/// <param name="computing">A loop that nothing urgent waits for.</param>
internal sealed class LocalMetadataLog(MetadataFiles files, int nodeId, ILoop loop, ILoop computing) : IMetadataLog
{
    private readonly SnapshotEncoder _encoder =
        new(loop, computing, (due, file) => files.Store(due.Id, file, loop.Now));

    private IMetadataFeed? _feed;

    public MetadataLeader Leader { get; } = new(nodeId, files.LeaderEpoch, Address: null);

    public Offset EndOffset => files.EndOffset;

    public void Start(IMetadataFeed feed)
    {
        _feed = feed;
        feed.OnSnapshot(files.ReadAll());
    }

    public void Append(IReadOnlyList<IMessage> records, bool isUrgent, Action<AppendOutcome> done)
    {
        var isStored = files.TryAppend(records, loop.Now, isUrgent);
        if (isStored)
            _feed!.OnCommitted(records);
        done(isStored ? AppendOutcome.Stored : AppendOutcome.DiskFull);
    }

    public void CatchUp(Action done) => done();

    public void SnapshotIfDue(ClusterImage image)
    {
        if (files.TakeDueSnapshot(image, loop.Now) is { } due)
            _encoder.Encode(due, image);
    }
}
