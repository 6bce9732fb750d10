using Millrace.Backups.Stored;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Records;

namespace Millrace.Backups.Restoring;

/// <summary>Writes a node's files as an imported Kafka directory has them: a metadata snapshot, and logs.</summary>
/// <param name="cluster">Null for a single node.</param>
internal sealed class RestoredFiles(BrokerSettings broker, ClusterSettings? cluster, IRandomness random)
{
    private const int BatchBytes = 64 << 10;

    /// <param name="disks">All of the node's disks. The first one has the metadata.</param>
    public void Write(
        List<IDisk> disks, IDisk logDisk, RestoredMetadata metadata, Dictionary<string, List<TableRow>> tables)
    {
        var cipher = broker.MasterKeys is { } master
            ? BatchCipher.Open(disks[0], master, random, broker[EncryptionConfigs.RotationMs], disks[1..])
            : null;
        foreach (var topic in tables.Keys.Select(metadata.Image.Find).OfType<TopicImage>())
        {
            var logSettings = TopicLogSettings.Of(topic, metadata.Image.Configs, broker) with { Cipher = cipher };
            foreach (var rows in tables[topic.Name].GroupBy(row => row.Partition))
            {
                if (topic.Has(rows.Key) && topic.Partitions[rows.Key].Replicas.Contains(broker.NodeId))
                    WriteLog(logDisk, topic, logSettings, rows, metadata.Plan);
            }
        }

        WriteMetadata(disks[0], metadata);
    }

    private static void WriteLog(
        IDisk disk, TopicImage topic, LogSettings logSettings, IGrouping<int, TableRow> rows, RestorePlan plan)
    {
        var now = new Instant(plan.TimeMs);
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
        if (cluster is null)
            return;
        QuorumState.WriteVoters(disk, plan.Voters);
        new Membership(metadata.ClusterId, metadata.ClusterId, Generation: "", cluster.Known.InForce).Write(disk);
    }
}
