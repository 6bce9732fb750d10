using Millrace.Connect.Io;
using Millrace.Connect.Verifying;

namespace Millrace.Unit.Connect.Sinks;

public sealed class ComparisonTests
{
    [Fact]
    public void MapsThatSpillToDiskEqualDictionaries()
    {
        var random = new Random(1);
        using var store = new DigestStore(entriesInMemory: 500);
        (DigestMap<long> Map, Dictionary<UInt128, long> Model)[] pairs =
            [(store.NewMap<long>(), []), (store.NewMap<long>(), [])];
        for (var step = 0; step < 30_000; step++)
        {
            var (map, model) = pairs[random.Next(2)];
            var key = DigestStore.DigestOf($"{random.Next(8000)}");
            Assert.Equal(model.TryGetValue(key, out var value) ? value : null, map.Find(key));
            Assert.Equal(!model.ContainsKey(key), map.Set(key, step));
            model[key] = step;
            if (step != 15_000)
                continue;
            map.Clear();
            model.Clear();
        }

        Assert.Equal(0, store.FreeEntries);
        foreach (var (map, model) in pairs)
        {
            foreach (var (key, value) in map.Entries())
                map.Set(key, -value);
            Assert.Equal(model.Count, map.Count);
            Assert.Equal(model.Select(it => (it.Key, -it.Value)).Order(), map.Entries().Order());
        }
    }

    [Fact]
    public async Task OnlyAKeyThatStandsStillIsADifference()
    {
        var table = new TableResult("t");
        Action read = () => { };
        using var comparison = new Comparison(cancellation => Task.Run(read, cancellation)) { SteadyRounds = 2 };
        foreach (var key in (string[])["late", "hot", "wrong"])
            comparison.Differs(table, key, key);
        read = () =>
        {
            foreach (var key in (string[])["new", "hot", "wrong"])
                comparison.Differs(table, key, key, hasChanged: key == "hot");
        };

        await comparison.SettleAsync(TestContext.Current.CancellationToken);

        Assert.Equal((1, 1, "wrong"), (table.Different, table.Changing, Assert.Single(table.Lines)));
    }
}
