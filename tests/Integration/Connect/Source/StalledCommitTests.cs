using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Signals;
using Millrace.Shared;

namespace Millrace.Integration.Connect.Source;

/// <summary>
/// A commit that waits for a standby is in the stream before any query sees it. While it is the newest transaction
/// pg_current_snapshot() does not even list it.
/// </summary>
public sealed class StalledCommitTests(Servers servers)
{
    [Theory]
    [InlineData("incremental", false)]
    [InlineData("incremental", true)]
    [InlineData("blocking", false)]
    [InlineData("always", true)]
    public async Task NoOldRowFollowsItsChange(string snapshot, bool restarts)
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync(
            "synchronous_standby_names=absent synchronous_commit=local autovacuum=off");
        await postgres.SqlAsync(
            "postgres", "CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'old')");
        var name = $"stalled_{snapshot}_{(restarts ? "again" : "once")}";
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", name);
        properties["name"] = properties["topic.prefix"] = properties["offset.storage.topic"] = name;
        properties["snapshot.mode"] = snapshot == "always" ? "always" : "initial";
        properties["value.converter.schemas.enable"] = "false";
        Task stalled;
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await first.StreamingAsync();
            stalled = postgres.SqlAsync("postgres", "SET synchronous_commit = on; UPDATE t SET v = 'new'");
            await first.UntilAsync(() => first.Status.Topics.Any(t => t is { Table: "public.t", Committed: 2 }));
            if (!restarts)
                await ReadAsync(first);
        }
        if (restarts)
        {
            await using var second = new ConnectorUnderTest(properties, servers.Bootstrap);
            await ReadAsync(second);
        }

        Assert.Equal(["old", "new", "new"], TopicReader.Read(servers.Bootstrap, [$"{name}.public.t"])
            .Select(r => $"{JsonNode.Parse(r.Value!)!["after"]!["v"]}"));

        async Task ReadAsync(ConnectorUnderTest connector)
        {
            var before = snapshot == "always" ? 0 : connector.Status.ChangesCaptured;
            if (snapshot != "always")
                connector.Send(new Signal("s", "execute-snapshot",
                    new JsonObject { ["type"] = snapshot, ["data-collections"] = new JsonArray("public.t") }));
            await connector.UntilAsync(() => connector.Status.ChangesCaptured > before
                || connector.Log.Any(line => line.Contains("waiting for older", StringComparison.Ordinal)));
            await postgres.SqlAsync(
                "postgres", "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
            await stalled;
            await connector.CaughtUpAsync(postgres, "postgres");
        }
    }

    [Fact]
    public async Task TheCatalogIsReadAfterTheDdlOfTheStreamedTransaction()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync(
            "synchronous_standby_names=absent synchronous_commit=local autovacuum=off");
        await postgres.SqlAsync("postgres", "CREATE TABLE other (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "stalled_new");
        properties["name"] = properties["topic.prefix"] = properties["offset.storage.topic"] = "stalled_new";
        properties["publication.autocreate.mode"] = "all_tables";
        properties["key.converter.schemas.enable"] = "false";
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();

        // With a full replica identity only the catalog knows the key. It alone knows NOT NULL.
        await StalledAsync("CREATE TABLE t (id int PRIMARY KEY, v text); ALTER TABLE t REPLICA IDENTITY FULL; "
            + "INSERT INTO t VALUES (1, 'a')", records: 1);
        await StalledAsync("ALTER TABLE other ADD owner int NOT NULL; INSERT INTO other VALUES (1, 5)", records: 2);
        await connector.CaughtUpAsync(postgres, "postgres");

        Assert.Equal("""{"id":1}""", Assert.Single(TopicReader.Read(servers.Bootstrap, ["stalled_new.public.t"])).Key);
        var altered = Assert.Single(TopicReader.Read(servers.Bootstrap, ["stalled_new.public.other"]));
        var owner = JsonNode.Parse(altered.Value!)!["schema"]!["fields"]![1]!["fields"]![1]!;
        Assert.Equal(("owner", false), ((string)owner["field"]!, (bool)owner["optional"]!));

        // The commit ends when the connector is seen to wait for it twice, or has published it without waiting.
        async Task StalledAsync(string statements, int records)
        {
            var stalled = postgres.SqlAsync("postgres", $"SET synchronous_commit = on; {statements}");
            var polls = new HashSet<string>();
            await Poll.Until(async () =>
            {
                polls.Add(await postgres.ScalarAsync<string>("postgres", """
                    SELECT coalesce(max(reader.query_start)::text, '')
                    FROM pg_stat_activity waiting, pg_stat_activity reader
                    WHERE waiting.wait_event = 'SyncRep' AND reader.query LIKE 'SELECT concat(pg_current_snapshot()%'
                      AND reader.query_start > waiting.query_start
                    """));
                return polls.Count(time => time.Length > 0) >= 2 || connector.Status.ChangesCaptured >= records;
            }, () => string.Join('\n', connector.Log));
            await Poll.Until(async () => await postgres.ScalarAsync<long>("postgres",
                "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") > 0,
                () => "no commit waits");
            await stalled;
        }
    }
}
