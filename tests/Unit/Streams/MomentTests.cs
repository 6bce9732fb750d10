using Millrace.Protocol.Encryption;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using KafkaRecord = Millrace.Protocol.Records.Record;

namespace Millrace.Unit.Streams;

/// <summary>A source's store and its following copy, against the rows that a model has at each commit.</summary>
public sealed class MomentTests : IDisposable
{
    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);
    private static readonly CatalogEntry Source = new("shop", ObjectKind.Source, "", "writer");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");
    private readonly List<(byte[] Key, byte[] Value)> _changelog = [];
    private readonly Random _random = new(Seed);
    private readonly StoreModel _model = new(new Random(Seed));
    private int _committed;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MomentsKeepTheirRowsBesideAWriterThatSpillsAndCrashes(bool isEncrypted)
    {
        var limits = new StateLimits(8 << 10) { MasterKeys = isEncrypted ? MasterKeys.Parse(new('a', 64)) : null };
        for (var run = 0; run < 4; run++)
        {
            using var store = Open(limits);
            using var kept = StoreModel.NewIndex(StoreModel.Keyed);
            using var first = store.Read();
            kept.Build(first, Cancellation);
            var readers = new List<Task>();
            for (var i = 0; i < 12; i++)
            {
                var earlier = _random.Next(2) == 0 ? store.Read() : first.Retain();
                for (var epochs = _random.Next(1, 4); epochs > 0; epochs--)
                    Epoch(store);
                readers.Add(CheckAsync(earlier, store.Read(), new Random(_random.Next())));
            }
            await Task.WhenAll(readers);
            first.Dispose();
            Epoch(store);
            _model.Change(store, () => Commit(store)); // The crash loses it.
            await CheckAsync(store.Read(), store.Read(), _random);
            Assert.NotEqual(0, store.State.Store.Cache.Writes);
        }
        Assert.Equal(!isEncrypted,
            _folder.GetFiles().Any(file => File.ReadAllBytes(file.FullName).AsSpan().IndexOf("secret"u8) >= 0));
    }

    [Fact]
    public void AFollowerShowsOnlyWholeCommitsOfACompactedChangelog()
    {
        using var store = Open(new StateLimits());
        for (var run = 0; run < 4; run++)
        {
            using var copy =
                new FollowingStore(Source with { Id = "copy" }, _folder.FullName, new(), TimeProvider.System);
            var next = (int)copy.Resume(_committed);
            var compacted = 0;
            for (var round = 20; round > 0; round--)
            {
                Epoch(store);
                compacted = _random.Next(3) == 0 ? _random.Next(compacted, _committed) : compacted;
                next = Follow(copy, next, round == 1 ? _committed : _random.Next(next, _committed + 1), compacted);
            }
            using var last = copy.Read();
            Assert.Equal(store.Last.Epoch, last.Epoch);
            copy.State.Snapshot(isStopping: run % 2 == 0);
        }
    }

    [Fact]
    public void AnOldMomentFailsAndNothingIsLeftOfDroppedRelations()
    {
        using var store = Open(new StateLimits(MaxBytes: 2 << 20));
        using var old = store.Read();
        using var index = StoreModel.NewIndex(StoreModel.Keyed);
        for (var i = 0; i < 100; i++)
        {
            Epoch(store);
            index.Build(store.Last, Cancellation);
        }
        Assert.Equal("72000", Assert.Throws<SqlException>(() => old.Rows(StoreModel.Keyed)).State);

        store.Drop(StoreModel.Keyed);
        store.Drop(StoreModel.Multiset);
        do
            Commit(store);
        while (store.HasGarbage);
        var compacted = _changelog.GroupBy(it => it.Key, BytesComparer.Instance).Select(it => it.Last());
        var (key, value) = Assert.Single(compacted, it => it.Value.Length > 0);
        Assert.InRange(store.State.Store.Bytes, 0, Page.SizeOf(key, value));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private KafkaRecord RecordAt(int offset) => new()
    {
        Offset = offset,
        HasKey = true,
        Key = _changelog[offset].Key,
        HasValue = _changelog[offset].Value.Length > 0,
        Value = _changelog[offset].Value,
    };

    private SourceStore Open(StateLimits limits)
    {
        _changelog.RemoveRange(_committed, _changelog.Count - _committed);
        var store = new SourceStore(Source, _folder.FullName, limits, TimeProvider.System);
        for (var offset = (int)store.State.Resume(_committed); offset < _committed; offset++)
            store.State.Apply(RecordAt(offset));
        store.Start((key, value) => _changelog.Add((key.ToArray(), value.ToArray())));
        _model.Restart(store);
        Commit(store);
        return store;
    }

    private void Epoch(SourceStore store)
    {
        _model.Change(store, () => Commit(store));
        Commit(store);
    }

    private void Commit(SourceStore store)
    {
        _model.Commit(store.Open.Epoch);
        store.Prepare();
        store.State.Offset = _committed = _changelog.Count;
        store.Publish();
        store.Maintain(isStopping: _random.Next(20) == 0);
    }

    /// <summary>Reads what compaction up to an offset has left. The cleaner may not have reached all of it.</summary>
    private int Follow(FollowingStore copy, int next, int until, int compacted)
    {
        var replaced = Enumerable.Range(0, compacted).GroupBy(it => _changelog[it].Key, BytesComparer.Instance)
            .SelectMany(offsets => offsets.SkipLast(1)).Where(_ => _random.Next(4) > 0).ToHashSet();
        for (var offset = next; offset <= until; offset++)
        {
            using var earlier = copy.TryRead();
            if (offset == until)
                copy.Reached(until, _committed);
            else if (!replaced.Contains(offset))
                copy.Visit(RecordAt(offset));
            using var later = copy.TryRead();
            if (later is not null && later.Epoch != earlier?.Epoch)
                _model.Check(earlier ?? later, later, _random);
        }
        return until;
    }

    private Task CheckAsync(Moment earlier, Moment later, Random random) => Task.Run(() =>
    {
        using (earlier)
        using (later)
            _model.Check(earlier, later, random);
    }, Cancellation);
}
