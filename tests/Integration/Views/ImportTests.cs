using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Integration.Connect;
using Millrace.Integration.Http;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Views;

/// <summary>IMPORT VIEW and VERIFY VIEW, with the login of a database's owner.</summary>
public sealed class ImportTests(Servers servers)
{
    private const string Database = "imported_shop";
    private const string Import = "IMPORT VIEW report.spent, \"Odd ones\" FROM SOURCE imported";

    private SqlOverPort _postgres = null!;
    private SqlOverPort _sql = null!;

    [Fact]
    public async Task AViewIsImportedAsItIsAndVerifiedInItsDatabase()
    {
        servers.Require();
        await servers.Postgres.SqlAsync("postgres",
            $"CREATE ROLE {Database} LOGIN REPLICATION; ALTER ROLE {Database} SET timezone = 'America/New_York'");
        await servers.Postgres.CreateDatabaseAsync(Database, $"OWNER {Database}");
        await using var postgres = _postgres =
            await SqlOverPort.OpenAsync($"{servers.Postgres.ConnectionString(Database)};Username={Database}");
        await postgres.RunAsync(await File.ReadAllTextAsync(
            Checkout.File("tests", "Integration", "Views", "shop.sql"), TestContext.Current.CancellationToken));
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = _sql = await SqlOverPort.OpenAsync(port);
        var url = $"postgresql://{Database}@127.0.0.1:{servers.Postgres.Port}/{Database}";
        await sql.RunAsync(
            $"CREATE SOURCE imported FROM '{url}' FOR ALL TABLES EXCEPT (left_out) WITH (mask = 'customers.secret')");

        await RefusalsLeaveNothingAsync();
        await ImportsEqualTheDatabaseAsync();
        await ASecondImportRepairsWhatVerifyFindsAsync();
        await VerifyIsExactUnderWritesAsync();
        await VerifySaysWhatItCannotDecideAsync();
        await sql.RunAsync("DROP SOURCE imported CASCADE");
    }

    [Fact]
    public async Task RightsOnTopicsDoNotGiveAUserTheConnectorsLogin()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync("guarded");
        await servers.Postgres.SqlAsync(
            "guarded", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1); CREATE VIEW v AS TABLE t");
        await using var server =
            MillraceServer.At($"127.0.0.1:{FreePort.Next()}", SecuredHttp.Arguments(["admin", "bob"]));
        await server.StartAgain();
        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        string[] prefixes = ["guarded.", "v"];
        await cluster.Acls.CreateAsync(
            [.. prefixes.Select(prefix => SecuredServer.Running.Allow("bob", AclOperation.All, prefix))],
            TestContext.Current.CancellationToken);
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var url = $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/guarded";

        await ExpectAsync("admin", $"CREATE SOURCE guarded FROM '{url}' FOR ALL TABLES; "
            + "IMPORT VIEW v FROM SOURCE guarded; VERIFY VIEW v", "command.{3}VERIFY VIEW");
        await ExpectAsync("bob", "CREATE MATERIALIZED VIEW v2 AS TABLE t; TABLE v2", "\"id\":1");
        await ExpectAsync("bob", "IMPORT VIEW v FROM SOURCE guarded", "Alter.*guarded-source");
        await ExpectAsync("bob", "VERIFY VIEW v2", "Alter.*guarded-source");
        await ExpectAsync("admin", "VERIFY VIEW v2", "another user has written");
        await ExpectAsync("admin", "DROP SOURCE guarded CASCADE", "DROP SOURCE");

