using Millrace.Backups;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Restoring;

/// <summary>
/// Writes a node's data directories as an imported Kafka directory has them: a metadata snapshot, and logs.
/// 1. A directory has the marker for as long as it is incomplete. No server starts on it, and a restore empties it.
/// 2. Nothing is deleted from a directory without the marker.
/// </summary>
internal sealed class RestoredDirectory(ServerSettings settings) : IDisposable
{
    private const string Marker = "restore-incomplete";
    private const int BatchBytes = 64 << 10;

    private readonly string[] _paths = PathsOf(settings.Broker);
    private readonly List<FileStream> _markers = []; // locked against a second restore

    private BrokerSettings Broker => settings.Broker;

    /// <exception cref="UsageException">A restore has begun in a directory, and has not finished.</exception>
    public static void RefuseIncomplete(BrokerSettings broker)
    {
        if (Array.Find(PathsOf(broker), IsIncomplete) is { } path)
            throw new UsageException($"The restore into {path} has not finished. Run 'millrace restore' again.");
    }

    public void RequireEmpty()
    {
        if (Array.Find(_paths, path => File.Exists(path) || (!IsIncomplete(path) && Entries(path).Any())) is { } used)
        {
            throw new UsageException($"{used} is not an empty directory, and was left unchanged. Give an empty or new "
                + "one with --data, or move its content elsewhere: it may have records that the store lacks.");
        }
    }

    public void Begin()
    {
        RequireEmpty();
        SecuredStart.CreateDataDirectories(settings);
        foreach (var path in _paths)
        {
            Directory.CreateDirectory(path);
            _markers.Add(new(Path.Combine(path, Marker), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None));
            new FileDisk(path).FlushDirectory("");
            foreach (var entry in Entries(path).ToList())
            {
                if (Directory.Exists(entry))
                    Directory.Delete(entry, recursive: true);
                else
                    File.Delete(entry);
            }
        }
    }

    public void Write(RestoredMetadata metadata, Dictionary<string, List<TableRow>> tables)
    {
        using var directories = DataDirectories.Open(Broker[LogDirConfigs.Directories], Broker, metadata.ClusterId);
        List<IDisk> disks = [.. directories.Opened.Select(directory => new FileDisk(directory.Path))];
        var cipher = Broker.MasterKeys is { } master
            ? BatchCipher.Open(disks[0], master, Randomness.Machine, Broker[EncryptionConfigs.RotationMs], disks[1..])
            : null;
        var logDisk = disks[directories.IsMetadataApart ? 1 : 0];
        foreach (var topic in tables.Keys.Select(metadata.Image.Find).OfType<TopicImage>())
        {
            var logSettings = TopicLogSettings.Of(topic, metadata.Image.Configs, Broker) with { Cipher = cipher };
            foreach (var rows in tables[topic.Name].GroupBy(row => row.Partition))
            {
                if (topic.Has(rows.Key) && topic.Partitions[rows.Key].Replicas.Contains(Broker.NodeId))
                    WriteLog(logDisk, topic, logSettings, rows, metadata.Plan);
            }
        }

        WriteMetadata(disks[0], metadata);
        disks.ForEach(disk => disk.FlushDirectory(""));
        disks.ForEach(disk => disk.Delete(Marker));
        disks.ForEach(disk => disk.FlushDirectory(""));
    }

    public void Dispose() => _markers.ForEach(marker => marker.Dispose());

    private static string[] PathsOf(BrokerSettings broker) =>
        DataDirectories.AllPaths(broker[LogDirConfigs.Directories], broker);

    private static bool IsIncomplete(string path) => File.Exists(Path.Combine(path, Marker));

    private static IEnumerable<string> Entries(string path) => !Directory.Exists(path) ? []
        : Directory.EnumerateFileSystemEntries(path).Where(it => Path.GetFileName(it) is not (Marker or "lost+found"));

    private static void WriteLog(
        IDisk disk, TopicImage topic, LogSettings logSettings, IGrouping<int, TableRow> rows, RestorePlan plan)
    {
        var now = Clock.Machine.Now;
        var id = new TopicPartition(topic.Name, rows.Key);
        var log = PartitionLog.Open(disk, id, logSettings, now, new(CleanlyClosed: false, Offset.Zero, Offset.Zero));
        log.AssignTopicId(topic.Id);
        using var batch = new RecordBatchBuilder();
        foreach (var row in rows)
        {
            if (batch.Count > 0 && batch.SizeInBytes + row.Value.Length > BatchBytes)
                Append();
            batch.Append(row.Timestamp, row.Key, row.Value);
        }

        Append();
        if (log.Flush() != ErrorCode.None || !log.Close(clean: true))
            throw Unwritable();

        void Append()
        {
            (batch.BaseOffset, batch.PartitionLeaderEpoch) = (log.LogEndOffset.Value, plan.Counters.Epoch);
            if (log.AppendCopies(batch.Build(), now) != CopyOutcome.Appended)
                throw Unwritable();
            batch.Clear();
        }

        IOException Unwritable() =>
            new($"Cannot write {id}: {log.Failure?.Message ?? "the disk is full"}. Run the restore again.");
    }

    private void WriteMetadata(IDisk disk, RestoredMetadata metadata)
    {
        var plan = metadata.Plan;
        var id = new SnapshotId(new Offset(plan.Counters.EndOffset), new LeaderEpoch(plan.Counters.Epoch));
        disk.CreateDirectory(MetadataFiles.Folder);
        MetadataSnapshot.Write(disk, id, metadata.Image.Records(), new LoadedMetadata(), new Instant(plan.TimeMs));
        if (settings.Cluster is not { } cluster)
            return;
        QuorumState.WriteVoters(disk, plan.Voters);
        new Membership(metadata.ClusterId, metadata.ClusterId, Generation: "", cluster.Known.InForce).Write(disk);
    }
}
