using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Carries images to the background loop and publishes them there, so that a slow disk delays no heartbeat.
/// 1. At most one image waits; a newer one replaces it and inherits its changed topics.
/// 2. Work that is posted to the background loop after <see cref="Add"/> runs after that image is published.
/// 3. An image that could not be fully applied is published again until it is.
/// 4. An image's records are in the node's metadata log before it is published, unless the disk has failed.
/// </summary>
internal sealed class PublishingQueue(
    ILoop background, NodeMetadata metadata, MetadataPublisher publisher, LogDirs directories, Action<Notice> log)
{
    private const long RetryMs = 5000;

    private readonly Lock _lock = new();
    private (ClusterImage Image, Offset End, List<Uuid>? Changed)? _waiting;
    private bool _isToPublishAgain;
    private volatile bool _hasBegun;
    private long _addedEnd;
    private long _publishedEnd;

    /// <summary>Writes the records that a cluster member has received and not yet stored.</summary>
    public Action StoreRecords { get; init; } = () => { };

    /// <summary>For a <see cref="StallTimer"/>: it stays the same while an image waits and nothing is applied.
    /// </summary>
    public long AwaitedStep => Volatile.Read(ref _addedEnd) > PublishedEnd.Value
        ? 1 + PublishedEnd.Value + publisher.Steps
        : StallTimer.Idle;

    /// <summary>The end offset of the last image that the publisher has returned from. Thread-safe.</summary>
    public Offset PublishedEnd => new(Volatile.Read(ref _publishedEnd));

    /// <summary>Reconciles the data directories with the first image and publishes that.</summary>
    /// <exception cref="IOException">The data directory cannot be read or written.</exception>
    public void PublishFirst(ClusterImage image, Offset end, IReadOnlySet<Uuid> deletedTopics)
    {
        StoreRecords();
        metadata.Set(image, end);
        directories.Reconcile(image, deletedTopics);
        if (!publisher.Publish(image))
            PublishAgainSoon();
        Volatile.Write(ref _publishedEnd, end.Value);
        _hasBegun = true;
        PublishWaiting();
    }

    /// <param name="image">The newest committed image.</param>
    /// <param name="end">The offset after its last record.</param>
    /// <param name="changed">The topics that differ from the previous image; null if any may.</param>
    public void Add(ClusterImage image, Offset end, List<Uuid>? changed)
    {
        lock (_lock)
        {
            if (_waiting is { Changed: var earlier })
                changed = earlier is null || changed is null ? null : [.. earlier.Union(changed)];
            _waiting = (image, end, changed);
            Volatile.Write(ref _addedEnd, end.Value);
        }

        if (background.IsCurrent)
            PublishWaiting();
        else
            background.Post(PublishWaiting);
    }

    private void PublishWaiting()
    {
        (ClusterImage Image, Offset End, List<Uuid>? Changed) next;
        lock (_lock)
        {
            if (!_hasBegun || _waiting is null)
                return;
            (next, _waiting) = (_waiting.Value, null);
        }

        StoreRecords();
        metadata.Set(next.Image, next.End);
        Publish(next.Changed);
        Volatile.Write(ref _publishedEnd, next.End.Value);
    }

    /// <summary>Clients see a change only once it is applied, which a full disk can delay.</summary>
    private void Publish(List<Uuid>? changed)
    {
        try
        {
            if (publisher.Publish(metadata.Image, changed))
                return;
        }
        catch (IOException failure)
        {
            log($"A metadata change is stored but could not be fully applied, and will be retried: "
                + $"{failure.Message.As("failure_message")}");
        }

        PublishAgainSoon();
    }

    private void PublishAgainSoon()
    {
        if (_isToPublishAgain)
            return;
        _isToPublishAgain = true;
        background.Schedule(background.Steady + RetryMs, () =>
        {
            _isToPublishAgain = false;
            Publish(changed: null);
        });
    }
}
