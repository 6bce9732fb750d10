using Millrace.Admin;
using Millrace.Client;
using Millrace.Connect.Journal;
using Millrace.Integration.Connect;
using Millrace.Protocol;

namespace Millrace.Integration.Journal;

/// <summary>Readers get exactly what writers have committed, whatever else happens in the topic.</summary>
public sealed class JournalTests(Servers servers)
{
    /// <summary>More than a reader holds while it seeks a commit.</summary>
    private const int LargeBytes = 5 << 20;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task OnlyCommittedTransactionsAreReadFromAnyCommit(int seed)
    {
        var random = new Random(seed);
        var records = new RandomRecords(random);
        using var journal = new TestJournal(servers);
        var writer = await journal.OpenAsync();
        var state = "first";
        journal.Commit(writer, state);
        var written = new List<string>();
        var commits = new List<(JournalPosition Position, int Count, string State)>();
        for (var step = 0; step < 100; step++)
        {
            commits.Add((await journal.EndAsync(), written.Count, state));
            if (step == 20 || random.Next(5) == 0)
            {
                records.Write(writer, step == 20 ? LargeBytes : random.Next(100_000));
                writer.Flush();
                writer = await InterruptAsync(journal, writer, random);
            }
            for (var count = random.Next(60); count >= 0; count--)
                written.Add(records.Write(writer, (step, count) == (30, 0) ? LargeBytes : 0));
            written.Add($"note {step}");
            writer.Note(new CopyEntry(null, written[^1]));
            var changed = random.Next(15) == 0 ? state = new string('s', random.Next(1, 90_000)) : null;
            written.Add(journal.Commit(writer, changed));
        }

        var all = await journal.ReadAsync();
        Assert.Equal(written, all.Select(RandomRecords.Describe));
        Assert.Equal(OffsetsOf(all).Distinct().Order(), OffsetsOf(all));
        foreach (var (position, count, stateThere) in commits.Where(_ => random.Next(8) == 0))
        {
            await journal.Stored.TrimAsync(position, Cancellation);
            var rest = await journal.ReadAsync(position);
            Assert.Equal(written.Skip(count), rest.Select(RandomRecords.Describe));
            Assert.Equal(OffsetsOf(all.Skip(count)), OffsetsOf(rest));
            Assert.Equal(stateThere, await journal.Stored.StateAtAsync(position, Cancellation));
        }
        Assert.False(await journal.Stored.ContainsAsync(commits[0].Position, Cancellation));
        Assert.Null(await journal.Stored.OriginAsync(Cancellation));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AReaderNoticesLostRecordsAndTheJournalContinues(bool isCreatedAgain)
    {
        var records = new RandomRecords(new Random(1));
        using var journal = new TestJournal(servers);
        var writer = await journal.OpenAsync();
        journal.Commit(writer);
        using var reader = journal.Stored.ReadAfter(await journal.EndAsync(), JournalContent.Events);
        journal.Commit(writer);
        var reached = await journal.EndAsync();
        await TestJournal.ReadAsync(reader, reached);

        records.Write(writer, 200_000);
        writer.Flush();
        await journal.EmptyAsync();
        if (isCreatedAgain)
        {
            using var cluster = new KafkaCluster(servers.Bootstrap);
            await cluster.Topics.DeleteAsync([journal.Topic], Cancellation);
            writer = await journal.OpenAsync();
            journal.Commit(writer);
            journal.Commit(writer);
        }
        journal.Commit(writer);
        var end = await journal.EndAsync();
        await Assert.ThrowsAsync<JournalLostException>(() => TestJournal.ReadAsync(reader, end));
        Assert.False(await journal.Stored.ContainsAsync(reached, Cancellation));

        string[] later = [records.Write(writer), journal.Commit(writer)];
        Assert.Equal(later, (await journal.ReadAsync(end)).Select(RandomRecords.Describe));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnEarlyReaderGetsOnlyTheRowsOfALargeTransactionBeforeItsCommit(bool commits)
    {
        var records = new RandomRecords(new Random(1));
        using var journal = new TestJournal(servers);
        var writer = await journal.OpenAsync();
        journal.Commit(writer);
        var start = await journal.EndAsync();
        using var reader = journal.Stored.ReadEarlyAfter(start, JournalContent.Events);
        var (written, read) = (new List<string>(), new List<JournalEntry>());
        while (read.Count == 0)
        {
            Assert.True(written.Count < 20, "no row is returned before the commit");
            written.Add(records.Write(writer, LargeBytes / 4));
            writer.Flush();
            read.AddRange(await reader.ReadAsync(Cancellation));
        }

        // The record after the note pushes that into a frame, which no reader may get yet.
        writer.Note(new CopyEntry(null, "note"));
        written.AddRange("note", records.Write(writer, LargeBytes));
        writer.Flush();
        while (await reader.ReadAsync(Cancellation) is [_, ..] entries)
            read.AddRange(entries);
        Assert.All(read, entry => Assert.IsType<ChangeEntry>(entry));

        if (commits)
        {
            written.Add(journal.Commit(writer));
            read.AddRange(await TestJournal.ReadAsync(reader, await journal.EndAsync()));
            Assert.Equal(written, read.Select(RandomRecords.Describe));
            return;
        }
        var position = journal.Commit(await journal.OpenAsync());
        var end = await journal.EndAsync();
        await Assert.ThrowsAsync<IOException>(() => TestJournal.ReadAsync(reader, end));
        using var next = journal.Stored.ReadEarlyAfter(start, JournalContent.Events);
        Assert.Equal([position], (await TestJournal.ReadAsync(next, end)).Select(RandomRecords.Describe));
    }

    private static IEnumerable<long> OffsetsOf(IEnumerable<JournalEntry> entries) =>
        entries.OfType<ChangeEntry>().Select(change => change.Record.Offset);

    /// <summary>Ends a writer within its transaction by a crash, a successor or a foreign record.</summary>
    private static async Task<JournalWriter> InterruptAsync(TestJournal journal, JournalWriter writer, Random random)
    {
        var interruptions = new Func<Task>?[] { null, journal.OpenAsync, journal.ReplayAsync, journal.ForgeAsync };
        if (interruptions[random.Next(interruptions.Length)] is { } interrupt)
        {
            await interrupt();
            var refusal = Assert.Throws<ClusterException>(() => journal.Commit(writer, "void"));
            Assert.Equal(interrupt == interruptions[1], refusal.Code == ErrorCode.ProducerFenced);
        }
        return await journal.OpenAsync();
    }
}
