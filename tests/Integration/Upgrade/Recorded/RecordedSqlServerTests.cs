using System.Collections.Concurrent;
using Millrace.Admin.Connectors;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture.SqlServer;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Hosting;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A release's journal from the stand-in of SQL Server. Only a worker in this process can reach the stand-in, so it
/// was recorded in a checkout of the release's source, with the release's program as the broker.
/// </summary>
public sealed class RecordedSqlServerTests
{
    private const int PostgresPort = 11_408;

    private const string Types = "SELECT attname, atttypid, atttypmod, attnotnull FROM pg_attribute "
        + "WHERE attrelid = 'samples'::regclass AND attnum > 0";

    /// <summary>Each type with a value as the driver gives it, and as PostgreSQL must show it.</summary>
    private static readonly (string Type, string Value, string Copied)[] Columns =
    [
        ("bit", "1", "t"),
        ("tinyint", "255", "255"),
        ("real", "0.5", "0.5"),
        ("float", "1E+300", "1e+300"),
        ("nvarchar 100", "Zoë 🌊", "Zoë 🌊"),
        ("varbinary", "00ff", @"\x00ff"),
        ("date", "1969-12-31T00:00:00.0000000", "1969-12-31"),
        ("time", "01:00:00.1234560", "01:00:00.123456"),
        ("datetime2", "9999-12-31T23:59:59.9999990", "9999-12-31 23:59:59.999999"),
        ("datetimeoffset", "2018-06-20T15:13:16.9451040+02:00", "2018-06-20 13:13:16.945104+00"),
    ];

    private static readonly string Body = new('a', 120_000);

    private readonly ConcurrentQueue<string> _log = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AJournalFromTheStandInIsReadAndContinued()
    {
        using var recording = await Recording.OpenAsync(format: 4, "journal-sqlserver", RecordAsync);
        await using var postgres = new DumpedPostgres(PostgresPort);
        await postgres.StartFromAsync(recording);
        var copy = postgres.Database("copy");
        Assert.Empty(await copy.LinesAsync("TABLE samples"));

        // The same steps give the stand-in the same log. It is down at first, so rows can only come from the journal.
        await using var source = new FakeSqlServer();
        Create(source.Shop);
        Change(source.Shop);
        Migrate(source.Shop);
        await source.KillAsync();
        await WithControlAsync(recording, source, async control =>
        {
            await UntilStateAsync(control, "paused");
            await control.ResumeAsync("shop");
            await UntilRowsAsync("SELECT line FROM imports", ISamples.LongTransaction.Order(StringComparer.Ordinal));
            Assert.Equal([$"1|1|{Body}", "20|0|moved"], await copy.LinesAsync("TABLE articles"));
            Assert.Equal(
                [string.Join('|', ["1", .. Columns.Select(it => it.Copied)]),
                    string.Join('|', ["2", .. Columns.Select(_ => "NULL")])],
                await copy.LinesAsync("TABLE samples"));

            // A pipeline that lost its position would copy this row again.
            await copy.RunAsync("UPDATE articles SET likes = 7 WHERE id = 20");
            source.Shop.Commit(transaction => transaction.Delete("articles", 1L));
            await source.BootAsync();
            await UntilRowsAsync("TABLE parts", ["1|5", "2|6"]);
            await UntilRowsAsync("TABLE articles", ["20|7|moved"]);
            await UntilStateAsync(control, "following");

            // The stored definition takes a rule, and the copy for it changes no type.
            var types = await copy.LinesAsync(Types);
            var plan = await control.AlterAsync(
                "shop", new() { Pseudonym = ["samples.c6:year"] }, isDryRun: false, Token);
            Assert.DoesNotContain(plan.Findings, finding => finding.IsError);
            await UntilRowsAsync("SELECT c6 FROM samples WHERE id = 1", ["1969-01-01"]);
            Assert.Equal(types, await copy.LinesAsync(Types));
        });

        Task UntilRowsAsync(string query, IEnumerable<string> rows) =>
            Poll.Until(async () => (await copy.LinesAsync(query)).SequenceEqual(rows), () => $"{query}\n{Log()}");
    }

