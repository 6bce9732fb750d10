using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// The node's data directories, and which of them has each replica. Any thread reads the directories; replicas are
/// located on the background loop.
/// 1. A replica is in the directory that the metadata names, unless the start found its folder in another one.
/// 2. A replica whose directory is absent is offline. It moves only when log.dirs.removed names that directory.
/// 3. The node does not start while a replica is in two directories.
/// </summary>
internal sealed class LogDirs
{
    public const string HangingRemedy = "Open transactions whose state is lost block read_committed consumers: run "
        + "'millrace transaction find-hanging --open-for 1s', then 'millrace transaction abort' for each.";

    private const int NamedPartitions = 20;

    private readonly int _nodeId;
    private readonly Action<Notice> _log;
    private readonly Dictionary<LogDir, PartitionFolders> _folders;
    private readonly Dictionary<Uuid, LogDir> _unlisted = []; // in the metadata, but not in log.dirs
    private readonly Dictionary<TopicPartition, LogDir> _moved = []; // not where the metadata said at the start
    private readonly Dictionary<TopicPartition, LogDir> _movedFrom = [];
    private bool _isSurveyed;
    private bool _hasLostReplicas;

    /// <param name="several">Null on a node that has only ever had one directory.</param>
    public LogDirs(int nodeId, LogDir metadata, SeveralDirectories? several, Action<Notice> log)
    {
        (_nodeId, Metadata, Several, _log) = (nodeId, metadata, several, log);
        Opened = [metadata, .. several?.Others ?? []];
        All = [.. Opened, .. several?.Absent.Select(it => metadata.NewAbsent(it.Id, it.Path, it.Reason)) ?? []];
        ForReplicas = [.. All.Skip(several?.IsMetadataApart == true ? 1 : 0)];
        _folders = Opened.ToDictionary(dir => dir, dir => new PartitionFolders(dir.Disk, log));
        foreach (var dir in Opened)
            dir.Guard(() => _ = dir.Checkpoints);
    }

    public LogDir Metadata { get; }

    public SeveralDirectories? Several { get; }

    /// <summary>The directories that were online at the start, that of the metadata first.</summary>
    public IReadOnlyList<LogDir> Opened { get; }

    public IReadOnlyList<LogDir> All { get; }

    /// <summary>The directories of log.dirs, online or not.</summary>
    public IReadOnlyList<LogDir> ForReplicas { get; }

    public IEnumerable<LogDir> Online => Opened.Where(dir => !dir.IsOffline);

    /// <summary>The ids of the directories that can take replicas.</summary>
    public List<Uuid> OnlineIds => [.. ForReplicas.Where(dir => !dir.IsOffline).Select(dir => dir.Id)];

    public List<Uuid> OfflineIds => [.. Opened.Where(dir => dir.IsOffline).Select(dir => dir.Id)];

    /// <summary>Whether every log that will be served ends as it did at the last shutdown.</summary>
    public bool WereLogsClosed => !_hasLostReplicas && !HasOutdated && Online.All(dir => dir.WereLogsClosed);

    /// <summary>Whether a directory is an older copy of the one that the node last ran with.</summary>
    public bool HasOutdated => Generations is { Outdated.Count: > 0 };

    /// <summary>Null before <see cref="Identify"/>, and on a node that has only ever had one directory.</summary>
    public DirectoryGenerations? Generations { get; private set; }

    /// <summary>Sets the id of the directory with the metadata, and looks for outdated directories.</summary>
    /// <exception cref="IOException">The node must not start; the message has the remedy.</exception>
    public void Identify(Uuid metadataId, bool isSingleNode)
    {
        Metadata.Id = metadataId;
        Generations = Several is null ? null : new DirectoryGenerations(Opened);
        Generations?.Report(isSingleNode, _log);
    }

    public PartitionFolders FoldersOf(LogDir dir) => _folders[dir];

    public bool IsRemoved(Uuid id) => Several?.Removed.Contains(id) == true;

