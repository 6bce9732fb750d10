using System.Collections.Concurrent;
using Millrace.Admin.Connectors;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Integration.Capture.SqlServer;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Hosting;
using Millrace.Shared;
using Millrace.Testing;

namespace Millrace.Integration.Pipelines;

/// <summary>Pipelines from and to the stand-ins of SQL Server, which only a worker in this process can reach.</summary>
public sealed class SqlServerPipelineTests(Servers servers)
{
    private const string SqlServerUrl = "sqlserver://sa@127.0.0.1/shop";

    private readonly string _name = "q" + Guid.NewGuid().ToString("N")[..8];
    private readonly ConcurrentQueue<string> _log = [];
    private readonly SqlServerStandIn _target = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ItsTablesAndTransactionsAreCopiedToPostgres()
    {
        servers.Require();
        var copy = await TestDatabase.CreateAsync(servers.Postgres, _name);
        await using var source = new FakeSqlServer();
        await source.CreateAsync("orders");
        await source.CreateAsync("lines");
        source.Shop.Commit(transaction => transaction.Put("orders", 1L, "a"));
        await RunAsync(PluginOf(source), new PipelineRequest(SqlServerUrl, copy.Url), async _ =>
        {
            Assert.Empty(await copy.LinesAsync("TABLE lines"));
            source.Shop.Commit(transaction =>
            {
                transaction.Put("orders", 1L, "b");
                transaction.Put("lines", 2L, "c");
            });
            await UntilAsync(async () => await copy.LinesAsync(
                "SELECT orders.v, lines.v, orders.xmin = lines.xmin FROM orders, lines") is ["b|c|t"]);
        });
    }

    [Fact]
    public async Task MissingColumnsAreNamedUntilASecondInstanceBringsThem()
    {
        servers.Require();
        var copy = await TestDatabase.CreateAsync(servers.Postgres, _name);
        await using var source = new FakeSqlServer();
        await source.CreateAsync("orders");
        source.Shop.Tables["orders"].Computed.Add("total");
        source.Shop.Commit(transaction => transaction.Put("orders", 1L, "a"));
        await RunAsync(PluginOf(source), new(SqlServerUrl, copy.Url) { AllowDrops = true }, async control =>
        {
            source.Shop.AddColumn("orders", "discount bigint");
            source.Shop.Commit(transaction => transaction.Put("orders", 1L, "a", 5L));
            var verdict = await control.VerifyAsync("shop", Token);
            Assert.False(verdict.IsEqual);
            Assert.Contains("does not capture discount", string.Join('\n', verdict.Report));
            source.Shop.DropColumn("orders", "v");
            foreach (var warning in (string[])["lacks discount", "orders (total)", "still has v"])
                await UntilAsync(() => Task.FromResult(control.Status("shop").Warnings.Any(w => w.Contains(warning))));

            source.Shop.Enable("orders", "second");
            source.Shop.Commit(transaction => transaction.Put("orders", 2L, 6L));
            await UntilAsync(async () => await copy.LinesAsync("TABLE orders ORDER BY 1") is ["1|5", "2|6"]);

            source.Shop.AddColumn("orders", "secret bigint");
            await AlterAsync(control, new() { ExcludeColumns = ["orders.secret"] });
            await AssertEqualAsync(control);

            // The job needs two more scans for this commit.
            var scans = 0;
            source.Shop.IsJobStopped = true;
            source.Shop.Commit(transaction => transaction.Put("orders", 2L, 7L));
            source.Intercept = sql => sql.Contains("dm_cdc_log_scan_sessions") ? Scan() : null;
            await control.CatchUpAsync("shop", Token);
            Assert.Equal(["1|5", "2|7"], await copy.LinesAsync("TABLE orders ORDER BY 1"));

            DriverResponse Scan()
            {
                if (++scans > 2)
                    source.Shop.Scan();
                return new([[$"{scans}", "0"]]);
            }
        });
    }

