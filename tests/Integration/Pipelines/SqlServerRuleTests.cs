using System.Collections.Concurrent;
using Millrace.Admin.Connectors;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture.SqlServer;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Hosting;
using Millrace.Shared;
using Millrace.Testing;

namespace Millrace.Integration.Pipelines;

/// <summary>The rules of pipelines from the stand-in of SQL Server to real targets.</summary>
public sealed class SqlServerRuleTests(Servers servers) : IAsyncDisposable
{
    private const string Url = "sqlserver://sa@127.0.0.1/shop", Noon = "2024-01-31T12:00:00.000000";
    private const string Postgres = "postgresql", MySql = "mysql", ClickHouse = "clickhouse";

    private readonly string _name = "q" + Guid.NewGuid().ToString("N")[..8];
    private readonly FakeSqlServer _source = new();
    private readonly ConcurrentQueue<string> _log = [];
    private ClickHouseTarget? _store;
    private TestDatabase? _copy;
    private PipelineControl? _control;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private FakeDatabase Shop => _source.Shop;

    private PipelineControl Control => _control!;

    private PipelineRequest Request => new(Url, _store?.UrlOf() ?? _copy!.Url);

    public async ValueTask DisposeAsync()
    {
        await _source.DisposeAsync();
        await (_store?.DisposeAsync() ?? default);
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData(ClickHouse)]
    public async Task AFilterSelectsTheSameRowsInCopiesAndChanges(string target)
    {
        Create("t", "id bigint", "land nvarchar 20", "paid bit", "at datetime2", "total decimal");
        object?[][] rows =
        [
            ["de", "1", $"{Noon}0", "5.00"], ["DE", "1", $"{Noon}0", "5.00"], ["de ", "1", $"{Noon}0", "5.00"],
            ["de", "0", $"{Noon}0", "5.00"], ["de", "1", $"{Noon}9", "5.00"], ["de", "1", $"{Noon}0", "4.50"],
            [null, "1", $"{Noon}0", "5.00"],
        ];
        PutAll(firstId: 1);
        const string Where = "t:land = 'de' AND paid = TRUE AND at <= '2024-01-31 12:00' AND total > 4.5";
        await RunAsync(target, async () =>
        {
            await CreateAsync(Request with { Where = [Where], Rename = ["dbo.t=u"], TimeDigits = 6 });
            await UntilRowsAsync("id", "u", "1", "5");

            PutAll(firstId: 11);
            Put("t", 1L, "fr");
            Put("t", 2L, "de");
            await UntilRowsAsync("id", "u", "11", "15", "2", "5");
            await AssertEqualAsync();
        });

        void PutAll(long firstId)
        {
            foreach (var (place, row) in rows.Index())
                Put("t", [firstId + place, .. row]);
        }
    }

