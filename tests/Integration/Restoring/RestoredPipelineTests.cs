using System.Text.RegularExpressions;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Restoring;

/// <summary>A source, a sink and a view after a restore that has lost changes. PostgreSQL says what is right.</summary>
public sealed class RestoredPipelineTests
{
    private const string Rows = "SELECT coalesce(string_agg(id || '=' || price, ',' ORDER BY id), '') FROM orders";

    [Fact(Explicit = true)]
    public async Task TheSourceReportsTheGapAndAResyncRepairsTheSinkAndTheView()
    {
        await using var postgres = await PrivatePostgres.StartAsync();
        foreach (var database in new[] { "shop", "copy" })
        {
            await postgres.CreateDatabaseAsync(database);
            await postgres.SqlAsync(database, "CREATE TABLE orders (id int PRIMARY KEY, price int)");
        }

        await postgres.SqlAsync("shop", "INSERT INTO orders SELECT n, n FROM generate_series(1, 20) n");
        using var bucket = new Bucket();
        bucket.Settings.Add("sql.listeners=127.0.0.1:0");
        await bucket.AddMasterKeyAsync();
        var (source, sink) = WriteConnectors(bucket, postgres.Port);
        await using var old = await bucket.StartAsync("old");
        await RunAsync(old, "connector", "create", source);
        await RunAsync(old, "connector", "create", sink);
        await RunAsync(old, "connector", "create", source, "-c", "name=local", "-c", "topic.prefix=local",
            "-c", "slot.name=local", "-c", "topic.creation.default.remote.storage.enable=false");
        await postgres.ConfirmedAsync("local", () => old.Errors);
        await CopiedAsync(old);
        await SqlAsync(old, """
            CREATE TABLE orders WITH (topic = 'shop.public.orders', format = 'debezium-json');
            CREATE MATERIALIZED VIEW total AS SELECT 'sum=' || sum(price) || ';' AS text FROM orders
            """);
        await SummedAsync(old);

        // The next start takes the last restore point.
        Assert.Equal(0, await old.Terminate());
        var stopped = DateTimeOffset.UtcNow;
        await old.StartAgain();
        await bucket.BackedUpAsync(() => old.Errors, stopped);
        await postgres.SqlAsync("shop", "UPDATE orders SET price = price * 2; DELETE FROM orders WHERE id = 1");
        await CopiedAsync(old);
        await postgres.ConfirmedAsync("shop", () => old.Errors);
        await old.Kill();
        await postgres.SqlAsync("shop", "UPDATE orders SET price = price + 100; DELETE FROM orders WHERE id = 2");

        Assert.Matches(@"-changelog +1 +20(.|\n)*Source shop continues", await bucket.RestoreAsync("new"));
        await using var restored = await bucket.StartAsync("new");
        await Poll.Until(() => restored.Errors.Contains("can no longer be read"), () => restored.Errors);
        Assert.Matches("(?i)local .*stopped", await RunAsync(restored, "connector", "list"));
        Assert.Contains("sum=210;", await SqlAsync(restored, "SELECT * FROM total"));
        await RunAsync(restored, "connector", "create", source, "--replace", "-c", "gap.policy=resync");
        await CopiedAsync(restored);
        await SummedAsync(restored);
        Assert.Contains("is moved back", restored.Errors);
        TestContext.Current.TestOutputHelper!.WriteLine(restored.Errors);

        async Task CopiedAsync(MillraceServer server)
        {
            var rows = await postgres.ScalarAsync<string>("shop", Rows);
            await Poll.Until(async () => await postgres.ScalarAsync<string>("copy", Rows) == rows, () => server.Errors);
        }

        async Task SummedAsync(MillraceServer server)
        {
            var sum = await postgres.ScalarAsync<string>("shop", "SELECT 'sum=' || sum(price) || ';' FROM orders");
            await Poll.Until(
                async () => (await SqlAsync(server, "SELECT * FROM total")).Contains(sum), () => server.Errors);
        }
    }

    private static (string Source, string Sink) WriteConnectors(Bucket bucket, int port)
    {
        var (source, sink) = (bucket.PathOf("shop.properties"), bucket.PathOf("copy.properties"));
        File.WriteAllText(source, $"""
            name=shop
            connector.class=io.debezium.connector.postgresql.PostgresConnector
            topic.prefix=shop
            database.hostname=127.0.0.1
            database.port={port}
            database.user=postgres
            database.password=hunter2
            database.dbname=shop
            slot.name=shop
            topic.creation.default.partitions=2
            topic.creation.default.replication.factor=1
            topic.creation.default.remote.storage.enable=true
            """);
        File.WriteAllText(sink, $"""
            name=copy
            connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
            topics=shop.public.orders
            tasks.max=2
            connection.url=jdbc:postgresql://127.0.0.1:{port}/copy
            connection.username=postgres
            connection.password=hunter2
            collection.name.format=orders
            insert.mode=upsert
            primary.key.mode=record_key
            delete.enabled=true
            """);
        return (source, sink);
    }

    private static Task<string> SqlAsync(MillraceServer server, string statements) => InProcess.Run(
        "", "sql", statements, "--sql", Regex.Matches(server.Errors, @"SQL clients on (\S+)")[^1].Groups[1].Value);

    private static Task<string> RunAsync(MillraceServer server, params string[] arguments) =>
        InProcess.Run("", [.. arguments, "--http", server.Http]);
}