    [Fact]
    public async Task TimesOfAllYearsArriveAndTheUserDecidesAboutTheirSeventhDigit()
    {
        const string First = "0001-01-01T00:00:00.0000000", Last = "9999-12-31T23:59:59.9999999";
        const string Rows = "SELECT at, zoned AT TIME ZONE 'UTC', clock FROM t ORDER BY id";
        servers.Require();
        var copy = await TestDatabase.CreateAsync(servers.Postgres, _name);
        await using var source = new FakeSqlServer();
        source.Shop.Create("t", "id bigint", "at datetime2", "zoned datetimeoffset", "clock time");
        source.Shop.Enable("t");
        source.Shop.Commit(transaction => transaction.Put("t", 1L, First, $"{First}+00:00", "00:00:00"));
        var request = new PipelineRequest(SqlServerUrl, copy.Url);
        await WithControlAsync(PluginOf(source), async control => Assert.EndsWith("seven: dbo.t (at, zoned, clock)",
            (await control.CreateAsync(request, isDryRun: false, Token)).Findings.Single(it => it.IsError).Problem));

        await RunAsync(PluginOf(source), request with { TimeDigits = 7 }, async control =>
        {
            Assert.Equal(["0001-01-01 00:00:00|0001-01-01 00:00:00|00:00:00"], await copy.LinesAsync(Rows));
            source.Shop.Commit(transaction => transaction.Put("t", 2L, Last, $"{Last}+00:00", Last[11..]));
            await UntilAsync(() => Task.FromResult(control.Status("shop").State == "failed"));
            Assert.Contains("alter shop --time-digits 6", control.Status("shop").Problem);

            await AlterAsync(control, new() { TimeDigits = 6 });
            await UntilAsync(async () => await copy.LinesAsync(Rows)
                is [_, "9999-12-31 23:59:59.999999|9999-12-31 23:59:59.999999|23:59:59.999999"]);
            await AssertEqualAsync(control);
        });
    }

    [Fact]
    public async Task ASourceInSqlFollowsIt()
    {
        await using var source = new FakeSqlServer();
        await source.CreateAsync("orders");
        source.Shop.Commit(transaction => transaction.Put("orders", 1L, "a"));
        await WithWorkerAsync(PluginOf(source), async worker =>
        {
            await using var sql = new Sql.SqlClient(worker.BootstrapServers, connectors: worker);
            await sql.RunAsync($"CREATE SOURCE shop FROM '{SqlServerUrl}' FOR ALL TABLES");
            Assert.Equal(["a"], await sql.RunAsync("CREATE MATERIALIZED VIEW v AS SELECT v FROM dbo.orders; TABLE v"));
            source.Shop.Commit(transaction =>
            {
                transaction.Delete("orders", 1L);
                transaction.Put("orders", 2L, "b");
            });
            Assert.Equal(["b"], await sql.RunAsync("FLUSH; TABLE v"));
            Assert.Single(sql.Log, line => line.Contains("copying", StringComparison.Ordinal));
        });
    }

    [Fact]
    public async Task TablesThatItsTargetHasAlreadyAreChecked()
    {
        servers.Require();
        var copy = await TestDatabase.CreateAsync(servers.Postgres, _name);
        await copy.RunAsync("CREATE TABLE orders (id smallint, v text)");
        await using var source = new FakeSqlServer();
        await source.CreateAsync("orders");
        await WithControlAsync(PluginOf(source), async control =>
        {
            var plan = await control.CreateAsync(new PipelineRequest(SqlServerUrl, copy.Url), isDryRun: true, Token);
            Assert.Equal(["key_differs"], plan.Findings.Where(it => it.IsError).Select(it => it.Name));
            Assert.Contains(plan.Findings, it => it.Problem.EndsWith("columns: orders (id)", StringComparison.Ordinal));
        });
    }

