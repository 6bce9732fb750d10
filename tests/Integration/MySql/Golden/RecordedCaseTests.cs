using System.Collections.Concurrent;
using System.Globalization;
using Millrace.Connect;
using Millrace.Connect.MySql;
using Millrace.Connect.Runtime;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.MySql.Golden;

/// <summary>
/// Replays the cases recorded from Debezium, and compares every field of every key, value, header and schema. What
/// differs on purpose is in <see cref="KnownDifferences"/>. <c>./dev full</c> runs all cases.
/// </summary>
public static class RecordedCaseTests
{
    internal static readonly string[] MySqlSettings = ["--character-set-server=utf8mb4"];

    private static readonly string[] ShortForm =
    [
        "ddl", "defaults", "dml", "transaction-metadata", "types-decimal-precise", "types-integer", "types-spatial",
        "types-temporal-adaptive-time-microseconds", "types-text",
    ];

    private static async Task ReplayAsync(Product product, RecordedCase recorded)
    {
        var (server, broker) = await product.GetAsync(recorded.Product);
        await using var run = new Run(recorded, server, broker.Bootstrap);
        var written = await recorded.RunAsync(server, broker.Bootstrap, run.DirectAsync);
        var differences = KnownDifferences.Unexplained(recorded, [.. written.Select(recorded.Describe)]);
        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.Matches(KnownDifferences.Failure(recorded), run.Failure ?? "");
    }

    public sealed class OfMySql(Product product) : IClassFixture<Product>
    {
        public static TheoryData<string> Cases => [.. RecordedCase.Of("mysql").Select(c => c.Name)];

        [Theory(Explicit = true)]
        [MemberData(nameof(Cases))]
        public Task WritesWhatDebeziumWrites(string name) => ReplayAsync(product, new RecordedCase("mysql", name));
    }

    public sealed class OfMariaDb(Product product) : IClassFixture<Product>
    {
        public static TheoryData<string> Cases => Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full"
            ? [.. RecordedCase.Of("mariadb").Select(c => c.Name)] : [.. ShortForm];

        [Theory]
        [MemberData(nameof(Cases))]
        public Task WritesWhatDebeziumWrites(string name) => ReplayAsync(product, new RecordedCase("mariadb", name));
    }

    /// <summary>A database server with a broker of its own, because the cases of both products have the same topics.
    /// </summary>
    public sealed class Product : IAsyncDisposable
    {
        private PrivateMySql? _server;
        private MillraceServer? _broker;

        public async ValueTask DisposeAsync()
        {
            if (_server is not null)
                await _server.DisposeAsync();
            if (_broker is not null)
                await _broker.DisposeAsync();
        }

        internal async Task<(PrivateMySql Server, MillraceServer Broker)> GetAsync(string product) => (
            _server ??= await PrivateMySql.StartWithBinlogAsync(product, product == "mysql" ? MySqlSettings : []),
            _broker ??= await MillraceServer.Start());
    }

    /// <summary>The connector of one case.</summary>
    private sealed class Run(RecordedCase recorded, PrivateMySql server, string bootstrap) : IAsyncDisposable
    {
        private readonly ConcurrentQueue<string> _log = new();
        private IConnector? _connector;
        private Task _running = Task.CompletedTask;

        /// <summary>The problem with which the connector stopped; null if there was none.</summary>
        public string? Failure { get; private set; }

        public async Task DirectAsync(string directive)
        {
            if (directive == "start")
            {
                var plugin = recorded.Product == "mysql" ? MySqlPlugin.ForMySql() : MySqlPlugin.ForMariaDb();
                var properties = recorded.Properties(server);
                properties["offset.storage.topic"] = $"offsets-{recorded.Database}";
                _connector = plugin.Create(plugin.Validate(properties), bootstrap, null, n => _log.Enqueue(n.Text));
                _running = _connector.RunAsync(TestContext.Current.CancellationToken);
                await UntilAsync(() => _connector.Status.State == ConnectorState.Streaming);
            }
            else if (directive == "sleep")
            {
                await UntilAsync(() => recorded.Written(bootstrap).Count(r => r.Key!.Contains("serverName")) > 1);
            }
            else if (directive == "stop")
            {
                await DisposeAsync();
            }
            else
            {
                // A commit is acknowledged before its markers are written, and the next one waits for them.
                for (var mark = 0; mark < (recorded.Name == "incremental-snapshot" ? 3 : 2); mark++)
                    await PassAsync();
            }
        }

        public async ValueTask DisposeAsync()
        {
            if (_connector is not null)
                await _connector.DisposeAsync();
            _connector = null;
        }

        /// <summary>Waits until the connector has committed the position after a change that it does not capture.
        /// </summary>
        private async Task PassAsync()
        {
            var status = (await server.ScriptAsync(
                "CREATE TABLE IF NOT EXISTS mark (i int); INSERT INTO mark VALUE (1);"
                + $"SHOW {(recorded.Product == "mysql" ? "BINARY LOG" : "MASTER")} STATUS", "mysql")).Split('\t');
            var end = long.Parse(status[1], CultureInfo.InvariantCulture);
            await UntilAsync(() => _connector!.Status is { SnapshotTables: 0 } now
                && now.Position.Split(':') is [var file, var offset] && file == status[0]
                && long.Parse(offset, CultureInfo.InvariantCulture) >= end);
        }

        private async Task UntilAsync(Func<bool> condition)
        {
            await Poll.Until(() => _running.IsCompleted || condition(),
                () => $"{_connector?.Status}\n{string.Join('\n', _log)}");
            try
            {
                await (_running.IsCompleted ? _running : Task.CompletedTask);
            }
            catch (ConnectorException e)
            {
                Failure = e.Problem;
            }
        }
    }
}