    /// <summary>The directory of a replica of this node, given the one that the metadata names.</summary>
    public LogDir Locate(TopicPartition partition, Uuid assigned) =>
        _moved.GetValueOrDefault(partition) ?? Find(assigned) ?? (Several is null ? Metadata : Unlisted(assigned));

    /// <summary>Forgets a deleted replica. Returns the directory that it was moved from, if any, whose checkpoint files
    /// still have it.</summary>
    public LogDir? Release(TopicPartition partition)
    {
        _moved.Remove(partition);
        return _movedFrom.Remove(partition, out var former) ? former : null;
    }

    /// <summary>Derives the topics of a node without metadata from its folders.</summary>
    /// <exception cref="IOException">A directory is offline, or a partition is in two.</exception>
    public ImmutableArray<AdoptedTopic> Adopt()
    {
        foreach (var dir in Online)
        {
            foreach (var partition in _folders[dir].Find().Where(it => !_moved.TryAdd(it, dir)))
                throw InTwo(partition, _moved[partition], dir);
        }

        if (_moved.Count > 0)
            RequireAllOnline();
        foreach (var (partition, _) in _moved.Where(it => !ForReplicas.Contains(it.Value)))
            RequireUnused(partition);
        var topics = _folders[Metadata].Adopt([.. Online.Skip(1).Select(FoldersOf)]);
        foreach (var topic in topics)
        {
            for (var i = 0; i < topic.Epochs.Length; i++)
                _moved.TryAdd(new TopicPartition(topic.Name, i), ForReplicas[0]);
        }

        return topics;
    }

    /// <summary>Finds the replicas that are not where the first image says. Later calls do nothing.</summary>
    /// <exception cref="IOException">The node must not start; the message has the remedy.</exception>
    public void Survey(ClusterImage image)
    {
        if (_isSurveyed)
            return;
        _isSurveyed = true;
        if (Several is null)
        {
            SurveyOnlyDirectory(image);
        }
        else
        {
            FindMoved(image);
            PlaceLost(image);
        }

        foreach (var id in _unlisted.Keys)
        {
            var offline = Replicas(image).Where(it => it.Assigned == id && !_moved.ContainsKey(it.Id)).ToList();
            _log.Error($"{offline.Count.As("replicas")} replicas, such as {offline[0].Id.As("partition")}, are "
                + $"offline: their data directory, with the id {id.As("directory_id")}, is not in log.dirs or cannot "
                + $"be read. Put it back and restart. If its data is gone for good, set {LogDirConfigs.Removed}={id}.");
        }
    }

    /// <summary>The metadata now names every replica's directory, as it does once a single node is active.</summary>
    public void OnAgreed() => _moved.Clear();

    /// <summary>Makes the folders and checkpoint files of each directory agree with the first image.</summary>
    /// <exception cref="IOException">The directory with the metadata cannot be read or written.</exception>
    public void Reconcile(ClusterImage image, IReadOnlySet<Uuid> deletedTopics)
    {
        Survey(image);
        foreach (var dir in Opened)
        {
            dir.Guard(() =>
            {
                _folders[dir].Reconcile(image, deletedTopics);
                if (Several is not null)
                    RemoveFormerTopics(dir, image);
                foreach (var file in dir.Checkpoints.Damaged.Select(it => Several is null ? it : $"{dir.Path}/{it}"))
                    _log($"{file.As("file")} was damaged and has been recreated; its contents are lost. "
                        + $"Check the disk.");
                dir.Checkpoints.Forget([.. dir.Checkpoints.Partitions.Where(it => IsStale(it, dir, image))]);
            });
        }
    }

    /// <summary>Removes the folders of deleted topics whose names are in use again in other directories.</summary>
    private void RemoveFormerTopics(LogDir dir, ClusterImage image)
    {
        var folders = _folders[dir];
        foreach (var id in folders.Find().Where(it => AssignedTo(it, image) != dir.Id))
        {
            if (image.Find(id.Topic)!.Id is var topicId && !folders.Holds(id, topicId))
                folders.Admit(id, topicId);
        }
    }

