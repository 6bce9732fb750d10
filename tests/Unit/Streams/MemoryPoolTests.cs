using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>The stores of a node within its memory budget.</summary>
public sealed class MemoryPoolTests : IDisposable
{
    private const long Total = 2 << 20;
    private const int Rows = 12_000;

    /// <summary>What a store has beside its part of the pool, and the page that it has just split.</summary>
    private const long Slack = MemoryGrant.MinBytes + (2 * Page.Size);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");
    private readonly MemoryPool _pool = new(Total);
    private readonly List<StateStore> _stores = [];

    public void Dispose()
    {
        _stores.ForEach(store => store.Dispose());
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void IdleStoresReturnMemoryToNewOnesAndLoseNoEntry()
    {
        for (var count = 1; count <= 4; count++)
        {
            _stores.Add(StateStore.Temporary(_folder.FullName, new StateLimits { Pool = _pool }));
            for (var i = 0; i < Rows; i++)
            {
                _stores[^1].Table(2).Put(new RowWriter().Long(i).Span, new RowWriter().Long(i).Raw(new byte[200]).Span);
                _stores.ForEach(store => store.Evict());
                Assert.InRange(_stores.Sum(store => store.MemoryBytes), 0, Total + (count * Slack));
            }
            Assert.All(_stores, store => Assert.InRange(store.MemoryBytes, Total / count * 3 / 4, Total + Slack));
        }
        foreach (var store in _stores)
        {
            var values = new List<long>();
            for (var cursor = new Cursor(store.Table(2)).Seek([]); cursor.MoveNext();)
                values.Add(cursor.Count);
            Assert.Equal(Enumerable.Range(0, Rows).Select(i => (long)i), values);
            store.Dispose();
        }
        _stores.Clear();
        Assert.Equal(0, _pool.Granted);
    }
}
