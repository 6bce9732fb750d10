using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// The lifecycle of a node that is its own quorum. It needs no heartbeats: it registers and takes all partitions in
/// one batch, before any loop has work.
/// </summary>
internal sealed class SingleNode(
    Controller core, IMetadataLog metadataLog, MetadataListener listener, LogDirs directories, Action<Notice> log)
{
    /// <summary>Replays the metadata log, activates this node and publishes the image. Must be called first.</summary>
    /// <exception cref="IOException">The metadata is corrupt or cannot be served.</exception>
    public void Start(NodeState node)
    {
        metadataLog.Start(listener);
        var records = new List<IMessage>();
        directories.Identify(node.DirectoryId, isSingleNode: true);
        var adopted = node.IsLogEmpty ? directories.Adopt() : [];
        directories.Survey(core.Image);
        core.Activate(
            node with
            {
                LogEndOffset = metadataLog.EndOffset.Value,
                Adopted = adopted,
                LogDirs = [.. directories.OnlineIds],
                Locate = (partition, assigned) => directories.Locate(partition, assigned).Id,
                WasCleanlyShutDown = node.WasCleanlyShutDown && directories.WereLogsClosed,
            },
            records);
        if (!TryAppend(records))
            throw new IOException("The disk is full: free some space, then restart the broker.");
        directories.OnAgreed();
        directories.Generations?.Advance();
        listener.StartPublishing()();
    }

    /// <summary>
    /// Records a clean shutdown in the metadata log. Must be called last. Returns false if the append fails.
    /// </summary>
    public bool Stop()
    {
        listener.StopPublishing();
        var records = new List<IMessage>();
        core.Retire(records);
        try
        {
            return TryAppend(records);
        }
        catch (IOException failure)
        {
            log.Error($"The metadata log can't be written: {failure.Message.As("failure_message")}");
            return false;
        }
    }

    private bool TryAppend(List<IMessage> records)
    {
        var isStored = false;
        metadataLog.Append(records, isUrgent: true, outcome => isStored = outcome == AppendOutcome.Stored);
        return isStored;
    }
}
