using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Model;
using Millrace.Shared.Simulated;

namespace Millrace.Unit.Broker.Cluster.Quorum;

public sealed class PagedReadTests
{
    private const int PageBytes = SnapshotDownload.PiecesPerPage * QuorumSession.MaxValueBytes;

    private readonly SimLoop _loop = new();
    private readonly SimQuorum _store;
    private readonly QuorumSession _session;
    private readonly byte[] _file = new byte[(5 * PageBytes) + 100];

    public PagedReadTests()
    {
        // Each request and each response takes a millisecond.
        _store = new SimQuorum((delayMs, work) => _loop.Schedule(_loop.Steady + delayMs, work), _ => 1);
        _session = new QuorumSession(_loop, _store.Connect(1));
        new Random(1).NextBytes(_file);
    }

    [Fact]
    public void ASnapshotArrivesInPagesAndAFailedReadLosesNone()
    {
        var download = new SnapshotDownload(_session, Upload("1"));
        _store.Reaches = _ => _store.Traffic.Delivered < 3 * PageBytes;
        Assert.Null(Continue(download));
        Assert.Equal(3 * PageBytes, _store.Traffic.Delivered);

        _store.Reaches = _ => true;
        Assert.Equal(_file, Continue(download));

        // Only the page whose response was lost is read twice.
        Assert.Equal(_file.Length + PageBytes, _store.Traffic.Delivered);
    }

    [Fact]
    public void AReplacedSnapshotIsNotCompletedWithItsSuccessorsPieces()
    {
        var download = new SnapshotDownload(_session, Upload("1"));
        Upload("2");

        Assert.Null(Continue(download));
    }

    [Fact]
    public void ALogWhoseFirstPageIsTooLargeArrivesInSmallerOnes()
    {
        const int BatchBytes = 1000;
        const int MaxResponseBytes = 10 * BatchBytes;
        var keys = Enumerable.Range(0, 100).Select(offset => QuorumKeys.Batch(new Offset(offset))).ToList();
        _store.Restore(keys.Select(key => new StoreEntry(key, new byte[BatchBytes])));
        List<string> read = [];

        for (var attempt = 0; attempt < keys.Count && read.Count < keys.Count; attempt++)
        {
            var before = _store.Traffic.Delivered;
            _store.Reaches = _ => _store.Traffic.Delivered - before <= MaxResponseBytes;
            var page = Await<StoreRange>(done => _session.ReadLog(keys[read.Count], done));
            read.AddRange(page?.Entries.Select(entry => entry.Key) ?? []);
        }

        Assert.Equal(keys, read);
    }

    private SnapshotRecord Upload(string name)
    {
        var id = new SnapshotId(new Offset(10), new LeaderEpoch(1));
        var puts = Await<IReadOnlyList<StoreEntry>>(
            done => SnapshotUpload.Run(_session, id, name, _file, new StoreWrite(), done));
        return SnapshotRecord.Of(puts![0].Value);
    }

    private byte[]? Continue(SnapshotDownload download) => Await<byte[]>(download.Continue);

    private T? Await<T>(Action<Action<T?>> begin)
        where T : class
    {
        List<T?> results = [];
        begin(results.Add);
        for (var ms = 0; ms < 10_000 && results.Count == 0; ms++)
            _loop.Advance(1);
        return Assert.Single(results);
    }
}