    private bool IsStale(TopicPartition entry, LogDir dir, ClusterImage image) =>
        entry.Topic != TopicName.ClusterMetadata && (!PartitionFolders.IsKnown(entry, image)
            || (Several is not null && AssignedTo(entry, image) != dir.Id && !dir.Disk.Exists(entry.ToString())));

    /// <summary>Kafka may have had further directories. A directory whose id has changed keeps all replicas.</summary>
    private void SurveyOnlyDirectory(ClusterImage image)
    {
        if (image.Brokers.Find(_nodeId)?.LogDirs.Contains(Metadata.Id) != true)
            return;
        foreach (var (id, assigned) in Replicas(image))
        {
            if (assigned == Metadata.Id || PartitionImage.IsReserved(assigned))
                continue;
            if (Metadata.Disk.Exists(id.ToString()))
                _moved[id] = Metadata;
            else
                Unlisted(assigned);
        }
    }

    private void FindMoved(ClusterImage image)
    {
        foreach (var (partition, dir) in Misplaced(image))
        {
            var assigned = AssignedTo(partition, image);
            var former = Find(assigned);
            if (_moved.TryGetValue(partition, out var other))
                throw InTwo(partition, other, dir);
            var isInFormer = false;
            former?.Guard(() => isInFormer = _folders[former].Holds(partition, image.Find(partition.Topic)!.Id));
            if (isInFormer)
                throw InTwo(partition, dir, former!, isAssigned: true);

            // While the assigned directory is absent, this folder may be an outdated copy.
            if (former?.IsOffline ?? !(IsRemoved(assigned) || PartitionImage.IsReserved(assigned)))
                continue;
            _moved[partition] = dir;
            if (former is not null)
                (_movedFrom[partition], dir.WereLogsClosed) = (former, dir.WereLogsClosed && former.WereLogsClosed);
        }

        foreach (var (partition, dir) in _moved.Where(it => PartitionFolders.IsKnown(it.Key, image)))
        {
            var former = _movedFrom.GetValueOrDefault(partition);
            dir.Checkpoints.TakeOver(partition, former?.Checkpoints);
            if (former is not null)
                _log.Info($"{partition.As("partition")} was moved from {former.Path} to {dir.Path.As("directory")}.");
        }

        foreach (var dir in _moved.Values.Distinct())
            dir.Guard(dir.Checkpoints.Write);
    }

    /// <summary>The folders of this node's replicas that are outside their assigned directories.</summary>
    private List<(TopicPartition Partition, LogDir Dir)> Misplaced(ClusterImage image)
    {
        List<(TopicPartition, LogDir)> misplaced = [];
        foreach (var dir in Opened)
        {
            dir.Guard(() => misplaced.AddRange(
                from id in _folders[dir].Find()
                where PartitionFolders.IsKnown(id, image)
                let topic = image.Find(id.Topic)!
                where topic.Partitions[id.Partition].Replicas.Contains(_nodeId) && AssignedTo(id, image) != dir.Id
                    && _folders[dir].Holds(id, topic.Id)
                select (id, dir)));
        }

        return misplaced;
    }

    /// <summary>Gives a directory to each replica that has none any more, and notes the unknown directories.</summary>
    private void PlaceLost(ClusterImage image)
    {
        var replicas = Replicas(image).ToList();
        var counts = ForReplicas.Where(dir => !dir.IsOffline)
            .ToDictionary(dir => dir, dir => replicas.Count(it => it.Assigned == dir.Id));
        List<TopicPartition> lost = [];
        foreach (var (id, assigned) in replicas)
        {
            _hasLostReplicas |= IsRemoved(assigned);
            var known = _moved.GetValueOrDefault(id) ?? Find(assigned);
            if (known == Metadata && Several!.IsMetadataApart)
            {
                RequireUnused(id);
            }
            else if (known is not null)
            {
                continue;
            }
            else if (!IsRemoved(assigned) && !PartitionImage.IsReserved(assigned))
            {
                Unlisted(assigned);
                continue;
            }

            if (assigned.IsZero || counts.Count == 0) // Kafka before 3.7 names no directories.
                RequireAllOnline();
            counts[_moved[id] = counts.MinBy(it => it.Value).Key]++;
            if (IsRemoved(assigned))
                lost.Add(id);
        }

        if (lost.Count > 0)
            ReportLost(lost);
    }

