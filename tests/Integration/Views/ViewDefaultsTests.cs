using Millrace.Integration.Connect;
using Millrace.Integration.Pipelines;
using Millrace.Integration.Sql;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Views;

/// <summary>SQL's defaults of 0.7, and that sources and views keep those with which they were created.</summary>
public sealed class ViewDefaultsTests(Servers servers) : IAsyncLifetime
{
    private const string Mixed = "different moments";
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY, v int)";
    private const string Days = "SELECT at::date, count(*) FROM prod GROUP BY 1";

    private const string Joined = """
        SELECT p.name, p.at::date AS sold, count(*) FROM clicks k JOIN prod p ON p.id = k.prod
        WHERE p.name <> 'TEA' GROUP BY 1, 2
        """;

    private readonly int _port = FreePort.Next();
    private MillraceServer _server = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort? _postgres;

    public async ValueTask InitializeAsync()
    {
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_port}");
        _sql = await SqlOverPort.OpenAsync(_port);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Fact]
    public async Task OnlyStatementsOverNewViewsRequireOneMoment()
    {
        await _sql.RunAsync($"{Table}; INSERT INTO t VALUES (1, 1); {Sum("old")}");
        Assert.Equal(["off"], await _sql.RunAsync("SHOW millrace.require_one_moment"));
        await RestartAsync("0.7");
        Assert.Equal(["auto"], await _sql.RunAsync("SHOW millrace.require_one_moment"));
        var replacement = Sum("old").Replace("CREATE", "CREATE OR REPLACE", Ordinal);
        await _sql.RunAsync(replacement);
        await _sql.RunAsync($"{Sum("new")}; {Sum("pinned WITH (compatibility = '0.6')")}");
        await _sql.RunAsync("PAUSE old; PAUSE new; PAUSE pinned; INSERT INTO t VALUES (2, 1)");

        await AssertMixesAsync(_sql, "old");
        await AssertMixesAsync(_sql, "pinned");
        await AssertHasOneMomentAsync(_sql, "new");
        Assert.Equal(["2|2"], await _sql.RunAsync("""
            CREATE STREAM kept (a bigint, b bigint);
            INSERT INTO kept SELECT sum, (SELECT count(*) FROM t) FROM new; TABLE kept
            """));
        await _sql.RunAsync("SET millrace.require_one_moment = off");
        await AssertMixesAsync(_sql, "new");

        await RestartAsync("current");
        await AssertHasOneMomentAsync(_sql, "new");
        Assert.Equal([replacement], await _sql.RunAsync("SHOW CREATE old"));
        Assert.Equal([Sum("new WITH (compatibility = '0.7')")], await _sql.RunAsync("SHOW CREATE new"));
        Assert.Contains("must be 0.3, 0.5", await _sql.FailsAsync(Sum("odd WITH (compatibility = 7)")), Ordinal);
    }

    [Theory]
    [InlineData("current", "0.7")]
    [InlineData("0.7", "current")]
    [InlineData("0.3", "0.7")]
    [InlineData("current", "0.3")]
    public async Task AnExportedViewBehavesAsBefore(string from, string to)
    {
        const string Grouped = "CREATE MATERIALIZED VIEW grouped AS SELECT id, v, count(*) FROM t GROUP BY id, v";
        await RestartAsync(from);
        await _sql.RunAsync($"{Table}; INSERT INTO t VALUES (1, 1); {Sum("s")}; {Grouped}");
        var export = await _server.RunAsync(0, "export");
        var port = FreePort.Next();
        await using var other =
            await MillraceServer.Start("--sql", $"127.0.0.1:{port}", "--set", $"compatibility={to}");
        await using var sql = await SqlOverPort.OpenAsync(port);

        await ApplyAsync(other, export);
        Assert.Equal("No changes.\n", await ApplyAsync(other, export));
        Assert.Equal("No changes.\n", await ApplyAsync(other, $"views:\n- {Table}\n- {Sum("s")}\n- {Grouped}"));
        Assert.Equal(export, await other.RunAsync(0, "export"));
        var columns = await sql.RunAsync("DESCRIBE grouped");
        Assert.Equal(from == "0.3" ? 2 : 1, columns.Count(column => column.Contains("key", Ordinal)));
        await sql.RunAsync("INSERT INTO t VALUES (1, 1); FLUSH; PAUSE s; INSERT INTO t VALUES (2, 1)");
        await (from == "0.7" ? AssertHasOneMomentAsync(sql, "s") : AssertMixesAsync(sql, "s"));
    }

    [Fact]
    public async Task AFileThatNamesOtherDefaultsReplacesTheView()
    {
        await _sql.RunAsync($"{Table}; INSERT INTO t VALUES (1, 1); {Sum("s")}");
        await ApplyAsync(_server, $"views:\n- {Table}\n- {Sum("s WITH (compatibility = '0.7')")}");
        await _sql.RunAsync("PAUSE s; INSERT INTO t VALUES (2, 1)");
        await AssertHasOneMomentAsync(_sql, "s");
    }

    [Fact]
    public async Task APlainViewHasTheSessionsZoneOrWarns()
    {
        var (postgres, url) = await CreateShopAsync("defaults_zone");
        await _sql.RunAsync($"CREATE SOURCE zoned FROM '{url}' FOR TABLES (prod); FLUSH; CREATE VIEW old AS {Days}");
        await RestartAsync("0.7");
        await _sql.RunAsync($"CREATE VIEW days AS {Days}; CREATE VIEW above AS TABLE days");
        await _sql.RunAsync("CREATE MATERIALIZED VIEW stored AS TABLE days; CREATE VIEW over_old AS TABLE old");
        var inBerlin = await postgres.RunAsync("TABLE days");
        Assert.Equal(inBerlin, await _sql.RunAsync("TABLE days"));
        Assert.Equal(inBerlin, await _sql.RunAsync("TABLE old"));
        Assert.Empty(_sql.Notices);

        foreach (var zone in new[] { "UTC", "America/New_York" })
        {
            await postgres.RunAsync($"SET TimeZone = '{zone}'");
            await _sql.RunAsync($"SET TimeZone = '{zone}'");
            var expected = await postgres.RunAsync("TABLE days");
            Assert.NotEqual(inBerlin, expected);

            // The third run could have a cached plan.
            for (var run = 0; run < 3; run++)
            {
                Assert.Equal(expected, await _sql.RunAsync("TABLE above"));
                Assert.Empty(_sql.Notices);
                Assert.Equal(inBerlin, await _sql.RunAsync("TABLE stored"));
                Assert.Equal(inBerlin, await _sql.RunAsync("TABLE over_old"));
                Assert.Contains("view \"old\" has the time zone Europe/Berlin", _sql.Notices, Ordinal);
            }
        }

        await _sql.RunAsync($"CREATE OR REPLACE VIEW old WITH (compatibility = '0.7') AS {Days}");
        Assert.Equal(await postgres.RunAsync("TABLE days"), await _sql.RunAsync("TABLE over_old"));
        await _sql.RunAsync("DROP SOURCE zoned CASCADE");
    }

    [Fact]
    public async Task OnlyNewImportsFollowTheirDefinitions()
    {
        string[] views = ["old", "new", "fixed", "pinned"];
        var (postgres, url) = await CreateShopAsync("defaults_import");
        await DefineAsync("true");
        await _sql.RunAsync($"CREATE SOURCE imp FROM '{url}' FOR TABLES (prod); IMPORT VIEW old FROM SOURCE imp");
        await RestartAsync("0.7");
        await _sql.RunAsync("""
            IMPORT VIEW old, new FROM SOURCE imp; IMPORT VIEW fixed FROM SOURCE imp WITH (follow = false);
            IMPORT VIEW pinned FROM SOURCE imp WITH (compatibility = '0.6'); IMPORT VIEW fixed FROM SOURCE imp
            """);
        await _sql.RunAsync("IMPORT VIEW old FROM SOURCE imp WITH (compatibility = '0.7')");
        Assert.Contains("has no effect on \"old\"", _sql.Notices, Ordinal);
        var before = await postgres.RunAsync("TABLE old");

        await DefineAsync("id > 1");
        await _sql.RunAsync("FLUSH");
        Assert.Equal(await postgres.RunAsync("TABLE new"), await _sql.RunAsync("TABLE new"));
        Assert.Empty(_sql.Notices);
        foreach (var view in views.Except(["new"]))
        {
            Assert.Equal(before, await _sql.RunAsync($"TABLE {view}"));
            Assert.Contains($"has changed view public.{view}", _sql.Notices, Ordinal);
        }
        await _sql.RunAsync("DROP SOURCE imp CASCADE");

        Task DefineAsync(string condition) => postgres.RunAsync(string.Concat(
            views.Select(view => $"CREATE OR REPLACE VIEW {view} AS SELECT count(*) FROM prod WHERE {condition};")));
    }

    [Theory]
    [InlineData("defaults_native", "0.7", "0.7", "", true)]
    [InlineData("defaults_bytes", "0.7", "0.7", ", native_semantics = false", false)]
    [InlineData("defaults_raised", "current", "0.7", "", false)]
    [InlineData("defaults_lowered", "0.7", "current", "", true)]
    public async Task ASourceKeepsItsSemantics(string name, string first, string later, string options, bool isNative)
    {
        var (postgres, url) = await CreateShopAsync(name);
        await RestartAsync(first);
        await _sql.RunAsync($"CREATE SOURCE {name} FROM '{url}' FOR TABLES (prod) WITH (no_topics = false{options})");
        await RestartAsync(later);
        await _sql.RunAsync("CREATE STREAM clicks (prod int); INSERT INTO clicks VALUES (1), (2); FLUSH");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW joined AS {Joined}; FLUSH");

        var expected = await postgres.RunAsync(Joined);
        Assert.Equal(isNative, expected.SequenceEqual(await _sql.RunAsync("TABLE joined")));
        Assert.Equal(isNative, _sql.Notices == "");
        var export = await _server.RunAsync(0, "export");
        Assert.Equal(options.Contains("native_semantics", Ordinal), export.Contains("native_semantics", Ordinal));
        Assert.Equal("No changes.\n", await ApplyAsync(_server, export));
        await _sql.RunAsync($"DROP SOURCE {name} CASCADE");
    }

    private static string Sum(string name) => $"CREATE MATERIALIZED VIEW {name} AS SELECT sum(v) FROM t";

    private static Task<List<string>> ReadBesideTableAsync(SqlOverPort sql, string view) =>
        sql.RunAsync($"SELECT sum, (SELECT count(*) FROM t) FROM {view}");

    private static async Task AssertMixesAsync(SqlOverPort sql, string view)
    {
        Assert.Equal(["1|2"], await ReadBesideTableAsync(sql, view));
        Assert.Contains(Mixed, sql.Notices, Ordinal);
    }

    private static async Task AssertHasOneMomentAsync(SqlOverPort sql, string view)
    {
        Assert.Equal(["2|2"], await ReadBesideTableAsync(sql, view));
        Assert.DoesNotContain(Mixed, sql.Notices, Ordinal);
    }

    private static async Task<string> ApplyAsync(MillraceServer server, string file)
    {
        var path = Path.Combine(server.Data, "applied.yaml");
        await File.WriteAllTextAsync(path, file, TestContext.Current.CancellationToken);
        var output = await server.RunAsync(0, "apply", path);
        File.Delete(path);
        return output;
    }

    private async Task RestartAsync(string compatibility)
    {
        await _sql.DisposeAsync();
        Assert.Equal(0, await _server.Terminate());
        _server.Environment = [$"MILLRACE_COMPATIBILITY={compatibility}"];
        await _server.StartAgain();
        _sql = await SqlOverPort.OpenAsync(_port);
        await _sql.RunAsync("FLUSH");
    }

    private async Task<(SqlOverPort Session, string Url)> CreateShopAsync(string name)
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres", $"CREATE ROLE {name} LOGIN REPLICATION");
        await servers.Postgres.CreateDatabaseAsync(name, $"OWNER {name}");
        await servers.Postgres.SqlAsync("postgres", $"ALTER DATABASE {name} SET TimeZone = 'Europe/Berlin'");
        _postgres = await SqlOverPort.OpenAsync($"{servers.Postgres.ConnectionString(name)};Username={name}");
        await _postgres.RunAsync($"""
            CREATE EXTENSION citext;
            CREATE TABLE prod (id int PRIMARY KEY, name citext, at timestamptz);
            INSERT INTO prod VALUES (1, 'tea', '2023-02-28 23:30Z'), (2, 'jam', '2023-03-01 23:30Z');
            CREATE TABLE clicks (prod int); INSERT INTO clicks VALUES (1), (2);
            CREATE VIEW days AS {Days}
            """);
        return (_postgres, $"postgresql://{name}@127.0.0.1:{servers.Postgres.Port}/{name}");
    }
}