    private async Task RecordAsync(Recording recording)
    {
        await ChildProcess.Run("", "git", "-C", Checkout.Root, "diff", "--quiet", "b40c0958", "--", "src");
        await using var postgres = new DumpedPostgres(PostgresPort);
        await postgres.StartEmptyAsync();
        await postgres.CreateDatabaseAsync("copy");
        await using var source = new FakeSqlServer();
        Create(source.Shop);
        await WithControlAsync(recording, source, async control =>
        {
            var request = new PipelineRequest("sqlserver://sa@127.0.0.1:11409/shop", postgres.UrlOf("copy"));
            var plan = await control.CreateAsync(request with { TimeDigits = 6 }, isDryRun: false, Token);
            Assert.DoesNotContain(plan.Findings, finding => finding.IsError);
            await UntilStateAsync(control, "following");
            await control.PauseAsync("shop");
            await UntilStateAsync(control, "paused");
            Change(source.Shop);
            await UntilUnreadAsync("shop.dbo.imports", ISamples.LongTransaction.Count());
            Migrate(source.Shop);
            await UntilUnreadAsync("shop.dbo.parts", 2);

            Task UntilUnreadAsync(string table, int changes) => Poll.Until(
                () => control.Status("shop").Tables.Any(it => it.Name == table && it.PendingRecords >= changes), Log);
        });
        await postgres.SaveAsync(recording);
    }

    private static void Create(FakeDatabase shop)
    {
        shop.Create("samples", ["id bigint", .. Columns.Select((column, i) => $"c{i} {column.Type}")]);
        shop.Create("articles", "id bigint", "likes bigint", "body nvarchar -1");
        shop.Create("imports", "id bigint", "line nvarchar -1");
        shop.Create("parts", "id bigint");
        foreach (var table in shop.Tables.Keys)
            shop.Enable(table);
        shop.Commit(transaction =>
        {
            transaction.Put("articles", 1L, 0L, Body);
            transaction.Put("articles", 2L, 0L, "moved");
            transaction.Put("articles", 3L, 0L, "deleted");
        });
    }

    /// <summary>SQL Server refuses to truncate a captured table.</summary>
    private static void Change(FakeDatabase shop)
    {
        shop.Commit(transaction => transaction.Put("samples", [1L, .. Columns.Select(column => column.Value)]));
        shop.Commit(transaction => transaction.Put("samples", 2L));
        shop.Commit(transaction => transaction.Put("articles", 1L, 1L));
        shop.Commit(transaction => transaction.Move("articles", (2, 20)));
        shop.Commit(transaction => transaction.Delete("articles", 3L));
        shop.Commit(transaction =>
        {
            foreach (var (id, line) in ISamples.LongTransaction.Index())
                transaction.Put("imports", (long)id, line);
        });
    }

    /// <summary>The first capture instance lacks the new column, so the journal orders a copy of the table.</summary>
    private static void Migrate(FakeDatabase shop)
    {
        shop.AddColumn("parts", "stock bigint");
        shop.Commit(transaction => transaction.Put("parts", 1L, 5L));
        shop.Enable("parts", "second");
        shop.Commit(transaction => transaction.Put("parts", 2L, 6L));
    }

    private async Task WithControlAsync(Recording recording, FakeSqlServer source, Func<PipelineControl, Task> use)
    {
        await using var server = await recording.StartServerAsync();
        var plugins = new ConnectorPlugins(
        [
            Plugins.All.Named(source.Properties("")["connector.class"])! with { Load = () => source.Plugin },
            Plugins.All.Named("io.debezium.connector.jdbc.JdbcSinkConnector")!,
        ]);
        var pipelines = new PipelineHost();
        var host = new ConnectorHost(plugins, server.Bootstrap, it => _log.Enqueue(it.Text)) { Pipelines = pipelines };

        // The server would run the connectors of the usual topic itself.
        using var store = new TopicConnectorStore(server.Bootstrap) { Topic = "connectors", CreatesOnRead = true };
        await using (var worker = new Connectors([], host, new ConfigProviders([], plugins.Validate), store))
        {
            pipelines.Connectors = worker;
            worker.Start(hasStored: true);
            await use(new PipelineControl(worker));
        }
        Assert.Equal(0, await server.Terminate());
    }

    private Task UntilStateAsync(PipelineControl control, string state) =>
        Poll.Until(() => Record.Exception(() => Assert.Equal(state, control.Status("shop").State)) is null, Log);

    private string Log() => string.Join('\n', _log);
}
