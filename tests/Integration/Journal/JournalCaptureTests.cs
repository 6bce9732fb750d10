using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Millrace.Schemas.Converters;
using Millrace.Shared;

namespace Millrace.Integration.Journal;

/// <summary>What a capture of PostgreSQL writes to its journal.</summary>
public sealed partial class JournalCaptureTests(Servers servers)
{
    private const string Tables = """
        CREATE TABLE a (id int PRIMARY KEY, v text); CREATE TABLE b (LIKE a INCLUDING ALL);
        CREATE TABLE c (LIKE a INCLUDING ALL); CREATE TABLE d (LIKE a INCLUDING ALL);
        ALTER TABLE a ALTER v SET STORAGE EXTERNAL
        """;

    private const string Typed = """
        CREATE TYPE pair AS (n int, t text);
        CREATE TABLE typed (at timestamp, amount numeric(8, 2), f float8 NOT NULL DEFAULT 1, ok bool, raw bytea,
          tags text[], doc jsonb, p pair, m money, span interval, secret text, hashed text, odd numeric(4),
          PRIMARY KEY (at, amount))
        """;

    private static readonly string[] TypedChanges =
    [
        """
        INSERT INTO typed VALUES ('2026-01-02 03:04:05.6', 19.9, '-0', true, '\x00ff', '{a,NULL,"b\\"}',
            '{"é": "😀\n"}', '(1,x)', 1.5, '1 month 2 hours', 'sesame', 'sesame', 1),
          ('infinity', 0, 'NaN', NULL, '', '{{1},{2}}', NULL, NULL, NULL, NULL, NULL, NULL, 'NaN')
        """,
        "UPDATE typed SET ok = false", "UPDATE typed SET amount = 1", "ALTER TABLE typed REPLICA IDENTITY FULL",
        "UPDATE typed SET f = 1e300", "DELETE FROM typed",
    ];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TheEventsAreThoseOfAPlainConnector()
    {
        using var journal = await NewAsync();
        journal.Properties["provide.migrations"] = "false"; // Each connector's watch would choose its own positions.
        journal.Properties["column.mask.with.3.chars"] = "public.typed.secret";
        journal.Properties["column.mask.hash.SHA-256.with.salt.s"] = "public.typed.hashed";
        await servers.Postgres.SqlAsync(journal.Name, Typed);
        var plain = journal.Properties.Where(it => !it.Key.StartsWith("journal.", StringComparison.Ordinal))
            .ToDictionary();
        plain["name"] = plain["slot.name"] = $"{journal.Name}_plain";
        await using var original = new ConnectorUnderTest(plain, servers.Bootstrap);
        await original.StreamingAsync();
        await CaptureAsync(journal, "INSERT INTO a VALUES (1, repeat('x', 70000)), (2, NULL); INSERT INTO b VALUES (1)",
            "UPDATE a SET id = id + 10", "ALTER TABLE a ADD n int; UPDATE a SET n = 1", "DELETE FROM a", "TRUNCATE b");
        await CaptureAsync(journal, TypedChanges);
        await original.CaughtUpAsync(servers.Postgres, journal.Name);

        string[] names = ["public.a", "public.b", "public.typed", "transaction"];
        var topics = Array.ConvertAll(names, name => $"{journal.Name}.{name}");
        var changes = (await journal.ReadAsync()).OfType<ChangeEntry>().OrderBy(it => it.Topic, StringComparer.Ordinal);
        Assert.Equal(TopicReader.Read(servers.Bootstrap, topics).Select(it => Line(it.Key, it.Value, it.Headers)),
            changes.Select(it => it.Record).Select(
                it => Line(Text(it.Key), Text(it.Value), it.Headers.Select(h => (h.Key, Text(h.Value))))));

        static string? Text(byte[]? bytes) => bytes is null ? null : Encoding.UTF8.GetString(bytes);

        static string Line(string? key, string? value, IEnumerable<(string, string?)> headers) =>
            OfTheRun().Replace($"{key} {value} {string.Concat(headers)}", "");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task StoredRowsHaveTheValuesOfTheirEventsAndNoneThatIsMasked(bool replacesNull)
    {
        using var journal = await NewAsync();
        journal.Properties["column.mask.with.3.chars"] = "public.typed.secret";
        journal.Properties["column.truncate.to.2.chars"] = "public.typed.hashed";
        await servers.Postgres.SqlAsync(journal.Name, $"{Typed}; ALTER TABLE typed ALTER ok SET DEFAULT true");
        await CaptureAsync(journal, TypedChanges);

        var (values, converter) = (new ChangeValues(Reader(), Reader()), new JsonConverter(true, replacesNull));
        var changes = await RowsAsync(journal);
        Assert.Equal("ccuudcdcuudd", string.Concat(changes.Select(change => change.Row?.Operation)));
        Assert.All(changes, change =>
        {
            Assert.Equal(converter.Read("", change.Record.Key).Value, values.KeyOf(change).Value);
            Assert.Equal(converter.Read("", change.Record.Value).Value, values.ValueOf(change).Value);
            Assert.Equal(-1, change.Row?.Value.Span.IndexOf("sesame"u8));
        });

        JsonRecords Reader() => new(withSchemas: true, replacesNull);
    }

    [Fact]
    public async Task OnlyEventsAreStoredWhileANodeOfAnEarlierReleaseMayReadThem()
    {
        using var journal = await NewAsync();
        var lease = new Lease();
        await using var capture = new ConnectorUnderTest(journal.Properties, servers.Bootstrap, lease: lease);
        await capture.StreamingAsync();
        foreach (var id in (int[])[1, 2])
        {
            await servers.Postgres.SqlAsync(journal.Name, $"INSERT INTO a VALUES ({id})");
            await MarkAsync(journal, capture);
            lease.AllNodesReadRows = true;
        }

        Assert.Equal([false, true], (await RowsAsync(journal)).Select(change => change.Row is not null));
    }

    [Fact]
    public async Task OtherPropertiesOrderCopiesOfExactlyTheirTables()
    {
        using var journal = await NewAsync();
        journal.Properties["table.include.list"] = "public.a,public.b,public.c";
        await CaptureAsync(journal);
        journal.Properties["table.include.list"] = "public.a,public.b,public.d";
        journal.Properties["column.mask.with.3.chars"] = "public.b.v";
        await CaptureAsync(journal, "INSERT INTO c VALUES (1); INSERT INTO d VALUES (1)");
        await CaptureAsync(journal);

        Assert.Equal(["copy public.d", "copy public.b", "deselect public.c", "row of d"], await StoryAsync(journal));
        Assert.Equal("abd", await servers.Postgres.ScalarAsync<string>(
            journal.Name, "SELECT string_agg(tablename, '' ORDER BY tablename) FROM pg_publication_tables"));
    }

    [Fact]
    public async Task ARequestExcusesOneGap()
    {
        using var journal = await NewAsync();
        await CaptureAsync(journal);
        for (var id = 1; id <= 2; id++)
        {
            await DropSlotAsync(journal);
            var stop = await Assert.ThrowsAsync<ConnectorException>(() => CaptureAsync(journal));
            Assert.Equal($"run 'millrace pipeline resync {journal.Name}'", stop.Remedy);
            journal.Properties["journal.repairs"] = RepairRequest.Encode([new(id, journal.Name, null)]);
            await CaptureAsync(journal, $"INSERT INTO a VALUES ({id})");
        }
        Assert.Equal(["copy all", "row of a", "copy all", "row of a"], await StoryAsync(journal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnEmptyJournalBeginsAtATargetsPositionIfTheSourceHasIt(bool hasSlot)
    {
        using var journal = await NewAsync();
        await CaptureAsync(journal, "INSERT INTO a VALUES (1)");
        var end = await journal.EndAsync();
        var state = Encoding.UTF8.GetBytes((await journal.Stored.StateAtAsync(end, Cancellation))!);
        var packed = new byte[BrotliEncoder.GetMaxCompressedLength(state.Length)];
        Assert.True(BrotliEncoder.TryCompress(state, packed, out var length));
        journal.Properties["journal.start.position"] = end.Source;
        journal.Properties["journal.start.state"] = Convert.ToBase64String(packed, 0, length);
        await journal.EmptyAsync();
        await servers.Postgres.SqlAsync(journal.Name, "INSERT INTO b VALUES (1)");
        if (!hasSlot)
            await DropSlotAsync(journal);

        await CaptureAsync(journal);
        Assert.Equal(hasSlot, (await journal.Stored.OriginAsync(Cancellation))!.Source == end.Source);
        Assert.Equal(hasSlot ? ["row of b"] : [], await StoryAsync(journal));
    }

    private static async Task<IEnumerable<string>> StoryAsync(TestJournal journal) =>
        (await journal.ReadAsync()).Select(entry => entry switch
        {
            CopyEntry copy => $"copy {string.Join(',', copy.Tables ?? ["all"])}",
            DeselectEntry left => $"deselect {string.Join(',', left.Tables)}",
            ChangeEntry { Table: { } table } it => $"{(it.Migration is null ? "row" : "migration")} of {table.Name}",
            _ => null,
        }).OfType<string>();

    private static async Task<List<ChangeEntry>> RowsAsync(TestJournal journal)
    {
        var origin = await journal.Stored.OriginAsync(Cancellation);
        using var reader = journal.Stored.ReadAfter(origin!, JournalContent.Rows);
        var entries = await TestJournal.ReadAsync(reader, await journal.EndAsync());
        return [.. entries.OfType<ChangeEntry>().Where(change => change.Migration is null)];
    }

    /// <summary>Waits for a mark that says that the journal has all transactions so far.</summary>
    private static async Task MarkAsync(TestJournal journal, ConnectorUnderTest capture)
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await Poll.Until(async () => (await journal.EndAsync()).CurrentAtMs > now, () => $"{capture.Status}");
    }

    private async Task<TestJournal> NewAsync()
    {
        var journal = new TestJournal(servers);
        await servers.Postgres.CreateDatabaseAsync(journal.Name);
        await servers.Postgres.SqlAsync(journal.Name, Tables);
        return journal;
    }

    /// <summary>Runs the capture until a mark says that it has these transactions.</summary>
    private async Task CaptureAsync(TestJournal journal, params string[] transactions)
    {
        await using var capture = new ConnectorUnderTest(journal.Properties, servers.Bootstrap);
        await capture.StreamingAsync();
        foreach (var sql in transactions)
            await servers.Postgres.SqlAsync(journal.Name, sql);
        await MarkAsync(journal, capture);
    }

    private Task DropSlotAsync(TestJournal journal) => Poll.Until(() => servers.Postgres.ScalarAsync<bool>(
        journal.Name, "SELECT count(pg_drop_replication_slot(slot_name)::text) = 1 FROM pg_replication_slots "
        + $"WHERE slot_name = '{journal.Name}' AND NOT active"), () => "the slot is in use");

    /// <summary>When an event was made, the id of its run, and the last commit that this has seen.</summary>
    [GeneratedRegex("""ts_ms":\d+,"ts_us":\d+,"ts_ns":\d+|runId, [\w-]+|sequence":"\[[^,]+""")]
    private static partial Regex OfTheRun();

    private sealed class Lease : IConnectorLease
    {
        public int NodeId => 1;

        public long Tenure => 1;

        public bool IsLost => false;

        public bool AllNodesReadRows { get; set; }

        public Task ConfirmAsync(CancellationToken cancellation) => Task.CompletedTask;
    }
}
