using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Core.Log;

/// <summary>What keeps a segment fast when it is large.</summary>
public sealed class LargeSegmentTests
{
    private readonly LogFixture _fixture = new(LogSettings.Default);

    [Fact]
    public void Recovery_reads_only_what_is_behind_the_checkpoint_before_the_last()
    {
        foreach (int batches in (int[])[500, 500, 5])
        {
            Append(batches, 5000);
            _fixture.Checkpoint();
        }

        SimDisk disk = _fixture.Disk.Crash();
        int reads = 0;
        disk.Before = (call, _) => reads += call == DiskCall.Read ? 1 : 0;

        var recovered = new LogFixture(LogSettings.Default, disk, clean: false, recoveryPoint: 1005);

        Assert.Equal(1005, recovered.Log.LogEndOffset.Value);
        Assert.InRange(reads, 1, 50);
        _ = new LogFixture(LogSettings.Default, disk, clean: false, recoveryPoint: 1005);
        Assert.InRange(reads, 1, 100);
    }

    [Fact]
    public void Two_snapshots_stay_beside_those_of_the_segments()
    {
        for (int i = 0; i < 5; i++)
        {
            Append(1, 10);
            _fixture.Checkpoint();
            Append(1, 10);
            _fixture.Log.Roll(LogFixture.Now);
        }

        Assert.Equal(5 + 2, _fixture.Disk.Paths.Count(path => path.EndsWith(".snapshot", StringComparison.Ordinal)));
    }

    private void Append(int batches, int bytes)
    {
        for (int i = 0; i < batches; i++)
            Assert.Equal(ErrorCode.None, _fixture.Append(LogFixture.Batch([new string('v', bytes)])).Error);
    }
}
