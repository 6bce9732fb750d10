using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Io;
using static Millrace.Connect.Cdc.Verification.TopicState;

namespace Millrace.Unit.Connect.Snapshots;

/// <summary>
/// A table is compared with its topic while transactions go on, in thousands of interleavings: no difference is seen
/// where there is none, and one that is planted is.
/// </summary>
public sealed class TopicStateTests
{
    private const int Interleavings = 3000;

    [Fact]
    public void LiveTableAndTopicAreEqual()
    {
        for (var seed = 0; seed < Interleavings; seed++)
            Assert.True(Differences(seed, lost: -1) == 0, $"seed {seed}");
    }

    [Fact]
    public void LostChangeIsFound() =>
        Assert.InRange(Enumerable.Range(0, 100).Count(seed => Differences(seed, lost: 0) > 0), 60, 100);

    /// <param name="seed">Chooses the interleaving.</param>
    /// <param name="lost">Which key's records do not come into the topic.</param>
    private static int Differences(int seed, int lost)
    {
        var random = new Random(seed);
        var table = new SimulatedTable(random);
        table.Fill();
        var start = table.Snapshot();
        using var store = new DigestStore();
        var state = new TopicState(start, store);
        foreach (var (key, value) in table.Rows.Where(r => r.Key != lost))
            state.Apply((UInt128)key, new RowVersion((UInt128)(value + 1000), 0, 0));
        var differences = 0;
        for (var check = 0; check < 5; check++)
        {
            for (var i = random.Next(40); i > 0; i--)
            {
                table.Step();
                if (random.Next(2) == 0)
                    Stream();
            }
            var seen = table.Snapshot();
            var (rows, high) = (table.Rows.ToDictionary(), table.End);
            for (var i = random.Next(10); i > 0; i--)
                table.Step();
            while (table.Log.TryPeek(out var next) && next.Commit < high)
                Stream();
            differences += rows.Count(row => state.At((UInt128)row.Key, seen) is not { Exists: true } found
                || found.Digest != (UInt128)(row.Value + 1000));
            state.Forget(seen);
        }
        return differences + (lost < 0 ? state.NotFound(start).Count() : 0);

        void Stream()
        {
            if (!table.Log.TryDequeue(out var transaction))
                return;
            if (transaction.Truncates)
                state.Truncate(transaction.Id);
            foreach (var (key, value) in transaction.Writes.Where(w => w.Key != lost))
                state.Apply((UInt128)key, value is { } written
                    ? new RowVersion((UInt128)(written + 1000), 0, transaction.Id)
                    : RowVersion.None with { Transaction = transaction.Id });
        }
    }
}
