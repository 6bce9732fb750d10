using System.Globalization;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Broker.Tiering;

/// <summary>
/// A node's tiered storage, which exists only if the node has a store. The metadata publisher calls it, and it works on
/// a loop of its own. The start does not wait for the store.
/// </summary>
/// <param name="directory">Holds the cache and the pending deletions.</param>
internal sealed class TieredStorage(TieringSetup setup, LogDir directory, LocalReplicas topics) : IDisposable
{
    private readonly ChunkCache _cache = new(setup, directory);
    private readonly TopicDeletions _deletions = new(setup, directory.Disk, topics);
    private ConfigsImage? _configs;

    /// <inheritdoc cref="TieringProblems.DamagedObjects"/>
    public long DamagedObjects => setup.Problems.DamagedObjects;

    public TieringSetup Setup => setup;

    /// <summary>Returns the age of the last complete restore point. Null on a node that takes none.</summary>
    public Func<TimeSpan>? RestorePointAge { get; set; }

    public void Publish(ClusterImage image)
    {
        if (_configs is null)
        {
            setup.Loop.Post(_cache.Start);
            setup.Loop.Post(_deletions.Resume);
        }

        if (image.Configs == _configs)
            return;
        _configs = image.Configs;
        setup.UploadThrottle.SetRate(Rate(TieringConfigs.CopyRate));
        setup.DownloadThrottle.SetRate(Rate(TieringConfigs.FetchRate));
        setup.FollowersSkipUploaded = bool.TryParse(Text(TieringConfigs.SkipsUploaded), out var skips) && skips;

        string? Text(string name) => EffectiveConfigs.OfBroker(name, setup.Settings, image.Configs);

        long? Rate(string name) => long.TryParse(Text(name), CultureInfo.InvariantCulture, out var rate) ? rate : null;
    }

    /// <summary>A replica is new, or its role or settings may have changed.</summary>
    public void OnAssigned(Partition replica)
    {
        if (replica.Settings.IsTiered || replica.Settings.DeletesOnDisable)
            replica.Remote ??= new RemotePartition(setup, _cache, replica);
        if (replica.Remote is RemotePartition remote)
            setup.Loop.Post(remote.Wake);
    }

    public void OnRemoved(Partition replica)
    {
        if (replica.Remote is RemotePartition remote)
            setup.Loop.Post(remote.Stop);
    }

    public void OnDeleted(HostedTopic topic)
    {
        if (topic.Partitions.Any(replica => replica.Remote is not null))
            setup.Loop.Post(() => _deletions.Add(topic.Image, topic.Partitions.Any(it => it.Settings.IsTiered)));
    }

    /// <summary>Closes the cache's files. Call it after the loop has stopped.</summary>
    public void Dispose() => _cache.Close();
}
