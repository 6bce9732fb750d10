using Millrace.Base;
using Millrace.Core.Authorization;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Replays committed metadata into this node's controller core, and hands each new image to the publishing queue.
/// Every node has one. It runs on the controller's loop.
/// 1. No image shows part of a metadata transaction.
/// 2. Nothing is published before <see cref="StartPublishing"/>, because stored metadata may be out of date.
/// 3. No image is published in which another process has this broker's id, so a replaced process leads nothing new.
/// 4. The authorizer gets no ACLs that may be out of date either, and gets each change before it is published.
/// </summary>
internal sealed class MetadataListener(int nodeId, Controller core, IMetadataLog log, PublishingQueue queue)
    : IMetadataFeed
{
    private readonly List<IMessage> _unpublished = [];
    private HashSet<Uuid> _deletedTopics = [];
    private bool _isPublishing;
    private bool _isReplaced; // the image has changes that are not in _unpublished
    private Uuid? _incarnation;

    public Authorizer Authorizer { get; init; } = new();

    /// <summary>The newest committed image, which may not be published yet.</summary>
    public ClusterImage Image => core.Image;

    /// <summary>Whether another process has registered with this broker's id since publishing began.</summary>
    private bool IsSuperseded => _incarnation is { } own && Registration is { } other && other != own;

    private Uuid? Registration => core.Image.Brokers.Find(nodeId)?.Registration.IncarnationId;

    public void OnSnapshot(IEnumerable<IMessage> records)
    {
        core.Reset();
        _isReplaced = true;
        foreach (var record in records)
        {
            try
            {
                Replay(record);
            }
            catch (InvariantBrokenException broken)
            {
                throw new IOException(
                    $"The metadata is damaged: a {record.GetType().Name} conflicts with earlier records "
                    + $"({broken.Message}). Keep the files as they are, and see docs/operate/durability.md, "
                    + "Restoring the metadata.", broken);
            }
        }

        Publish();
    }

    public void OnCommitted(IReadOnlyList<IMessage> records)
    {
        foreach (var record in records)
            Replay(record);
        if (_isPublishing)
            _unpublished.AddRange(records);
        Publish();
    }

    /// <summary>Returns the work that applies the current image; run it on the background loop, or before that starts.
    /// </summary>
    public Action StartPublishing()
    {
        var (image, end, deleted) = (core.Image, log.EndOffset, _deletedTopics);
        (_isPublishing, _incarnation, _deletedTopics) = (true, Registration, []);
        _isReplaced = core.IsTransactionOpen;
        Authorizer.Acls = image.Acls.Index;
        return () => queue.PublishFirst(image, end, deleted);
    }

    public void StopPublishing() => _isPublishing = false;

    private void Replay(IMessage record)
    {
        if (!_isPublishing && record is RemoveTopicRecord removed)
            _deletedTopics.Add(removed.TopicId);
        core.Replay(record);
    }

    private void Publish()
    {
        if (!_isPublishing || core.IsTransactionOpen)
            return;
        var image = core.Image;
        Authorizer.Acls = image.Acls.Index;
        log.SnapshotIfDue(image);
        if (!IsSuperseded)
            queue.Add(image, log.EndOffset, _isReplaced ? null : [.. image.Topics.ChangedBy(_unpublished)]);
        _unpublished.Clear();
        _isReplaced = false;
    }
}
