using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;

namespace Millrace.Unit.Connect;

public sealed class LagTests
{
    [Fact]
    public void LagIsTheAgeOfTheFirstLookBeyondThePosition()
    {
        var lag = new TimeLag<Lsn>((position, other) => position >= other);
        lag.Seen(new Lsn(100), 1000);
        lag.Seen(new Lsn(100), 2000);
        lag.Seen(new Lsn(200), 3000);
        Assert.Equal(4, lag.Seconds(new Lsn(50), 5000));
        Assert.Equal(2, lag.Seconds(new Lsn(100), 5000));
        Assert.Equal(0, lag.Seconds(new Lsn(200), 5000));
    }

    [Fact]
    public void ManyLooksAreThinnedOut()
    {
        var lag = new TimeLag<Lsn>((position, other) => position >= other);
        for (var look = 1; look <= 100_000; look++)
            lag.Seen(new Lsn((ulong)look), look * 1000L);
        Assert.Equal(99_999, lag.Seconds(default, 100_000_000));
        Assert.InRange(lag.Seconds(new Lsn(50_000), 100_000_000), 49_000, 50_000);
    }

    [Fact]
    public void RecordsWaitUntilTheirTransactionIsCommitted()
    {
        var pending = new PendingRecords();
        var (first, second) = (Part("a", "a", "b"), Part("a"));
        pending.Written(first);
        pending.Written(second);
        pending.Taken(first);
        Assert.Equal([("a", 0, 3, 30), ("b", 0, 1, 10)], Counts(pending));
        pending.Committed();
        Assert.Equal([("a", 2, 1, 10), ("b", 1, 0, 0)], Counts(pending));
        pending.Taken(second);
        pending.Committed();
        Assert.Equal([("a", 3, 0, 0), ("b", 1, 0, 0)], Counts(pending));
    }

    private static TransactionPart Part(params string[] topics)
    {
        var part = new TransactionPart();
        foreach (var topic in topics)
            part.Add(new SourceRecord(topic, new byte[3], new byte[7]));
        return part;
    }

    private static IEnumerable<(string, long, long, long)> Counts(PendingRecords pending) =>
        pending.Topics.OrderBy(t => t.Topic).Select(t => (t.Topic, t.Committed, t.Waiting, t.WaitingBytes));
}