    [Theory]
    [InlineData("guid = '0e984725-c51c-4bf4-9960-e1c80e27aba0'", "capital letters")]
    [InlineData("code = 'a'", "3 characters")]
    [InlineData("legacy IS NULL", "old values")]
    [InlineData("secret = 'a'", "is masked")]
    public async Task AFilterThatCouldNotDoWhatItSaysIsRefused(string condition, string problem)
    {
        Create("t", "id bigint", "guid uniqueidentifier", "code char 3", "legacy text 16", "secret nvarchar 20");
        await RunAsync(Postgres, async () => Assert.Contains(problem,
            (await Assert.ThrowsAnyAsync<ConnectorException>(() => Control.CreateAsync(
                Request with { Where = [$"t:{condition}"], Mask = ["t.secret"] }, isDryRun: true, Token))).Message));
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData(ClickHouse)]
    public async Task CastsReachCopiesChangesAndLaterColumns(string target)
    {
        Create("t", "id bigint", "flag tinyint", "n int");
        Put("t", 1L, 1L, 7L);
        var yes = target == Postgres ? "t" : "true";
        await RunAsync(target, async () =>
        {
            await CreateAsync(Request with { Cast = ["type tinyint to boolean using tinyint-to-boolean"] });
            Put("t", 2L, 5L, 8L);
            await UntilRowsAsync("id, flag, n", "t", $"1|{yes}|7", $"2|{yes}|8");

            await AlterAsync(new() { Cast = ["column t.n to text"] });
            await UntilRowsAsync("id, length(n)", "t", "1|1", "2|1");

            Shop.AddColumn("t", "later tinyint");
            Shop.Enable("t", "second");
            Put("t", 3L, 1L, 9L, 2L);
            await UntilRowsAsync("id, later", "t WHERE id = 3", $"3|{yes}");
            await AssertEqualAsync();
        });
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData(ClickHouse)]
    public async Task NoClearValueOfAPseudonymReachesTheTarget(string target)
    {
        Create("t", "id bigint", "email nvarchar 100", "born date", "note nvarchar -1");
        Put("t", 1L, "a@example.com", "1980-05-06T00:00:00.0000000", "private");
        await RunAsync(target, async () =>
        {
            await CreateAsync(Request with
            {
                Pseudonym = ["t.email:hmac", "dbo.t.born:year"],
                Mask = ["t.note"],
                Compatibility = "0.7",
            });
            Put("t", 2L, "a@example.com", "1980-07-08T00:00:00.0000000", "private");
            await UntilRowsAsync("id, born, note", "t", "1|1980-01-01|***", "2|1980-01-01|***");
            var pseudonym = Assert.Single((await RowsAsync("email", "t")).Distinct());
            Assert.DoesNotContain("example", pseudonym);
            await AssertEqualAsync();

            Shop.AddColumn("t", "phone nvarchar 40");
            Shop.Enable("t", "second");
            Put("t", 3L, "a@example.com", null, null, "555-private");
            await UntilRowsAsync("id", "t", "1", "2", "3");
            Assert.DoesNotContain(await RowsAsync("*", "t"), row => row.Contains("private"));
            await AlterAsync(new() { IncludeColumns = ["t.phone"] });
            await UntilRowsAsync("phone", "t WHERE id = 3", "555-private");
        });
    }

    [Fact]
    public async Task ARenamedColumnDoesNotEscapeItsPseudonym()
    {
        Create("t", "id bigint", "email nvarchar 100");
        Put("t", 1L, "a@example.com");
        await RunAsync(Postgres, async () =>
        {
            await CreateAsync(Request with { Pseudonym = ["t.email:hmac"], Compatibility = "0.7" });
            lock (Shop.Gate)
            {
                Shop.Disable("dbo_t");
                Shop.RenameColumn("t", "email", "mail");
                Shop.Enable("t");
                Put("t", 2L, "b@example.com");
            }

            await UntilAsync(() => Control.Status("shop").Problem?.Contains("was disabled") == true);
            await Control.ResyncAsync("shop", []);
            await UntilAsync(() => Control.Status("shop").Problem?.Contains("t.mail") == true);
            Assert.DoesNotContain(await RowsAsync("*", "t"), row => row.Contains("example"));
        });
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData(MySql)]
    [InlineData(ClickHouse)]
    public async Task HistoriesAndSoftDeletesKeepWhatTheSourceLoses(string target)
    {
        Create("h", "id bigint", "v nvarchar 20");
        Create("s", "id bigint", "v nvarchar 20");
        Put("h", 1L, "a");
        Put("s", 1L, "a");
        Put("s", 2L, "b");
        await RunAsync(target, async () =>
        {
            await CreateAsync(Request with { Mode = ["h=history", "s=soft-delete"] });
            Put("h", 1L, "b");
            Put("h", 1L, "c");
            Shop.Commit(transaction => transaction.Delete("s", 1L));
            await UntilRowsAsync("id, v", "s WHERE _deleted", "1|a");
            await UntilRowsAsync("v", "h WHERE _uncertain AND NOT _current", "a", "b");

            Shop.AddColumn("h", "n bigint");
            Shop.Enable("h", "second");
            Put("h", 1L, "d", 4L);
            await UntilRowsAsync("v, n", "h WHERE _current", "d|4");
            Assert.Equal(["a", "b", "c"], (await RowsAsync("v", "h WHERE NOT _current")).Distinct().Take(3));
            await AssertEqualAsync();
        });
    }

