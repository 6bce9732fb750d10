using System.Text;
using Confluent.Kafka;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>The page that has one job in several stream processing frameworks.</summary>
public sealed partial class PageTests
{
    private const string Frameworks = "sql/frameworks";

    [Fact(Explicit = true)]
    public async Task SqlFrameworks()
    {
        await using var server = await StartWithOrders();
        await using var sql = new SqlClient(server.Bootstrap);
        var job = Page.Read(Frameworks).First(block => block.Language == "sql").Text;
        Assert.Equal(["ann|750", "bob|120"], await sql.RunAsync(job + "SELECT * FROM spent ORDER BY 1"));
    }

    [Theory(Explicit = true)]
    [InlineData("Totals.java")]
    [InlineData("Totals.cs")]
    [InlineData("Orders.cs")]
    [InlineData("totals.sql")]
    public async Task AFrameworkComputesTheTotals(string file)
    {
        var blocks = Page.Read(Frameworks).SkipWhile(block => block.File != file).ToList();
        var command = Path.GetExtension(file) switch
        {
            ".java" => $"ln -s '{Peers.Require("jars", "kafka")}' libs; KAFKA_HOME=.; {blocks[1].Text}",
            ".sql" => $"FLINK_HOME='{TestServers.Require("flink", "pyflink")}' "
                + blocks[1].Text.Replace("sql-client.sh -f", Peers.Program("flink-sql"), StringComparison.Ordinal),
            _ => "export UseSharedCompilation=false RunAnalyzers=false MSBUILDDISABLENODEREUSE=1 XDG_DATA_HOME=$PWD; "
                + blocks[1].Text,
        };
        await using var server = await StartWithOrders();
        var folder = Directory.CreateDirectory(Path.Combine(server.Data, "..", "job")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, file),
            blocks[0].Text.Replace(Kafka, server.Bootstrap, StringComparison.Ordinal),
            TestContext.Current.CancellationToken);
        await using var job = ChildProcess.Start("env", "-C", folder, $"TMPDIR={folder}",
            $"JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -Djava.io.tmpdir={folder}", "bash", "-c",
            $"exec >&2; {command}");
        var exit = job.Exit(TestContext.Current.CancellationToken);
        await Reaches("ann 750, bob 120");

        // The aborted order precedes the committed one in their partition, so the job has passed it.
        using var producer = new ProducerBuilder<string, string>(
            new ProducerConfig { BootstrapServers = server.Bootstrap, TransactionalId = "shop" }).Build();
        producer.InitTransactions(TimeSpan.FromMinutes(2));
        await Order(9000, producer.AbortTransaction);
        await Order(5, producer.CommitTransaction);
        await Reaches("ann 750, bob 125");

        async Task Order(int cents, Action end)
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("orders",
                new() { Key = "bob", Value = $$"""{"customer":"bob","cents":{{cents}}}""" },
                TestContext.Current.CancellationToken);
            end();
        }

        async Task Reaches(string expected)
        {
            var totals = "";
            await Poll.Until(async () =>
            {
                Assert.False(exit.IsCompleted, job.Errors);
                totals = string.Join(", ", (await SqlClient.ReadAsync(server.Bootstrap, "totals"))
                    .GroupBy(it => Encoding.UTF8.GetString(it.Key!), it => Encoding.UTF8.GetString(it.Value!))
                    .Select(values => $"{values.Key} {values.Last()}").Order(StringComparer.Ordinal));
                return totals == expected;
            }, () => $"the totals are [{totals}], not [{expected}]: {job.Errors}", TimeSpan.FromMinutes(5));
        }
    }

    private static async Task<MillraceServer> StartWithOrders()
    {
        var server = await MillraceServer.Start();
        try
        {
            await ChildProcess.Run("", "bash", "-ec", $$"""
                millrace() { MILLRACE_BOOTSTRAP={{server.Bootstrap}} '{{MillraceServer.Program}}' "$@"; }
                {{Page.Read(Frameworks).First().Text}}
                """);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }
}
