using System.Text.Json.Nodes;
using Millrace.Integration.Broker;
using Millrace.Integration.Connect;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>Apache's Connect worker, with the manual's settings and Millrace as its broker.</summary>
public sealed partial class PageTests
{
    /// <summary>The plug-in is Debezium's, and its offsets and configuration outlast the worker.</summary>
    [Fact(Explicit = true)]
    public async Task AJavaPluginRunsInApachesWorker()
    {
        var (plugin, port) = (Peers.Require("jars", "debezium-postgres"), FreePort.Next());
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        await MakeShop(postgres);
        await using var server = await MillraceServer.Start();
        await ValidatedTopics.Create(server.Bootstrap, "shop.public.orders", 1);
        var plugins = Directory.CreateDirectory(Path.Combine(server.Data, "..", "plugins")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(plugins, "debezium"), plugin);
        var settings = Page.Read(Frameworks).Single(block => block.File == "worker.properties").Text
            .Replace(Kafka, server.Bootstrap).Replace(":8084", $":{port}").Replace("/opt/plugins", plugins);
        await File.WriteAllTextAsync($"{plugins}.properties", $"{settings}plugin.discovery=service_load",
            TestContext.Current.CancellationToken);
        var command = Java.Command("org.apache.kafka.connect.cli.ConnectDistributed", $"{plugins}.properties");

        await using var first = ChildProcess.Start("env", command);
        await ChildProcess.Run($$"""
            {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
             "database.hostname": "127.0.0.1", "database.port": "{{postgres.Port}}", "database.user": "postgres",
             "database.dbname": "shop", "topic.prefix": "shop", "exactly.once.support": "required"}
            """, "curl", "-fsS", "--noproxy", "*", "--retry", "100", "--retry-delay", "1", "--retry-all-errors",
            "-X", "PUT", "--json", "@-", $"http://127.0.0.1:{port}/connectors/shop/config");
        await Reaches(first, "r1");
        await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (2)");
        await Reaches(first, "r1 c2");
        await first.Terminate();

        await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (3)");
        await using var second = ChildProcess.Start("env", command);
        await Reaches(second, "r1 c2 c3");

        Task Reaches(ChildProcess worker, string expected)
        {
            var events = "";
            return Poll.Until(async () =>
            {
                events = string.Join(' ', (await SqlClient.ReadAsync(server.Bootstrap, "shop.public.orders"))
                    .Select(record => JsonNode.Parse(record.Value)?["payload"])
                    .Select(change => $"{change?["op"]}{change?["after"]?["id"]}"));
                return events == expected;
            }, () => $"the events are [{events}], not [{expected}]: {worker.Errors}");
        }
    }
}