    private void ReportLost(List<TopicPartition> lost)
    {
        var ofUsers = lost.FindAll(it => !TopicName.IsInternal(it.Topic));
        var first = ofUsers.Count > 0 ? ofUsers[0] : lost[0];
        var further = string.Concat(ofUsers.Take(NamedPartitions).Skip(1).Select(it => $", {it}"))
            + (ofUsers.Count > NamedPartitions ? $" and {ofUsers.Count - NamedPartitions} more of user topics" : "");
        var state = If(TopicName.ConsumerOffsets, "Some hold committed offsets: a group that loses them starts at "
                + "its auto.offset.reset, unless you run 'millrace group reset-offsets'.")
            + If(TopicName.ShareGroupState, "Some hold the state of share groups.")
            + If(TopicName.TransactionState, $"Some hold transaction state. {HangingRemedy}");
        _log($"{lost.Count.As("replicas")} replicas, such as {first.As("partition")}{further}, were in a directory "
            + $"that {LogDirConfigs.Removed} names. They start empty, and records without another replica are "
            + $"lost.{state}");

        string If(string topic, string text) => lost.Exists(it => it.Topic == topic) ? $" {text}" : "";
    }

    private IEnumerable<(TopicPartition Id, Uuid Assigned)> Replicas(ClusterImage image) =>
        from topic in image.Topics.InOrder()
        from partition in topic.Partitions.Index()
        where partition.Item.Replicas.Contains(_nodeId)
        select (new TopicPartition(topic.Name, partition.Index), partition.Item.DirectoryOf(_nodeId));

    private Uuid AssignedTo(TopicPartition id, ClusterImage image) =>
        image.Find(id.Topic)!.Partitions[id.Partition].DirectoryOf(_nodeId);

    private LogDir? Find(Uuid id) =>
        id.IsZero ? null : All.FirstOrDefault(dir => dir.Id == id) ?? _unlisted.GetValueOrDefault(id);

    private LogDir Unlisted(Uuid id) =>
        _unlisted[id] = Metadata.NewAbsent(id, $"{id}", $"The data directory with the id {id} is not in log.dirs.");

    private void RequireUnused(TopicPartition partition)
    {
        if (Metadata.Disk.Exists(partition.ToString()) || Metadata.Checkpoints.RecoveryPointOf(partition) > Offset.Zero)
        {
            throw new IOException($"{partition} is in {Metadata.Path}, which is metadata.log.dir but not in log.dirs. "
                + "Add that directory to log.dirs, or move the partitions' folders to a directory of log.dirs.");
        }
    }

    private void RequireAllOnline()
    {
        if (All.FirstOrDefault(dir => dir.IsOffline) is { } offline)
        {
            throw new IOException($"The data directory {offline.Path} is offline ({offline.Disk.Failure!.Message}), "
                + "and the metadata does not say which replicas it has. Repair it, or remove it from log.dirs.");
        }
    }

    private static IOException InTwo(
        TopicPartition partition, LogDir one, LogDir other, bool isAssigned = false) => new(
        $"{partition} is in two data directories, {one.Path} and {other.Path}, and only one copy may be used. "
        + (isAssigned
            ? $"The metadata assigns it to {other.Path}: move {one.Path}/{partition} out of the data directories, "
            : "Compare them with 'millrace log verify', move the outdated folder out of the data directories, ")
        + "and start again.");
}
