using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Broker.Cluster.Quorum;

public sealed class CopyWriterTests
{
    private readonly SimDisk _disk = new();
    private readonly SimLoop _background = new(), _computing = new();
    private readonly MetadataLogOptions _options = new(1) { BytesBetweenSnapshots = 100_000, Log = _ => { } };
    private readonly MetadataReplay _replay = new();
    private long _end;

    [Fact]
    public void ChangesAreStoredWhileALargeSnapshotIsEncoded()
    {
        using var copy = new MetadataCopy(_disk, _options, _background, isReplaceable: true);
        var writer = new CopyWriter(copy, _background, _computing);
        AddTopic(writer, "large", SnapshotEncoder.LargePartitions);
        var dueAt = _end;

        AddTopic(writer, "later", 1);
        Assert.Equal((_end, 0), (copy.FlushedOffset.Value, writer.SnapshotEnd.Value));

        _computing.RunPosted();
        _background.RunPosted();
        Assert.Equal(dueAt, writer.SnapshotEnd.Value);
        using var restarted = new MetadataCopy(_disk.Crash(), _options, _background, isReplaceable: true);
        Assert.Equal(dueAt, restarted.NewestSnapshot?.EndOffset.Value);
        Assert.Equal(["large", "later"], restarted.Records.OfType<TopicRecord>().Select(topic => topic.Name));
        Assert.Equal(SnapshotEncoder.LargePartitions + 1, restarted.Records.OfType<PartitionRecord>().Count());
    }

    [Fact]
    public void ASnapshotOfACopyThatWasReplacedMeanwhileIsDropped()
    {
        using var copy = new MetadataCopy(_disk, _options, _background, isReplaceable: true);
        var writer = new CopyWriter(copy, _background, _computing);
        AddTopic(writer, "large", SnapshotEncoder.LargePartitions);
        var newer = new SnapshotId(new Offset(_end + 5), new LeaderEpoch(1));
        writer.Install(newer, MetadataSnapshot.Encode(newer, [], new LoadedMetadata(), _background.Now));

        _computing.RunPosted();
        _background.RunPosted();

        Assert.Equal([newer], MetadataSnapshot.Find(_disk));
    }

    private void AddTopic(CopyWriter writer, string name, int partitions)
    {
        var id = new Uuid(1, (ulong)_end + 1);
        List<IMessage> records =
        [
            new TopicRecord { Name = name, TopicId = id },
            .. Enumerable.Range(0, partitions).Select(at => new PartitionRecord { TopicId = id, PartitionId = at }),
        ];
        using var batch = new RecordBatchBuilder { BaseOffset = _end, PartitionLeaderEpoch = 1 };
        MetadataFiles.Fill(batch, records, _background.Now);
        records.ForEach(_replay.Replay);
        _end += records.Count;
        writer.Append([batch.Build().ToArray()]);
        writer.Offer(_replay.Image, new SnapshotId(new Offset(_end), new LeaderEpoch(1)));
        _background.RunPosted();
    }
}
