using Millrace.Core.Model;
using Millrace.Core.Tiering;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Tiering;

/// <summary>The manifest's fence and size.</summary>
public sealed class RemoteLogTests
{
    private readonly MemoryRemoteStore _store = new();
    private readonly SeededIds _ids = new(new Random(1));

    [Theory]
    [InlineData(1)]
    [InlineData(20)] // The version that the former leader writes has been deleted again.
    public async Task AFormerLeaderNeitherCommitsNorSweeps(int commits)
    {
        var (former, successor) = (NewLog(), NewLog());
        var stale = await former.CommitAsync(new RemoteManifest());
        var newest = await successor.ReplaceAsync(stale, Offset.Zero, Offset.Zero, Segments(300));
        for (var i = 0; i < commits; i++)
            newest = await successor.CommitAsync(newest);

        var refusal = await Assert.ThrowsAsync<RemoteStoreException>(() => former.CommitAsync(stale));
        await former.SweepAsync(stale, new Offset(long.MaxValue));

        Assert.Equal(RemoteError.AlreadyExists, refusal.Error);
        Assert.Equal("7", (await NewLog().FindAsync((await NewLog().LoadAsync())!, new Offset(7)))!.Name);
    }

    [Fact]
    public async Task OnePageFindsOneOfAHundredThousandSegments()
    {
        var log = NewLog();
        await log.CommitAsync(await log.ReplaceAsync(new(), Offset.Zero, Offset.Zero, Segments(100_000)));
        var manifest = (await NewLog().LoadAsync())!;
        var wanted = new Offset(54_321);
        foreach (var page in manifest.Pages.Where(it => it.EndOffset <= wanted || it.BaseOffset > wanted))
            _store.Objects.Remove(log.Keys.Data + page.Name);

        Assert.Equal(100_000, manifest.SegmentCount);
        Assert.Equal("54321", (await NewLog().FindAsync(manifest, wanted))!.Name);
        Assert.InRange(_store.Objects.Values.Sum(bytes => bytes.Length), 1, 200_000);
    }

    private static List<RemoteSegment> Segments(int count) =>
        [.. Enumerable.Range(0, count).Select(i => new RemoteSegment($"{i}", "", new(i), new(i + 1), 1, i, i))];

    private RemoteLog NewLog() => new(new RemoteObjects(_store), new Uuid(1, 1), 0, _ids);
}
