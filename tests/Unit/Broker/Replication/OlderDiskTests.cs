using Millrace.Shared.Simulated;

namespace Millrace.Unit.Broker.Replication;

/// <summary>Logs that return from an earlier time or are lost, while a disk with every acknowledged record survives.
/// </summary>
public sealed class OlderDiskTests
{
    [Fact]
    public void ASnapshotThatReturnsFirstDoesNotLead()
    {
        var topic = new ReplicatedTopic();
        topic.Produce(1, "a");
        var snapshot = topic[1].Disk.Crash();
        topic.Produce(1, "b");
        topic[3].Kill();
        topic.AwaitIsr(1, 1, 2);
        topic[2].Kill();
        topic.Cluster.Run(5000);
        topic[1].Kill();
        topic[1].Disk = snapshot;

        topic.Restart(1);
        topic.Cluster.Run(5000);
        topic.Restart(3);
        topic.Restart(2);

        topic.AwaitRecords("0:a 1:b");
    }

    [Fact]
    public void OfBackupsThatWereTakenInTurnTheNewestLeads()
    {
        var topic = new ReplicatedTopic();
        List<SimDisk> backups = [];
        foreach (var node in topic.Cluster.Nodes)
        {
            topic.Produce(topic.Image(node.Id).Leader, $"before-{node.Id}");
            node.Stop();
            backups.Add(node.Disk.Crash());
            topic.Restart(node.Id);
            topic.AwaitIsr(node.Id, 1, 2, 3);
            topic.Cluster.Run(500);
        }

        foreach (var (node, backup) in topic.Cluster.Nodes.Zip(backups))
        {
            node.Stop();
            node.Disk = backup;
        }

        topic.Cluster.Store.Wipe();
        topic.Cluster.Form();

        topic.AwaitRecords("0:before-1 1:before-2 2:before-3");
    }

    [Fact]
    public void TheSurvivorOfTwoLostDisksLeads()
    {
        var topic = new ReplicatedTopic();
        topic.Produce(1, "a");
        topic[1].Wipe();
        topic[2].Wipe();
        topic[3].Kill();
        topic.Cluster.Store.Wipe();

        topic.Cluster.Form();

        topic.AwaitRecords("0:a");
    }

    [Fact]
    public void AFolderThatIsReplacedAfterACleanShutdownDoesNotLead()
    {
        var topic = new ReplicatedTopic(null, 1, "min.insync.replicas=1");
        topic.Produce(1, "a");
        topic[1].Stop();
        var older = topic[1].Disk.Crash();
        topic.Restart(1);
        topic.AwaitIsr(1, 1, 2, 3);
        topic.Produce(topic.Image(1).Leader, "b");
        topic.Cluster.Run(1000);
        topic[2].Stop();
        topic[3].Stop();
        topic.AwaitIsr(1, 1);
        topic[1].Stop();
        topic[1].Disk.DeleteDirectory("t-0");
        topic[1].Disk.CreateDirectory("t-0");
        foreach (var path in older.Paths.Where(path => path.StartsWith("t-0/", StringComparison.Ordinal)))
            topic[1].Disk.SetContent(path, older.Content(path));

        topic.Restart(1);
        topic.Restart(2);
        topic.Restart(3);

        topic.AwaitRecords("0:a 1:b");
    }
}
