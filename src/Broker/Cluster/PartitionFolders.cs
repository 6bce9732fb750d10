using System.Collections.Immutable;
using System.Globalization;
using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Reconciles the partition folders of a data directory with the metadata before their logs are opened. If there is no
/// metadata, derives it from the folders.
/// 1. A folder is deleted only if its name marks it for deletion or the metadata records its topic's deletion.
/// 2. A folder that is not in the metadata is renamed as stray and never opened.
/// 3. A folder is read only if it is used or unknown.
/// </summary>
internal sealed class PartitionFolders(IDisk disk, Action<Notice> log)
{
    private const string Deleted = "-delete";
    private const string Stray = "-stray";
    private const int IdDigits = 32;

    private bool _isAdopting; // adopted topics may predate partition.metadata
    private IReadOnlySet<Uuid> _deletedTopics = new HashSet<Uuid>();

    /// <summary>
    /// Derives the topics of a directory without metadata, such as one from Kafka with ZooKeeper, which stored settings
    /// and partition counts elsewhere.
    /// </summary>
    /// <param name="others">The folders of the node's other data directories.</param>
    public ImmutableArray<AdoptedTopic> Adopt(params PartitionFolders[] others)
    {
        PartitionFolders[] all = [this, .. others];
        var cleaned = all.SelectMany(it => it.Cleaned()).ToHashSet();
        var topics = all.SelectMany(it => it.Find().Select(it.Read)).OrderBy(folder => folder.Partition.Partition)
            .GroupBy(folder => folder.Partition.Topic).OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .Select(topic => Adopt(topic.Key, [.. topic], cleaned)).ToImmutableArray();
        foreach (var folders in all)
            folders._isAdopting = topics.Length > 0;
        if (_isAdopting)
        {
            log("The directory has no metadata: its "
                + (topics.Length == 1 ? "topic is adopted " : $"{topics.Length} topics are adopted ")
                + $"({string.Join(", ", topics.Select(topic => $"{topic.Name} {topic.Epochs.Length}"))}), with the "
                + "default settings, except that time-based retention is off until retention.ms is set.");
        }

        return topics;
    }

    /// <summary>
    /// Finishes pending deletions and renames folders whose names are not in the metadata. <see cref="Admit"/> checks
    /// the known ones.
    /// </summary>
    public void Reconcile(ClusterImage image, IReadOnlySet<Uuid> deletedTopics)
    {
        _deletedTopics = deletedTopics;
        var isChanged = false;
        foreach (var name in disk.List("").Where(IsDeleted))
        {
            disk.DeleteDirectory(name);
            isChanged = true;
        }

        foreach (var partition in Find().Where(partition => !IsKnown(partition, image)))
        {
            Remove(Read(partition));
            isChanged = true;
        }

        if (isChanged)
            disk.FlushDirectory("");
    }

    /// <summary>Renames the chosen folders as stray, so that their replicas are copied again. Returns the partitions.
    /// </summary>
    public List<TopicPartition> SetAside(Predicate<TopicPartition> isChosen)
    {
        var chosen = Find().FindAll(isChosen);
        foreach (var partition in chosen)
            RenameAsStray(Read(partition), "belongs to a history that the cluster has given up");
        disk.FlushDirectory("");
        return chosen;
    }

    /// <summary>The highest leader epoch that any folder has recorded; 0 if none has.</summary>
    public int HighestEpoch() =>
        Find().Select(partition => new LeaderEpochs(disk, $"{partition}").Latest.Value).DefaultIfEmpty().Max();

    public static bool IsKnown(TopicPartition partition, ClusterImage image) =>
        image.Find(partition.Topic)?.Partitions.Length > partition.Partition;

    /// <summary>
    /// Checks that a folder that existed at startup belongs to the topic, before its log is opened. A folder of another
    /// topic is renamed or deleted.
    /// </summary>
    public bool Admit(TopicPartition partition, Uuid topicId)
    {
        var folder = Read(partition);
        if (folder.TopicId == topicId)
            return true;
        if (folder.TopicId.IsZero)
        {
            if (!_isAdopting && HasRecords(folder))
            {
                log($"{folder.Name.As("folder_name")}/partition.metadata was damaged or missing and is recreated "
                    + $"with the topic's id. Check the disk.");
            }

            return true;
        }

        var isDamaged = PartitionMetadata.IsDamaged(folder.TopicId, topicId);
        if (isDamaged)
            Repair(folder, topicId);
        else
            Remove(folder);
        disk.FlushDirectory("");
        return isDamaged;
    }

    /// <summary>Whether there is a folder for the partition that may have records of this topic.</summary>
    public bool Holds(TopicPartition partition, Uuid topicId) => Read(partition) is var folder
        && (folder.TopicId.IsZero ? HasRecords(folder)
            : folder.TopicId == topicId || PartitionMetadata.IsDamaged(folder.TopicId, topicId));

    private IEnumerable<TopicPartition> Cleaned() => new OffsetCheckpoint(disk, OffsetCheckpoint.Cleaner).Partitions;

