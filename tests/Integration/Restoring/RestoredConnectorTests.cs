using System.Text;
using System.Text.RegularExpressions;
using Millrace.Backups.Stored;
using Millrace.Core.Tiering;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Shared;
using Millrace.Tiering;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Restoring;

/// <summary>Plain sources after a restore, with their offsets in the shared topic or in their own.</summary>
public sealed class RestoredConnectorTests
{
    private const string Tiered = "topic.creation.default.remote.storage.enable=true";

    [Fact]
    public async Task ASourceContinuesOrIsStoppedWithItsRemedy()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await postgres.SqlAsync("postgres", """
            CREATE TABLE orders (id int PRIMARY KEY, item text); INSERT INTO orders VALUES (1, 'tea')
            """);
        using var bucket = new Bucket();
        await using var server = await bucket.StartAsync("data");
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run($"topic create team {Bucket.Tiered} -c cleanup.policy=compact");
        await cli.Run($"topic create notes {Bucket.Tiered} -c retention.ms=-1");
        await cli.Feed("a:first\na:second\n", "produce notes --key-separator :");
        var (polling, cdc) = (PollingOf(postgres.Port), CdcOf(postgres.Port));
        await CreateAsync("table", "orders", [.. polling, "table.whitelist=orders"]);
        await CreateAsync("query", "items", [.. polling, "query=SELECT * FROM orders", "topic.prefix=items"]);
        await CreateAsync("kept", "kept-orders", [.. polling, "table.whitelist=orders", "topic.prefix=kept-", Tiered]);
        await CreateAsync("shop", "shop.public.orders",
            [.. cdc, "topic.prefix=shop", "slot.name=shop", "offset.storage.topic=team", Tiered]);
        await CreateAsync("local", "local.public.orders",
            [.. cdc, "topic.prefix=local", "slot.name=local", "offsets.storage.topic=local-offsets"]);
        await CreateAsync("odd", "odd", [.. polling, "query=SELECT * FROM orders", "topic.prefix=odd",
            "offset.storage.topic=notes"]);
        await postgres.ConfirmedAsync("shop", () => server.Errors);
        await RunAsync("backup now");
        await server.Kill();

        // The slot moves past the restore point.
        using var early = await DataBackup.Of(bucket.PathOf("store"));
        await server.StartAgain();
        await postgres.SqlAsync("postgres", "INSERT INTO orders VALUES (2, 'milk')");
        await UntilAsync("shop.public.orders", "milk");
        await postgres.ConfirmedAsync("shop", () => server.Errors);
        await server.Kill();
        await early.RestoreTo(bucket.PathOf("store"));
        Directory.Delete(bucket.PathOf("data"), recursive: true);

        var report = await bucket.RestoreAsync("data");
        await server.StartAgain();

        var stopped = Regex.Matches(report, @"Source (\w+) is stopped").Select(it => it.Groups[1].Value);
        Assert.Equal(["local", "odd", "query", "table"], stopped.Order());
        Assert.Matches("(?i)table .*stopped", await RunAsync("connector list"));
        Assert.Equal(["first", "second"], Values(server.Bootstrap, "notes").Take(2));
        await UntilAsync("shop.public.orders", "milk");
        await UntilAsync("kept-orders", "milk");
        foreach (var command in Regex.Matches(report, @"'millrace (connector \w+ table.*?)'").ToList())
            await RunAsync(command.Groups[1].Value);
        await UntilAsync("orders", "tea");

        async Task CreateAsync(string name, string topic, string[] properties)
        {
            await File.WriteAllLinesAsync(bucket.PathOf("source.properties"), [$"name={name}", .. properties]);
            await RunAsync($"connector create {bucket.PathOf("source.properties")}");
            await Poll.Until(async () => (await cli.Run("topic list -o name")).Split('\n').Contains(topic),
                () => server.Errors);
            await UntilAsync(topic, "tea");
        }

        Task UntilAsync(string topic, string item) => Poll.Until(
            () => Values(server.Bootstrap, topic).Any(value => value.Contains(item)), () => server.Errors);