    /// <summary>The stand-in has no rows, so this shows only that Microsoft's parser takes the statements, in order.
    /// </summary>
    [Fact]
    public async Task ItGetsAMigrationAndItsRowsInOneTransaction()
    {
        servers.Require();
        var source = await TestDatabase.CreateAsync(servers.Postgres, _name);
        await source.RunAsync("CREATE TABLE t (id int PRIMARY KEY, v text, n int); INSERT INTO t VALUES (1, 'a', 1)");
        var plugin = new InstalledPlugin(
            source.CaptureProperties()["connector.class"], "postgres", () => new PostgresPlugin());
        await RunAsync(plugin, new PipelineRequest(source.Url, SqlServerUrl), async _ =>
        {
            _target.SetIdentity("t", "id");
            await source.RunAsync("UPDATE t SET n = 2; ALTER TABLE t RENAME v TO w; "
                + "ALTER TABLE t ALTER n TYPE bigint; UPDATE t SET n = 5000000000");
            await UntilAsync(() => Task.FromResult(Migrating() is not null));
            Assert.Matches(@"(?s)BEGIN TRANSACTION.*MERGE.*\[v\].*sp_rename N'\[t\].\[v\]', N'w'.*ADD \[n\] bigint"
                + @".*DROP COLUMN.*IDENTITY_INSERT \[t\] ON.*MERGE.*\[w\].*CONVERT\(bigint", Migrating());
        });

        string? Migrating()
        {
            lock (_target.Batches)
                return string.Join('\n', _target.Batches).Split("COMMIT")[..^1]
                    .FirstOrDefault(sql => sql.Contains("sp_rename", StringComparison.Ordinal));
        }
    }

    private static InstalledPlugin PluginOf(FakeSqlServer source) =>
        new(source.Properties("")["connector.class"], "sqlserver", () => source.Plugin);

    private static async Task AlterAsync(PipelineControl control, PipelineRequest change) => Assert.DoesNotContain(
        (await control.AlterAsync("shop", change, isDryRun: false, Token)).Findings, finding => finding.IsError);

    private static async Task AssertEqualAsync(PipelineControl control)
    {
        var verdict = await control.VerifyAsync("shop", Token);
        Assert.True(verdict.IsEqual, string.Join('\n', verdict.Report));
    }

    /// <param name="check">Runs after the initial copy.</param>
    private Task RunAsync(InstalledPlugin source, PipelineRequest request, Func<PipelineControl, Task> check) =>
        WithControlAsync(source, async control =>
        {
            var plan = await control.CreateAsync(request, isDryRun: false, Token);
            Assert.DoesNotContain(plan.Findings, finding => finding.IsError);
            await UntilAsync(() => Task.FromResult(control.Status(plan.Name).State == "following"));
            await check(control);
            await control.DeleteAsync(plan.Name, keepsCapture: false, Token);
        });

    private Task WithControlAsync(InstalledPlugin source, Func<PipelineControl, Task> use) =>
        WithWorkerAsync(source, worker => use(new PipelineControl(worker)));

    private async Task WithWorkerAsync(InstalledPlugin source, Func<IConnectors, Task> use)
    {
        await using var broker = await MillraceBroker.StartAsync(new() { Log = _ => { } });
        var sink = new JdbcSink(JdbcFlavor.Debezium) { NewSqlServerDriver = _target.Connect };
        var plugins = new ConnectorPlugins(
            [WithUrls(source), WithUrls(InstalledPlugin.Sink(SqlTarget.Debezium, () => new SinkPlugin(sink)))]);
        var pipelines = new PipelineHost();
        var host = new ConnectorHost(plugins, broker.BootstrapServers, notice => _log.Enqueue(notice.Text))
        {
            Pipelines = pipelines,
        };
        using var store = new TopicConnectorStore(broker.BootstrapServers);
        await using var worker = new Connectors([], host, new ConfigProviders([], plugins.Validate), store);
        pipelines.Connectors = worker;
        await use(worker);
    }

    private static InstalledPlugin WithUrls(InstalledPlugin standIn) =>
        Plugins.All.Named(standIn.Class)! with { Load = standIn.Load };

    private Task UntilAsync(Func<Task<bool>> condition) =>
        Poll.Until(condition, () => string.Join('\n', _log));
}
