using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Views, triggers, routines, events and grants, between owners and databases with different names.</summary>
public sealed class MySqlObjectTests
{
    private const string Programs = """
        SELECT table_name FROM information_schema.views WHERE table_schema = DATABASE();
        SELECT trigger_name, action_order FROM information_schema.triggers WHERE trigger_schema = DATABASE();
        SELECT routine_name, sql_mode LIKE '%PIPES%' FROM information_schema.routines WHERE routine_schema = DATABASE();
        SELECT event_name, status, time_zone FROM information_schema.events WHERE event_schema = DATABASE();
        SELECT grantee, table_name FROM information_schema.table_privileges WHERE table_schema = DATABASE()
        """;

    private const string Use = "CALL place(9); SELECT * FROM above; SELECT * FROM log";

    private static readonly string[] Application =
    [
        "CREATE TABLE orders (id int PRIMARY KEY, n int); CREATE TABLE log (id int PRIMARY KEY)",
        "SET sql_mode = 'PIPES_AS_CONCAT'; CREATE FUNCTION label(n int) RETURNS char(9) DETERMINISTIC RETURN 'é' || n",
        "CREATE PROCEDURE place(id int) BEGIN DO '?'; INSERT INTO mart.orders VALUES (id, 1); END",
        "CREATE VIEW labels AS SELECT label(n) AS label FROM orders; CREATE VIEW above AS SELECT * FROM labels",
        "CREATE TRIGGER doubled BEFORE INSERT ON orders FOR EACH ROW SET NEW.n = NEW.n * 2",
        "CREATE TRIGGER raised BEFORE INSERT ON orders FOR EACH ROW PRECEDES doubled SET NEW.n = NEW.n + 1",
        "CREATE TRIGGER mart.logged AFTER INSERT ON mart.orders FOR EACH ROW INSERT INTO mart.log VALUES (NEW.id)",
        "SET time_zone = '+09:00'; CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM log",
        "CALL place(1); CREATE USER web; GRANT SELECT ON above TO web",
    ];

    [Theory]
    [InlineData("mysql", "mysql")]
    [InlineData("mariadb", "mysql", Explicit = true)]
    [InlineData("mysql", "mariadb", Explicit = true)]
    public async Task ProgramsFollowAndActOnlyAfterTheCutover(string from, string to)
    {
        await using var first = await PrivateMySql.LeaseAsync(from);
        await using var second = from == to ? null : await PrivateMySql.LeaseAsync(to);
        await using var server = await MillraceServer.Start();
        var source = await TestDatabase.CreateAsync(first, "mart");
        var target = await TestDatabase.CreateAsync(second ?? first, "copy");
        await source.RunAsync([.. Application, "CREATE USER old; GRANT ALL ON mart.* TO old; "
            + "GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO old"]);
        await target.RunAsync("CREATE USER IF NOT EXISTS web, fresh; GRANT ALL ON copy.* TO fresh WITH GRANT OPTION; "
            + "GRANT SELECT ON mysql.* TO fresh");
        await using var pipeline = new TestPipeline(server, "mart", source, target)
        {
            SourceUrl = source.Url.Replace("root@", "old@"),
            TargetUrl = target.Url.Replace("root@", "fresh@"),
        };
        await source.RunAsync("CREATE DATABASE bare; CREATE TABLE bare.t (id int PRIMARY KEY)");
        Assert.Contains("--accept unseen-objects", await server.RunAsync(
            0, "replicate", pipeline.SourceUrl.Replace("/mart", "/bare"), pipeline.TargetUrl, "--dry-run"));
        Assert.Contains("log_bin_trust_function_creators", await pipeline.ReplicateAsync());
        await target.RunAsync("SET GLOBAL log_bin_trust_function_creators = 1");

        await source.RunAsync("CALL place(2); CREATE OR REPLACE VIEW above AS SELECT label, 2 AS two FROM labels");
        await pipeline.UntilEqualAsync(withDdl: false);
        Assert.Contains("tidy|DISABLED|+09:00", await target.LinesAsync(Programs));

        await target.RunAsync("CREATE USER IF NOT EXISTS old; CREATE VIEW mine AS SELECT 'own' AS v");
        await source.RunAsync("CREATE VIEW mine AS SELECT 'source' AS v");
        var refusal = await pipeline.CommandAsync(1, "cutover");
        Assert.Contains("differs: view mart.mine", refusal);
        Assert.Equal(["own"], await target.LinesAsync("SELECT v FROM mine"));
        await target.RunAsync("DROP VIEW mine", refusal.Split("differs: rights old@%")[1].Split('\n')[1]);

        Assert.Contains("It is safe to switch", await pipeline.CommandAsync(0, "cutover"));
        await pipeline.CommandAsync(0, "cutover", "--undo");
        await source.RunAsync("CALL place(3)");
        await pipeline.CommandAsync(0, "cutover");
        await pipeline.CommandAsync(0, "delete");
        Assert.Equal(await source.LinesAsync(Programs), await target.LinesAsync(Programs));
        Assert.Equal(await source.LinesAsync(Use), await target.LinesAsync(Use));
    }
}
