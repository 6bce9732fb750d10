using Millrace.Protocol;

namespace Millrace.Simulation.Tiering;

/// <summary>Tiered storage on a disk that is damaged or full.</summary>
public sealed class DiskFaultTests
{
    private static readonly string Segment = $"{TieredNode.Topic}-0/{0:D20}.log";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnUploadPassesADamagedBatchAndMarksItUntilItIsRepaired(bool isRepaired)
    {
        var node = new TieredNode();
        node.Create("remote.storage.enable=false");
        node.Write("a=0", producer: 7);
        node.Write("b=rotten");
        node.EndTransaction(7, commits: true);
        node.WriteSlowly("c=3");
        var position = node.Disk.Content(Segment).AsSpan().IndexOf("rotten"u8);
        node.Disk.Flip(Segment, position, 0);
        node.Alter("remote.storage.enable=true");
        node.Pass(seconds: 5);
        Assert.Equal(4, node.Partition.Remote!.Status!.EndOffset.Value);
        if (isRepaired)
        {
            node.Disk.Flip(Segment, position, 0);
            node.Restart();
        }

        node.Alter("local.retention.ms=0");
        node.Pass(seconds: 5);
        Assert.Equal(4, node.Partition.Log.LocalStartOffset.Value);
        Assert.NotEqual(0, node.Fetch(0)[0].Records.Length);
        Assert.Equal(isRepaired ? ErrorCode.None : ErrorCode.CorruptMessage, node.Fetch(1)[0].ErrorCode);
        Assert.Equal(isRepaired ? ["b=rotten", "c=3"] : ["c=3"], node.Read(from: isRepaired ? 1 : 2));
    }

    [Fact]
    public void ADiskThatRunsLowFreesWhatIsUploaded()
    {
        var node = new TieredNode("remote.log.upload.interval.ms=300000");
        node.Create("retention.ms=-1");
        node.Disk.Capacity = 8 << 20;
        var records = Enumerable.Range(0, 200).Select(key => $"{key}={new string('x', 100_000)}").ToList();
        foreach (var record in records)
        {
            node.Write(record);
            node.Pass(seconds: 1);
            Assert.Empty(node.Problems);
        }

        node.Disk.Capacity = long.MaxValue;
        Assert.Equal(records, node.Read());
    }
}
