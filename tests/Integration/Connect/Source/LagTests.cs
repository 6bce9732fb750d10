using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Integration.Monitoring;
using Millrace.Protocol.Messages;
using Millrace.Shared;
using Millrace.Testing;

namespace Millrace.Integration.Connect.Source;

/// <summary>What is told of the source's log and of the way that the connector is behind it.</summary>
public sealed class LagTests(Servers servers)
{
    /// <summary>Its slot holds the log as if it ran: so the warning comes too.</summary>
    [Fact]
    public async Task SlotOfAFailedConnectorIsWatched()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync("max_slot_wal_keep_size=48MB");
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "watched");
        properties["name"] = properties["topic.prefix"] = "watched";
        await using (var first = new ConnectorUnderTest(properties, servers.Bootstrap))
        {
            await first.CaughtUpAsync(postgres, "postgres");
            await first.UntilAsync(() => first.Status is { LagBytes: 0, LagSeconds: 0, Retained.State: "reserved" });
            Assert.Equal("public.a", first.Status.Topics.Single(t => t.Topic == "watched.public.a").Table);
        }
        properties["message.key.columns"] = "public.a:missing";
        await using var failed = new ConnectorUnderTest(properties, servers.Bootstrap);
        await Assert.ThrowsAsync<ConfigException>(() => failed.EndAsync());
        for (var segment = 0; segment < 3; segment++)
            await postgres.SqlAsync("postgres", "SELECT pg_switch_wal() FROM pg_logical_emit_message(true, 'x', 'y')");
        await Poll.Until(() => failed.Log.Any(l => l.Contains("more and it is invalidated", StringComparison.Ordinal)),
            () => $"{failed.Status}\n{string.Join('\n', failed.Log)}");
        Assert.True(failed.Status is { LagBytes: > 16 << 20, Retained.Bytes: > 16 << 20 }, $"{failed.Status}");
    }

    /// <summary>The database's now() is an hour ahead, so that a transaction is old at once.</summary>
    [Fact]
    public async Task StatusAndMetricsTellWhoHoldsTheLogAndWhichRowsWait()
    {
        servers.Require();
        await using var broker = await MillraceBroker.StartAsync();
        await using var postgres = await PrivatePostgres.StartAsync("search_path=public,pg_catalog autovacuum=off");
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); "
            + "CREATE FUNCTION now() RETURNS timestamptz LANGUAGE sql AS $$SELECT pg_catalog.now() + '1 hour'$$");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "figures");
        properties["bootstrap.servers"] = broker.BootstrapServers;
        var file = Path.GetTempFileName();
        File.WriteAllLines(file, properties.Select(property => $"{property.Key}={property.Value}"));
        await using var server = await MillraceServer.Start("--connector", file);
        await Poll.Until(() => server.Errors.Contains("streaming from", StringComparison.Ordinal), () => server.Errors);
        File.Delete(file);

        using var silence = broker.Every(ApiKey.Produce).Takes(TimeSpan.FromHours(1));
        await using (var open = await postgres.HoldAsync("postgres", "BEGIN; INSERT INTO b VALUES (1)"))
        {
            await postgres.SqlAsync("postgres", "INSERT INTO a VALUES (1), (2), (3)");
            await ToldAsync($"pid {open.ProcessID}");
            var metrics = await Scrape.Of(server);
            Assert.True(metrics["""millrace_connector_pinned_seconds{connector="postgres"}"""] >= 3600);
            Assert.Equal(
                3, metrics["""millrace_connector_topic_lag_rows{connector="postgres",topic="postgres.public.a"}"""]);
        }
        await ToldAsync("");

        async Task ToldAsync(string pinnedBy)
        {
            using var http = new HttpClient();
            JsonNode? status = null;
            await Poll.Until(
                async () =>
                {
                    status = JsonNode.Parse(await http.GetStringAsync(
                        $"http://{server.Http}/connectors/postgres/status", TestContext.Current.CancellationToken))!;
                    var tables = status["topics"]!.AsArray().Select(t => $"{t!["table"]} {t["lag_rows"]}");
                    return $"{status["source"]?["pinned_by"]}".Split(" (")[0] == pinnedBy
                        && string.Join(", ", tables.Order(StringComparer.Ordinal)) == "public.a 3, public.b 0";
                },
                () => $"{status}\n{server.Errors}");
        }
    }
}
