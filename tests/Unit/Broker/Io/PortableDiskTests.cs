using Millrace.Broker.Io.Disk;
using Millrace.Core.Log;

namespace Millrace.Unit.Broker.Io;

public sealed class PortableDiskTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("millrace-disk-").FullName;
    private readonly FileDisk _disk;

    public PortableDiskTests() => _disk = new FileDisk(_folder, maxHandles: 2, calls: PortableFileCalls.Instance);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void AMovedFileIsOpenedAgainAfterOthersHaveTakenItsDescriptor()
    {
        using var file = _disk.Open("a");
        file.Write(1, [7, 8, 9]);
        file.Truncate(3);
        file.Flush();
        file.MoveTo("b");
        var others = Enumerable.Range(0, 10).Select(number => _disk.Open($"{number}")).ToList();
        var read = new byte[10];

        Assert.Equal([0, 7, 8], read[..file.Read(0, read)]);
        Assert.InRange(_disk.Handles, 1, 4);
        Assert.Equal(-1, file.AcquireDescriptor());
        others.ForEach(other => other.Dispose());
    }

    [Fact]
    public void FailuresHaveTheTypesOfTheLinuxBackEnd()
    {
        File.CreateSymbolicLink(Path.Combine(_folder, "full"), "/dev/full");
        using var full = _disk.Open("full");

        Assert.Throws<DiskFullException>(() => full.Write(0, [1]));
        Assert.Throws<IOException>(full.Flush);
        Assert.Throws<FileNotFoundException>(() => _disk.Open("missing/a"));
        Assert.Throws<FileNotFoundException>(() => _disk.Rename("missing", "a"));
        Assert.Throws<FileNotFoundException>(() => _disk.CreateDirectory("missing/a"));
        Assert.Throws<FileNotFoundException>(() => _disk.FlushDirectory("missing"));
        _disk.Delete("missing/a");
        Assert.False(_disk.Exists("missing/a"));
    }
}
