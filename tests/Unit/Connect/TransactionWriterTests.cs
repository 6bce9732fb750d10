using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Sources;

namespace Millrace.Unit.Connect;

public sealed class TransactionWriterTests
{
    /// <summary>While no broker takes them, they must not fill the memory.</summary>
    [Fact]
    public void TransactionsWithoutRecordsFillTheQueueToo()
    {
        using var writer = new TransactionWriter(topics: null!, capacity: 1000);
        var end = new LsnPosition(default(Lsn)).With(SnapshotQueue.Empty);
        Assert.Contains(Enumerable.Range(0, 100),
            _ => !writer.CompleteAsync(end, TestContext.Current.CancellationToken).AsTask().IsCompleted);
    }
}
