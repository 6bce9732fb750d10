using System.Collections.Concurrent;
using System.Net;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Broker.Io;

/// <summary>What a start makes of the directories a, b and m in the real file system.</summary>
public sealed class DataDirectoriesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("millrace-dirs-").FullName;
    private readonly ConcurrentQueue<string> _log = [];

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void EachDirectoryIsLockedAndHasItsOwnIdInOneCluster()
    {
        using var directories = Open("a,b");

        Assert.Equal(2, directories.Opened.DistinctBy(it => it.DirectoryId).Count());
        Assert.Single(directories.Opened.DistinctBy(it => it.ClusterId));
        Assert.Contains("is in use", Assert.Throws<DataDirectoryException>(
            () => DataDirectory.Open(At("b"), 1, Randomness.Machine)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void OneDirectoryGetsNoList()
    {
        using var directories = Open("a");

        Assert.False(directories.AreSeveral);
        Assert.Equal([".lock", "meta.properties"], Directory.GetFiles(At("a")).Select(Path.GetFileName).Order());
    }

    [Fact]
    public void AnEmptiedDirectoryIsAbsentAndUntouchedUntilItIsGivenUp()
    {
        var id = Use("a,b")[1];
        Empty("b");
        Use("a,b");
        using (var directories = Open("a,b"))
            Assert.Equal((id, At("b")), directories.Absent.Select(it => (it.Id, it.Path)).Single());
        Assert.Empty(Directory.GetFileSystemEntries(At("b")));

        var replaced = Use("a,b", $"log.dirs.removed={id}")[1];

        Assert.NotEqual(id, replaced);
        Assert.Equal(replaced, Use("a,b")[1]);
    }

    [Fact]
    public void ANewDirectoryMayComeFirstAndDisksMayChangeTheirPaths()
    {
        var first = Use("a")[0];
        var second = Use("b,a")[1];
        Directory.Move(At("b"), At("m"));

        Assert.Equal([first, second], Use("m,b,a").Take(2));
    }

    [Theory]
    [InlineData("a,b")]
    [InlineData("b,a")]
    [InlineData("b")]
    public void ANodeDoesNotStartWithoutItsMetadata(string logDirs)
    {
        var ids = Use("a,b");
        Empty("a");

        Assert.Contains($"set log.dirs.removed={ids[0]}", Refusal(logDirs), StringComparison.Ordinal);
        Assert.Contains(ids[1], Use(logDirs, $"log.dirs.removed={ids[0]}"));
    }

    [Fact]
    public void ASingleNodeSaysWhatIsLostWithItsMetadata()
    {
        var setting = $"log.dirs.removed={Use("a,b")[0]}";
        Empty("a");

        Assert.Contains("ACLs and users", Refusal("a,b"), StringComparison.Ordinal);
        Run("a,b", setting);
        Run("a,b", setting);
        Assert.Single(_log, line => line.Contains("fewer partitions", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("a", 0)]
    [InlineData("b", 1)]
    public void ADirectoryThatWasGivenUpIsRefusedWithoutTheSetting(string name, int index)
    {
        var id = Use("a,b")[index];
        Directory.Move(At(name), At("old"));
        Use("a,b", $"log.dirs.removed={id}");
        var current = Use("a,b");
        Directory.Move(At(name), At("new"));
        Directory.Move(At("old"), At(name));

        Assert.Contains($"{At(name)} ({id}) was given up", Refusal("a,b"), StringComparison.Ordinal);

        Directory.Move(At(name), At("old"));
        Directory.Move(At("new"), At(name));
        Assert.Equal(current, Use("a,b"));
    }

    [Fact]
    public void DirectoriesThatContradictEachOtherAreRefused()
    {
        var id = Use("a,b")[1];
        Assert.Contains("still has its data", Refusal("a,b", $"log.dirs.removed={id}"), StringComparison.Ordinal);
        Assert.Contains(
            $"set metadata.log.dir={At("a")}", Refusal("a,b", $"metadata.log.dir={At("m")}"), StringComparison.Ordinal);

        Open("m").Dispose();
        Assert.Contains("belongs to cluster", Refusal("a,m"), StringComparison.Ordinal);
        File.Copy(At("b/meta.properties"), At("m/meta.properties"), overwrite: true);
        Assert.Contains("the same directory.id", Refusal("a,b,m"), StringComparison.Ordinal);
    }

    [Fact]
    public void ASeparateMetadataDirectoryIsNotEnoughToStart()
    {
        var setting = $"metadata.log.dir={At("m")}";
        var ids = Use("a", setting);
        Assert.Equal([true, false], [HasMetadata("m"), HasMetadata("a")]);
        Assert.All("ma", name => Assert.True(File.Exists(At($"{name}/.kafka_cleanshutdown"))));
        Empty("a");

        Assert.Contains($"{At("a")} (id {ids[1]}): it has no meta", Refusal("a", setting), StringComparison.Ordinal);

        bool HasMetadata(string name) => Directory.Exists(At($"{name}/__cluster_metadata-0"));
    }

    private string At(string name) => Path.Combine(_root, name);

    private void Empty(string name)
    {
        Directory.Delete(At(name), recursive: true);
        Directory.CreateDirectory(At(name));
    }

    private string Paths(string names) => string.Join(',', names.Split(',').Select(At));

    private static BrokerSettings Settings(string[] settings) =>
        new(settings.Select(it => it.Split('=')).ToDictionary(it => it[0], it => it[1]));

    private DataDirectories Open(string names, params string[] settings) =>
        DataDirectories.Open(Paths(names), Settings(settings), "");

    /// <summary>Starts and stops a node. Returns the ids of its directories, that of the metadata first.</summary>
    private List<Uuid> Use(string names, params string[] settings)
    {
        List<Uuid> ids;
        using (var directories = Open(names, settings))
            ids = [.. directories.Opened.Select(it => it.DirectoryId)];
        Run(names, settings);
        return ids;
    }

    private void Run(string names, params string[] settings) => Node.Start(
        Paths(names), new IPEndPoint(IPAddress.Loopback, 0), Settings(settings), it => _log.Enqueue(it.Text)).Dispose();

    private string Refusal(string names, params string[] settings) =>
        Assert.Throws<DataDirectoryException>(() => Open(names, settings)).Message;
}
