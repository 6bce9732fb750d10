using Millrace.Connect.Journal;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Pipelines.Running;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class JournalSearchTests
{
    /// <summary>The transactions 7, 5 and 6 commit at 10, 20 and 30. The other positions are marks.</summary>
    [Theory]
    [InlineData(new uint[0], 40L)]
    [InlineData(new uint[] { 6 }, 25L)]
    [InlineData(new uint[] { 5, 6 }, 10L)]
    [InlineData(new uint[] { 5, 6, 7 }, 1L)]
    [InlineData(new uint[] { 5 }, null)]
    public async Task AViewWithoutASlotIsBeforeTheFirstTransactionThatItLacks(uint[] running, long? place)
    {
        var source = new PostgresKind().NewCopySource(PostgresConfig.Of(new Dictionary<string, string>
        {
            ["name"] = "shop",
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "127.0.0.1",
            ["database.user"] = "app",
            ["database.dbname"] = "shop",
        }), _ => { });
        using var journal = new Commits([At(10, 10, 7), At(20, 20, 5), At(25, 20, 5), At(30, 30, 6), At(40, 30, 6)]);
        var view = new LsnPosition(new Lsn(40)) { Visible = new TransactionSnapshot(8, running) };

        var found = await JournalSearch.FindAsync(
            journal, source, view, At(1, 0, 0), () => { }, TestContext.Current.CancellationToken);

        Assert.Equal(place, found?.Offset);
    }

    private static JournalPosition At(uint end, uint lastCommit, uint transaction) => new(
        Guid.Empty, end, new LsnPosition(new Lsn(end), new Lsn(lastCommit), transaction, 0).ToJson().ToJsonString());

    private sealed class Commits(JournalPosition[] positions) : IJournal, IJournalReader
    {
        private int _next;

        public IJournalReader ReadAfter(JournalPosition position, JournalContent content) => this;

        public Task<IReadOnlyList<JournalEntry>> ReadAsync(CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyList<JournalEntry>>([new CommitEntry(positions[_next++])]);

        public Task<JournalPosition?> OriginAsync(CancellationToken cancellation) => throw new NotSupportedException();

        public Task<JournalPosition?> EndAsync(CancellationToken cancellation) => throw new NotSupportedException();

        public Task<bool> ContainsAsync(JournalPosition position, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task<string?> StateAtAsync(JournalPosition position, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task TrimAsync(JournalPosition slowest, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
