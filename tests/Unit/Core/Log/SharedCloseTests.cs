using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Core.Log;

/// <summary>Many logs are closed with a few flushes, and leave the files that their own closes would.</summary>
public sealed class SharedCloseTests
{
    private const int Logs = 300;

    [Fact]
    public void TheFlushesDoNotGrowWithTheLogs()
    {
        var disk = new SimDisk();
        var logs = Written(disk, Logs);
        var flushes = 0;
        disk.Before = (call, _) => flushes += call is DiskCall.Flush or DiskCall.FlushDirectory ? 1 : 0;

        PartitionLog.PrepareClose(logs, disk);

        Assert.All(logs, log => Assert.True(log.Close(clean: true)));
        Assert.Equal((4, 0), (flushes, disk.OpenFiles));
        Assert.All(logs, log => Assert.Equal(log.LogEndOffset, log.RecoveryPoint));
        Assert.Equal(ClosedAlone(Logs), Durable(disk));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void AfterAFailedSharedFlushEachLogFlushesItself(int failing)
    {
        var disk = new SimDisk();
        var logs = Written(disk, 3);
        var calls = 0;
        disk.Before = (call, _) =>
        {
            if (call == DiskCall.FlushDirectory && ++calls == failing)
                throw new IOException("Input/output error");
        };

        PartitionLog.PrepareClose(logs, disk);

        Assert.All(logs, log => Assert.Equal(Offset.Zero, log.RecoveryPoint));
        Assert.All(logs, log => Assert.True(log.Close(clean: true)));
        Assert.Equal(ClosedAlone(3), Durable(disk));
    }

    private static List<PartitionLog> Written(SimDisk disk, int count) =>
    [
        .. Enumerable.Range(0, count).Select(index =>
        {
            var log = PartitionLog.Open(
                disk, new TopicPartition("orders", index), LogFixture.Small, LogFixture.Now,
                new LogOpening(true, Offset.Zero, Offset.Zero));
            for (var epoch = 0; epoch <= index % 20; epoch++)
            {
                var appended = log.Append(
                    LogFixture.Batch(["a", "b"]), new LeaderEpoch(epoch), LogFixture.Now, AppendOrigin.VerifiedClient);
                Assert.Equal(ErrorCode.None, appended.Error);
            }

            return log;
        }),
    ];

    private static List<string> ClosedAlone(int count)
    {
        var disk = new SimDisk();
        Assert.All(Written(disk, count), log => Assert.True(log.Close(clean: true)));
        return Durable(disk);
    }

    /// <summary>What a power cut leaves. A log's own close does not flush its snapshot, which has a checksum.</summary>
    private static List<string> Durable(SimDisk disk)
    {
        var left = disk.Crash();
        return
        [
            .. left.Paths.Select(path => path.EndsWith(".snapshot", StringComparison.Ordinal)
                ? path
                : $"{path} {Convert.ToHexString(left.Content(path))}"),
        ];
    }
}