    private void Remove(PartitionFolder folder)
    {
        if (_deletedTopics.Contains(folder.TopicId))
            disk.DeleteDirectory(folder.Name);
        else
            RenameAsStray(folder, "is not in the metadata");
    }

    private static bool IsDeleted(string name) =>
        name.EndsWith(Deleted, StringComparison.Ordinal)
        && name.LastIndexOf('.') is var dot and > 0 && name.Length - Deleted.Length - dot - 1 == IdDigits
        && name.AsSpan(dot + 1, IdDigits).IndexOfAnyExcept("0123456789abcdef") < 0;

    private void Repair(PartitionFolder folder, Uuid topicId)
    {
        PartitionMetadata.Write(disk, folder.Name, topicId);
        log($"{folder.Name.As("folder_name")}/partition.metadata was damaged and has been repaired: it held "
            + $"{Named(folder.TopicId)}, which differs from {topicId.As("topic_id")} in a few bits.");
    }

    private void RenameAsStray(PartitionFolder folder, string why)
    {
        var aside = $"{folder.Name}.{folder.TopicId.High:x16}{folder.TopicId.Low:x16}{Stray}";
        while (disk.Exists(aside))
            aside = "_" + aside;
        disk.Rename(folder.Name, aside);
        log($"The folder {folder.Name.As("folder_name")} ({Named(folder.TopicId)}) {why} and was renamed to "
            + $"{aside.As("aside")}. It may have the only copy of its records.");
    }

    private static string Named(Uuid topicId) => topicId.IsZero ? "no topic id" : $"topic id {topicId}";

    private AdoptedTopic Adopt(string topic, List<PartitionFolder> folders, HashSet<TopicPartition> cleaned)
    {
        var count = folders.Max(folder => folder.Partition.Partition) + 1;
        var epochs = Enumerable.Repeat(LeaderEpoch.None, count).ToArray();
        foreach (var folder in folders)
            epochs[folder.Partition.Partition] = new LeaderEpochs(folder.Disk, folder.Name).Latest;
        if (folders.Count < count)
        {
            var present = folders.Select(folder => folder.Partition.Partition);
            log($"{topic.As("topic")} has no folder for the partitions "
                + $"{string.Join(", ", Enumerable.Range(0, count).Except(present))}: they start empty.");
        }

        return new AdoptedTopic(topic, folders[0].TopicId, [.. epochs], Configs(topic, folders, cleaned));
    }

    /// <summary>
    /// Infers a topic's settings from its data, conservatively, so that no record that may be wanted is deleted.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> Configs(
        string topic, List<PartitionFolder> folders, HashSet<TopicPartition> cleaned)
    {
        var configs = ImmutableSortedDictionary.CreateBuilder<string, string>();
        if (TopicName.IsInternal(topic))
        {
            foreach (var (name, value) in InternalTopic.Of(topic).Configs)
                configs[name] = value;
            return configs.ToImmutable();
        }

        if (folders.Any(folder => cleaned.Contains(folder.Partition)))
            configs["cleanup.policy"] = "compact";
        else
            configs["retention.ms"] = "-1";
        if (folders.Any(HasAppendTimes))
            configs["message.timestamp.type"] = nameof(TimestampType.LogAppendTime);
        return configs.ToImmutable();
    }

    private bool HasRecords(PartitionFolder folder)
    {
        if (!disk.Exists(folder.Name))
            return false;
        foreach (var name in disk.List(folder.Name).Where(name => name.EndsWith(".log", StringComparison.Ordinal)))
        {
            using var file = disk.Open($"{folder.Name}/{name}");
            if (file.Length > 0)
                return true;
        }

        return false;
    }

    private static bool HasAppendTimes(PartitionFolder folder)
    {
        var (disk, header) = (folder.Disk, new byte[RecordBatch.HeaderSize]);
        foreach (var name in disk.List(folder.Name).Where(name => name.EndsWith(".log", StringComparison.Ordinal)))
        {
            using var file = disk.Open($"{folder.Name}/{name}");
            if (file.Read(0, header) == header.Length)
                return RecordBatch.FromHeader(header).TimestampType == TimestampType.LogAppendTime;
        }

        return false;
    }

    /// <summary>Lists the folders named TOPIC-PARTITION, except the metadata log's, by partition number.</summary>
    public List<TopicPartition> Find()
    {
        var folders = new List<TopicPartition>();
        foreach (var name in disk.List(""))
        {
            var dash = name.LastIndexOf('-');
            if (dash > 0 && name != MetadataFiles.Folder
                && int.TryParse(name.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && (name[dash + 1] != '0' || dash + 2 == name.Length)
                && TopicName.WhatIsWrong(name[..dash]) is null)
                folders.Add(new TopicPartition(name[..dash], number));
        }

        return [.. folders.OrderBy(folder => folder.Partition)];
    }

    private PartitionFolder Read(TopicPartition partition) =>
        new(disk, partition.ToString(), partition, PartitionMetadata.Read(disk, partition.ToString()));

    private readonly record struct PartitionFolder(IDisk Disk, string Name, TopicPartition Partition, Uuid TopicId);
}