    [Theory]
    [InlineData(Postgres)]
    [InlineData(MySql)]
    [InlineData(ClickHouse)]
    public async Task TwoDatabasesShareATable(string target)
    {
        var west = _source.Databases["west"] = new FakeDatabase("west");
        Create("t", "id bigint", "v nvarchar 20");
        west.Create("t", "id bigint", "v nvarchar 20", "n int");
        west.Enable("t");
        Put("t", 1L, "a");
        west.Commit(transaction => transaction.Put("t", 1L, "b", 2L));
        var table = target == ClickHouse ? "x_t" : $"{_name}_all.x_t";
        await RunAsync(target, async () =>
        {
            var shared = Request with { TablePrefix = "x_", TargetSchema = _store is null ? $"{_name}_all" : null };
            await CreateAsync(shared with { SourceName = "east" });
            await CreateAsync(shared with { SourceName = "west", Source = Url.Replace("shop", "west"), Name = "west" });
            await UntilRowsAsync("_source, v", $"{table} WHERE NOT _deleted", "east|a", "west|b");

            Shop.Commit(transaction => transaction.Delete("t", 1L));
            west.Commit(transaction => transaction.Put("t", 1L, "c"));
            await UntilRowsAsync("_source, v, n", $"{table} WHERE NOT _deleted", "west|c|2");
            await AssertEqualAsync();
        });
    }

    [Fact]
    public async Task MirrorsGetASchemaOfTheirOwn()
    {
        Create("t", "id bigint");
        Put("t", 1L);
        await RunAsync(Postgres, async () =>
        {
            await CreateAsync(Request with { TargetSchema = "east" });
            Put("t", 2L);
            await UntilRowsAsync("id", "east.t", "1", "2");
        });
    }

    [Fact]
    public async Task RowsWithoutAKeyGetIdsAndOthersAnOrder()
    {
        Create("t", "id bigint", "v nvarchar 20");
        Create("sorted", "id bigint", "n int");
        Shop.Tables["t"].HasKey = false;
        Put("t", 1L, "a");
        Put("t", 2L, "b");
        await RunAsync(ClickHouse, async () =>
        {
            await CreateAsync(Request with { RowIds = true, OrderBy = ["sorted:id"] });
            Put("t", 1L, "c");
            Put("t", 3L, "d");
            Shop.Commit(transaction => transaction.Delete("t", 2L));

            await UntilRowsAsync("id, v", "t", "1|c", "3|d");
            Assert.DoesNotContain(Control.Status("shop").Warnings, it => it.Contains("names no"));
            await AssertEqualAsync();
        });
    }

    /// <summary>A change lacks the old value of a text column, by which its row would be found.</summary>
    [Fact]
    public async Task RowIdsLeaveNoRowBehindThatHasALegacyText()
    {
        Create("t", "id bigint", "v text 16");
        Shop.Tables["t"].HasKey = false;
        Put("t", 1L, "a");
        Put("t", 2L, "b");
        await RunAsync(ClickHouse, async () =>
        {
            await CreateAsync(Request with { RowIds = true });
            Put("t", 1L, "c");
            Shop.Commit(transaction => transaction.Delete("t", 2L));

            await UntilRowsAsync("id, v", "t", "1|c");
        });
    }

