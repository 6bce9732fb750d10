using Millrace.Core.Log.Cleaner;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Core.Log.Cleaner;

/// <summary>Compaction and deletion on a disk with Windows' rules for open files.</summary>
public sealed class WindowsRulesTests
{
    private readonly SimDisk _disk = new() { HasWindowsRules = true };
    private readonly CleanedLog _log;

    public WindowsRulesTests() => _log = new CleanedLog(disk: _disk);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ASegmentIsReplacedAgainBeforeItsPredecessorIsDeleted(bool isRetired)
    {
        for (int round = 0; round < 3; round++)
        {
            AppendSegment($"{round}");
            _log.Clean();
            if (isRetired)
                _log.Log.DeleteObsolete(_log.Now);
        }

        Assert.Equal("2", Assert.Single(_log.Records()).Value);
        Assert.True(_log.Log.Close(clean: true));
        Assert.Equal(0, _disk.OpenFiles);
    }

    [Fact]
    public void ALogIsDeletedWhileTheCleanerWritesToIt()
    {
        AppendSegment("value");
        using var cleaning = new Cleaning(_log.ToClean(), _log.Map, _log.Gate, _log.Now);
        while (!_disk.Paths.Any(path => path.EndsWith(".cleaned", StringComparison.Ordinal)))
            Assert.NotNull(cleaning.Step());

        _log.Log.Delete();

        Assert.Empty(_disk.List(""));
        Assert.Throws<CleaningAbandonedException>(() => cleaning.Step());
    }

    [Fact]
    public void TheDiskRefusesWhatWindowsRefuses()
    {
        _disk.CreateDirectory("d");
        _disk.Open("d/other").Dispose();
        var open = _disk.Open("d/open");

        Assert.Throws<IOException>(() => _disk.Rename("d", "e"));
        Assert.Throws<IOException>(() => _disk.Rename("d/other", "d/open"));
        Assert.All(["D", "aux.orders-0", "a:b", "a."], name => Assert.Throws<IOException>(() => _disk.Open(name)));
        _disk.Delete("d/open");
        Assert.Throws<IOException>(() => _disk.Open("d/open"));
        Assert.Throws<IOException>(() => _disk.DeleteDirectory("d"));
        open.Dispose();
        _disk.DeleteDirectory("d");
        Assert.False(_disk.Exists("d"));
    }

    private void AppendSegment(string value)
    {
        _log.Append(("key", "old"));
        _log.Append(("key", value));
        _log.Roll();
    }
}