        Task<string> RunAsync(string command) => InProcess.Run("", [.. command.Split(' '), "--http", server.Http]);
    }

    [Fact]
    public async Task ATableThatASignalHasAddedIsFollowedByAPoint()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1); "
            + "CREATE TABLE b (id int PRIMARY KEY)");
        using var bucket = new Bucket();
        await using var server = await bucket.StartAsync("data", "log.remote.storage.enable=true");
        await File.WriteAllLinesAsync(bucket.PathOf("source.properties"),
        [
            "name=shop", .. CdcOf(postgres.Port), "topic.prefix=shop", "slot.name=shop", "table.include.list=public.a",
        ], TestContext.Current.CancellationToken);
        await RunAsync("connector", "create", bucket.PathOf("source.properties"));
        await Poll.Until(
            () => TopicReader.Topics(server.Bootstrap, it => it == "shop.public.a").Count > 0, () => server.Errors);
        await RunAsync("backup", "now");

        await RunAsync("cdc", "add", "shop", "public.b");

        // The upload interval is longer than the test waits.
        using var remote = RemoteLocation.Parse(bucket.Url).Open();
        var store = new BackupStore(new RemoteObjects(remote), keys: null);
        await Poll.Until(async () => (await Backup.ReadAsync(store)).RowsOf("connect-offsets")
            .Exists(row => Regex.IsMatch(Encoding.UTF8.GetString(row.Value), @"added[^\]]*public\.b")),
            () => server.Errors);
        await server.Kill();
        Directory.Delete(bucket.PathOf("data"), recursive: true);
        await bucket.RestoreAsync("data");
        await server.StartAgain();
        await postgres.SqlAsync("postgres", "INSERT INTO b VALUES (7)");
        await Poll.Until(
            () => TopicReader.Read(server.Bootstrap, TopicReader.Topics(server.Bootstrap, it => it == "shop.public.b"))
                .Count > 0,
            () => server.Errors);

        Task<string> RunAsync(params string[] command) => InProcess.Run("", [.. command, "--http", server.Http]);
    }

    [Fact]
    public async Task TheSlotKeepsWhatTheLastPointLacksSoThatEachEventArrivesOnce()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await postgres.SqlAsync("postgres", "CREATE TABLE outbox (id int PRIMARY KEY, message text); "
            + "INSERT INTO outbox VALUES (0, 'first')");
        using var bucket = new Bucket();
        var sql = $"127.0.0.1:{FreePort.Next()}";
        await using var server =
            await bucket.StartAsync("data", "log.remote.storage.enable=true", $"sql.listeners={sql}");
        await File.WriteAllLinesAsync(bucket.PathOf("source.properties"),
        [
            "name=shop", .. CdcOf(postgres.Port), "topic.prefix=shop", "slot.name=shop",
            "status.update.interval.ms=100",
        ], TestContext.Current.CancellationToken);
        await RunAsync("connector", "create", bucket.PathOf("source.properties"));
        await ArrivedAsync("first");
        await InProcess.Run("", "sql", "--sql", sql,
            "CREATE STREAM messages (message text) WITH (topic = 'shop.public.outbox', format = 'debezium-json')");
        await SendAsync("early");
        var early = await postgres.EndAsync();
        await Poll.Until(async () =>
        {
            await RunAsync("backup", "now");
            return await HoldsAsync($"confirmed_flush_lsn >= '{early}' FROM pg_replication_slots");
        }, () => server.Errors);

        await SendAsync("late");
        await ArrivedAsync("first", "early", "late");
        var arrivedAt = await postgres.ScalarAsync<string>("postgres", "SELECT now()::text");
        await Poll.Until(
            () => HoldsAsync($"reply_time > '{arrivedAt}'::timestamptz + '1 s' FROM pg_stat_replication"),
            () => "the source sends no status");
        await server.Kill();
        await SendAsync("outage");
        Directory.Delete(bucket.PathOf("data"), recursive: true);
        Assert.Contains("These streams read change events: messages.", await bucket.RestoreAsync("data"));
        await server.StartAgain();

        await ArrivedAsync("first", "early", "late", "outage");

        Task SendAsync(string message) => postgres.SqlAsync(
            "postgres", $"INSERT INTO outbox VALUES (1, '{message}'); DELETE FROM outbox WHERE id = 1");

        Task<bool> HoldsAsync(string condition) =>
            postgres.ScalarAsync<bool>("postgres", $"SELECT coalesce((SELECT {condition}), false)");

        Task ArrivedAsync(params string[] messages) => Poll.Until(
            () => TopicReader.Read(server.Bootstrap, TopicReader.Topics(server.Bootstrap, it => it.EndsWith(".outbox")))
                .SelectMany(record => Regex.Matches(record.Value ?? "", "\"(first|early|late|outage)\""))
                .Select(match => match.Groups[1].Value).SequenceEqual(messages),
            () => server.Errors);

        Task<string> RunAsync(params string[] command) => InProcess.Run("", [.. command, "--http", server.Http]);
    }

    private static string[] PollingOf(int port) =>
    [
        "connector.class=io.confluent.connect.jdbc.JdbcSourceConnector", "mode=incrementing",
        $"connection.url=jdbc:postgresql://127.0.0.1:{port}/postgres", "connection.user=postgres",
        "incrementing.column.name=id",
    ];

    private static string[] CdcOf(int port) =>
    [
        "connector.class=io.debezium.connector.postgresql.PostgresConnector", "database.hostname=127.0.0.1",
        $"database.port={port}", "database.user=postgres", "database.dbname=postgres",
    ];
}
