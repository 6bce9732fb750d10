using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>
/// Builds the image from metadata records. Owned by the controller. The records of a metadata transaction (KIP-868)
/// take effect together at its end, so <see cref="Image"/> never shows part of one.
/// </summary>
internal sealed class MetadataReplay
{
    private ClusterImage _image = ClusterImage.Empty;
    private ClusterImage? _uncommitted;

    // The topic whose partitions are being changed. Such records are usually consecutive, so batching them avoids
    // copying thousands of partitions for each.
    private TopicImage? _topic;
    private ImmutableArray<PartitionImage>.Builder _partitions = ImmutableArray.CreateBuilder<PartitionImage>(0);

    public ClusterImage Image
    {
        get
        {
            Settle();
            return _image;
        }
    }

    /// <summary>
    /// True if a transaction has neither ended nor been aborted; the next active controller must abort it.
    /// </summary>
    public bool IsTransactionOpen => _uncommitted is not null;

    private ClusterImage Latest
    {
        get => _uncommitted ?? _image;
        set
        {
            if (_uncommitted is null)
                _image = value;
            else
                _uncommitted = value;
        }
    }

    public void Replay(IMessage record)
    {
        var topicId = (record as PartitionRecord)?.TopicId ?? (record as PartitionChangeRecord)?.TopicId;
        if (topicId is { } id && TryChange(id))
        {
            TopicsImage.Replay(_partitions, record);
            return;
        }

        Settle();
        switch (record)
        {
            case BeginTransactionRecord:
                Invariant.That(!IsTransactionOpen);
                _uncommitted = _image;
                break;
            case EndTransactionRecord:
                Invariant.That(IsTransactionOpen);
                _image = _uncommitted!;
                _uncommitted = null;
                break;
            case AbortTransactionRecord:
                Invariant.That(IsTransactionOpen);
                _uncommitted = null;
                break;
            default:
                Latest = Latest.Replay(record);
                break;
        }
    }

    private bool TryChange(Uuid topicId)
    {
        if (_topic?.Id == topicId)
            return true;
        Settle();
        _topic = Latest.Find(topicId);
        _partitions = _topic?.Partitions.ToBuilder() ?? _partitions;
        return _topic is not null;
    }

    private void Settle()
    {
        if (_topic is { } topic)
            Latest = Latest.With(topic with { Partitions = _partitions.ToImmutable() });
        _topic = null;
    }
}
