using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Integration.Http;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql;

/// <summary>Errors, hints and warnings use only what the user may see.</summary>
public sealed class HiddenObjectTests
{
    private static readonly string[] Denied =
    [
        "SELECT salery FROM staff", "SELECT salary || 1 + true FROM staff", "SELECT salery FROM plain",
        "SELECT (SELECT salery FROM staff) FROM ann_notes", "EXPLAIN SELECT salery FROM staff",
        "INSERT INTO staff (salery) VALUES (1)", "INSERT INTO ann_notes SELECT salery FROM staff EMIT CHANGES",
        "CREATE VIEW ann_v AS SELECT salery FROM staff", "CREATE MATERIALIZED VIEW ann_v AS SELECT salery FROM staff",
        "CREATE STREAM ann_v AS SELECT salery FROM staff PARTITION BY id EMIT CHANGES",
        "TEST (SELECT salery FROM staff) EXPECT NO ROWS", "DROP TABLE staff", "DROP STREAM staff", "PAUSE staff",
        "ALTER VIEW staff RENAME TO other", "ALTER TABLE plain ADD x int", "CREATE INDEX ON staff (salery)",
    ];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AUserLearnsNothingOfObjectsThatTheyMayNotDescribe()
    {
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start(
            ["--sql", $"127.0.0.1:{port}", .. SecuredHttp.Arguments(["admin", "ann"])]);
        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        await cluster.Acls.CreateAsync([SecuredServer.Running.Allow("ann", AclOperation.All, "ann_")], Cancellation);
        using var http = SecuredHttp.Client($"http://{server.Http}");
        Assert.Matches("FLUSH", await SendAsync("admin", """
            CREATE TABLE staff (id int PRIMARY KEY, salary text); INSERT INTO staff VALUES (1, 'secret');
            CREATE STREAM ann_notes (note text); INSERT INTO ann_notes VALUES ('a');
            CREATE VIEW plain AS TABLE staff; CREATE VIEW constant AS SELECT 1 AS one;
            CREATE MATERIALIZED VIEW secret_copy AS TABLE ann_notes;
            CREATE MATERIALIZED VIEW secret_sum AS SELECT sum(salary::int) FROM staff;
            CREATE MATERIALIZED VIEW ann_sum AS SELECT sum(salary::int) FROM staff;
            CREATE MATERIALIZED VIEW ann_outer AS TABLE secret_sum; FLUSH
            """));
        var login = $"Host=127.0.0.1;Port={port};Database=millrace;Username=ann;Password=ann-secret;"
            + "GSS Encryption Mode=Disable;Pooling=false;Timeout=120;Command Timeout=120";
        await using var ann = await SqlOverPort.OpenAsync(login);

        Assert.Matches("Did you mean.*staff", await SendAsync("admin", "TABLE staf"));
        foreach (var sql in new[] { "TABLE staf", "DROP TABLE staf", "DESCRIBE staf", "INSERT INTO staf VALUES (1)" })
            Assert.Equal("relation \"staf\" does not exist. ", await ann.FailsAsync(sql));
        Assert.Matches("Did you mean \"ann_notes\"", await ann.FailsAsync("TABLE ann_note"));
        Assert.Matches("Did you mean \"note\"", await ann.FailsAsync("SELECT nope FROM ann_notes"));
        foreach (var sql in Denied)
            Assert.Matches("needs the permission Describe.*42501", $"{await SendAsync("ann", sql)} for {sql}");
        foreach (var sql in Denied.Append("SUBSCRIBE (SELECT salery FROM staff)"))
            Assert.Matches("^\"(staff|plain)\" needs the permission Describe", await ann.FailsAsync(sql));
        foreach (var sql in new[] { "DROP STREAM ann_notes", "DROP STREAM ann_notes CASCADE" })
            Assert.Matches("^(?!.*secret).*an object that you may not describe", await ann.FailsAsync(sql));
        Assert.Equal(["1"], await ann.RunAsync("WITH staff AS (TABLE constant) SELECT * FROM staff"));
        foreach (var view in new[] { "ann_sum", "ann_outer" })
        {
            await ann.RunAsync($"TABLE {view}");
            Assert.Matches("wrong", ann.Notices);
            Assert.DoesNotMatch("secret", ann.Notices);
        }

        // Preparing a statement returns its columns without running it.
        await using var connection = new NpgsqlConnection(login);
        await connection.OpenAsync(Cancellation);
        await using var command = new NpgsqlCommand("TABLE staff", connection);
        var denial = await Assert.ThrowsAsync<PostgresException>(() => command.PrepareAsync(Cancellation));
        Assert.Equal("42501", denial.SqlState);

        async Task<string> SendAsync(string user, string sql) =>
            (await http.Send("POST /sql", sql, ("Authorization", $"{SecuredHttp.Basic(user)}"))).Body;
    }
}