        async Task ExpectAsync(string user, string sql, string pattern) => Assert.Matches(
            pattern, (await http.Send("POST /sql", sql, ("Authorization", $"{SecuredHttp.Basic(user)}"))).Body);
    }

    private async Task RefusalsLeaveNothingAsync()
    {
        await _sql.RunAsync("CREATE STREAM taken (n int) WITH (topic = 'blocked'); INSERT INTO taken VALUES (1)");
        var objects = await _sql.RunAsync("SHOW OBJECTS; SHOW FUNCTIONS");
        Assert.Matches("view public.searched: function to_tsvector.* line 2", await RefusalOf("paid, searched"));
        Assert.Matches("function public.looping, for view public.parity: .*WHILE", await RefusalOf("parity"));
        Assert.Contains("does not have table public.left_out", await RefusalOf("uncaptured"));
        Assert.Matches("current_setting.* is not supported", await RefusalOf("mine"));
        Assert.Matches("generated column public.hashed.hash .*hashint4", await RefusalOf("hashes"));
        Assert.Contains("Did you mean \"paid\"", await RefusalOf("payd"));
        await _postgres.RunAsync("CREATE VIEW blocked AS TABLE report.spent");
        Assert.Contains("topic blocked exists", await RefusalOf("blocked"));
        Assert.Equal(objects, await _sql.RunAsync("SHOW OBJECTS; SHOW FUNCTIONS"));

        Task<string> RefusalOf(string views) => _sql.FailsAsync($"IMPORT VIEW {views} FROM SOURCE imported");
    }

    private async Task ImportsEqualTheDatabaseAsync()
    {
        await _sql.RunAsync(Import);
        await AssertEqualAsync("report.spent", "\"Odd ones\"");
        Assert.StartsWith("spent_id|", Assert.Single(await _sql.RunAsync("SHOW INDEXES")));
        await _sql.RunAsync("CREATE FUNCTION looping(n int) RETURNS int LANGUAGE sql AS 'SELECT n % 2'; "
            + "IMPORT VIEW paid, parity, extended FROM SOURCE imported");
        await _postgres.RunAsync("UPDATE orders SET net = 9, state = 'paid' WHERE id > 290; DELETE FROM old_events");
        await AssertEqualAsync("report.spent", "\"Odd ones\"", "paid", "parity", "extended");
    }

    private async Task ASecondImportRepairsWhatVerifyFindsAsync()
    {
        await _postgres.RunAsync("CREATE OR REPLACE FUNCTION rate() RETURNS numeric LANGUAGE sql RETURN 0.25");
        Assert.Contains("differs: 2 of its 2 row(s)", await _sql.FailsAsync("VERIFY VIEW report.spent"));
        Assert.Contains("only in the database: (1, Mia, ", _sql.Notices);
        await _sql.RunAsync(Import);
        Assert.Equal("imported function rate()", _sql.Notices);
        await AssertEqualAsync("report.spent");
    }

    /// <summary>Each transaction changes the view's only row, so no other commit than the right one fits.</summary>
    private async Task VerifyIsExactUnderWritesAsync()
    {
        await _sql.RunAsync("""
            CREATE FUNCTION twice(numeric) RETURNS numeric STRICT LANGUAGE sql RETURN $1 * 2;
            CREATE VIEW nets AS WITH orders AS (SELECT * FROM orders) SELECT twice(net) AS net FROM orders;
            CREATE MATERIALIZED VIEW total AS SELECT sum(net) FROM nets
            """);
        var verifying = Poll.Until(IsDecidedAsync, () => "the source has never stopped at the snapshot");
        while (!verifying.IsCompleted)
            await _postgres.RunAsync("UPDATE orders SET net = net + 1 WHERE id = 1");
        await verifying;

        // A busy machine can take longer than the source may stand still.
        async Task<bool> IsDecidedAsync()
        {
            var error = await Record.ExceptionAsync(() => _sql.RunAsync("VERIFY VIEW total; VERIFY VIEW total"));
            Assert.True(error?.Message.Contains("keep changing") != false, error?.Message);
            return error is null;
        }
    }

    private async Task VerifySaysWhatItCannotDecideAsync()
    {
        await _sql.RunAsync("IMPORT VIEW secrets FROM SOURCE imported; "
            + "CREATE MATERIALIZED VIEW stamped AS SELECT id, now() FROM customers");
        Assert.Contains("customers.secret, which the source masks", await _sql.FailsAsync("VERIFY VIEW secrets"));
        Assert.DoesNotContain("pin-", _sql.Notices);
        Assert.Matches("cannot verify.*reads the clock", await _sql.FailsAsync("VERIFY VIEW stamped"));
    }

    private async Task AssertEqualAsync(params string[] views)
    {
        await _postgres.RunAsync("REFRESH MATERIALIZED VIEW report.spent");
        foreach (var view in views)
        {
            Assert.Equal(await _postgres.RunAsync($"TABLE {view}"), await _sql.RunAsync($"FLUSH; TABLE {view}"));
            await _sql.RunAsync($"VERIFY VIEW {view}");
            Assert.DoesNotContain("Import the view again", _sql.Notices);
        }
    }
}
