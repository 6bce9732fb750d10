using Millrace.Broker.Metrics;
using Millrace.Core.Model;
using Millrace.Web.Ui.Groups;

namespace Millrace.Unit.Web;

public sealed class GroupHistoryTests
{
    private static readonly DateTimeOffset Begin = DateTimeOffset.UnixEpoch;
    private readonly GroupHistory _history = new(() => []);

    [Fact]
    public void TheLastThreeHoursAreKept()
    {
        for (var look = 0; look < 2000; look++)
            _history.Add([Lag("a", 0, look), Lag("a", 1, 5)], Begin.AddSeconds(10 * look));
        var looks = _history.Of("a");
        Assert.Equal(new LagSample(19_990, 2004, 5), looks[^1]);
        Assert.Equal(TimeSpan.FromHours(3).TotalSeconds, looks[^1].UnixSeconds - looks[0].UnixSeconds + 10);
    }

    [Fact]
    public void OfManyGroupsLessIsKept()
    {
        var lags = Enumerable.Range(0, 10_000).Select(group => Lag($"{group}", 0, 1)).ToList();
        for (var look = 0; look < 30; look++)
            _history.Add(lags, Begin);
        Assert.Equal(20, _history.Of("7").Count);
        _history.Add([], Begin);
        Assert.Empty(_history.Of("7"));
    }

    private static GroupLag Lag(string group, int partition, long records) =>
        new(group, new TopicPartition("orders", partition), Offset.Zero, records, 5);
}