    [Fact]
    public async Task ARowPolicyIsReportedUntilItIsAccepted()
    {
        Create("t", "id bigint");
        Shop.Tables["t"].Policy = _ => true;
        await RunAsync(Postgres, async () =>
        {
            await Control.CreateAsync(Request, isDryRun: false, Token);
            await UntilAsync(() => Policy() is { IsAccepted: false });
            Assert.False(Control.Status("shop").IsHealthy);

            await AlterAsync(new() { Accept = ["row_security:shop.dbo.t"] });
            await UntilAsync(() => Policy() is { IsAccepted: true } && Control.Status("shop").IsHealthy);
        });

        Finding? Policy() => Control.Status("shop").Findings.FirstOrDefault(it => it.Name == "row_security");
    }

    private void Create(string table, params string[] columns)
    {
        Shop.Create(table, columns);
        Shop.Enable(table);
    }

    private void Put(string table, params object?[] values) => Shop.Commit(transaction =>
    {
        Shop.Clock += TimeSpan.FromSeconds(1);
        transaction.Put(table, values);
    });

    private async Task CreateAsync(PipelineRequest request)
    {
        var plan = await Control.CreateAsync(request, isDryRun: false, Token);
        Assert.DoesNotContain(plan.Findings, finding => finding.IsError);
        await UntilAsync(() => Control.Status(plan.Name).State == "following");
    }

    private async Task AlterAsync(PipelineRequest change) => Assert.DoesNotContain(
        (await Control.AlterAsync("shop", change, isDryRun: false, Token)).Findings, finding => finding.IsError);

    private async Task AssertEqualAsync()
    {
        var verdict = await Control.VerifyAsync("shop", Token);
        Assert.True(verdict.IsEqual, string.Join('\n', verdict.Report));
    }

    /// <param name="from">A table, and perhaps a WHERE clause.</param>
    private async Task<List<string>> RowsAsync(string columns, string from)
    {
        var sql = $"SELECT {columns} FROM {from}";
        IEnumerable<string> rows = _store is null ? await _copy!.LinesAsync(sql)
            : (await _store.QueryAsync($"{sql} SETTINGS final = 1")).Replace('\t', '|').Split('\n');
        return [.. rows.Order(StringComparer.Ordinal)];
    }

    private Task UntilRowsAsync(string columns, string from, params string[] expected)
    {
        List<string> rows = [];
        Exception? error = null;
        return Poll.Until(
            async () => (error = await Record.ExceptionAsync(async () => rows = await RowsAsync(columns, from))) is null
                && rows.SequenceEqual(expected),
            () => $"{columns} FROM {from}: {string.Join(' ', rows)} {error?.Message}\n{string.Join('\n', _log)}");
    }

    private Task UntilAsync(Func<bool> condition) => Poll.Until(condition, () => string.Join('\n', _log));

    private async Task RunAsync(string target, Func<Task> test)
    {
        servers.Require();
        await using var mysql = target == MySql ? await PrivateMySql.LeaseAsync(MySql) : null;
        if (target == ClickHouse)
            _store = await StoreTarget.StartAsync(new ClickHouseTarget());
        else
            _copy = await (mysql is null ? TestDatabase.CreateAsync(servers.Postgres, _name)
                : TestDatabase.CreateAsync(mysql, _name));
        await using var broker = await MillraceBroker.StartAsync(new() { Log = _ => { } });
        var real = Plugins.All.Named(_source.Properties("")["connector.class"]);
        var plugins = new ConnectorPlugins(
            [.. Plugins.All.Installed.Select(it => it == real ? it with { Load = () => _source.Plugin } : it)]);
        var pipelines = new PipelineHost();
        var host = new ConnectorHost(plugins, broker.BootstrapServers, notice => _log.Enqueue(notice.Text))
        {
            Pipelines = pipelines,
        };
        using var store = new TopicConnectorStore(broker.BootstrapServers);
        await using var worker = new Connectors([], host, new ConfigProviders([], plugins.Validate), store);
        pipelines.Connectors = worker;
        _control = new PipelineControl(worker);
        await test();
    }
}
