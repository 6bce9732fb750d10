using Millrace.Connect.Postgres.Snapshots;

namespace Millrace.Unit.Connect.Snapshots;

/// <summary>The bitmap answers as a set would, while it grows, and after it or the transaction ids wrap.</summary>
public sealed class PublishedTransactionsTests
{
    private const uint Tracked = 1 << 24;

    [Theory]
    [InlineData(700u, 10)]
    [InlineData(uint.MaxValue - 5000, 10)]
    [InlineData(uint.MaxValue - Tracked, 10_000)]
    public void ItHoldsWhatWasAddedAndWhatIsTooOldToKnow(uint first, int longestStep)
    {
        var random = new Random(longestStep);
        var published = new PublishedTransactions(first);
        var added = new HashSet<long>();
        long newest = 0;
        for (var count = 0; count < 5000; count++)
        {
            // Transactions commit in another order than they begin, and some have begun before the first.
            var distance = newest + random.Next(-longestStep, 2 * longestStep);
            published.Add(IdAt(distance));
            added.Add(distance);
            newest = Math.Max(newest, distance);
            var next = added.Contains(newest) ? newest + 1 : 0;

            foreach (var asked in new[] { distance, distance - 1, newest + 1, random.NextInt64(-9, newest + 9) })
            {
                var isTooOld = asked < 0 || asked < next - Tracked;
                Assert.Equal(isTooOld || added.Contains(asked), published.MayHold(IdAt(asked)));
            }
        }

        uint IdAt(long distance) => unchecked((uint)(first + distance));
    }

    [Fact]
    public void AFewTransactionsNeedLittleMemory()
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var published = new PublishedTransactions(1_000_000);
        published.Add(999_999);
        published.Add(1_010_000);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 64 << 10);
    }
}
