using System.Text.RegularExpressions;
using Millrace.Integration.Commands;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// Releases' encrypted stores: with a schema, a quota and a view, or with a pipeline and a source in SQL. Their servers
/// were killed and are lost.
/// </summary>
public sealed class RecordedBackupTests
{
    private const int PostgresPort = 11_407;
    private const string Shop = "shop";
    private const string TiersAllTopics = "log.remote.storage.enable=true";

    [Fact(Explicit = true)]
    public Task ItIsVerifiedAndRestoredAndItsViewContinues() => RestoreAsync(format: 3);

    [Fact]
    public Task ABackupOfFormat4IsVerifiedAndRestored() => RestoreAsync(format: 4);

    [Fact]
    public async Task APipelineAndAnImportedViewAreRestored()
    {
        using var recording = await Recording.OpenAsync(format: 4, "backup-pipeline", RecordPipelineAsync);
        using var bucket = BucketOf(recording, TiersAllTopics);
        await using var shops = new RelationalShops(new RecordedPostgres(PostgresPort));
        await shops.Source.StartFromAsync(recording);
        await shops.ChangeAsync(Shop, order: 3);

        // The unpacked store is a copy, although its release has not stored where it wrote.
        Assert.Contains("seems to be a copy", await bucket.VerifyAsync(0));
        await bucket.RunAsync(0, "--data", recording.PathOf("data"));

        await using var server = await recording.StartServerAsync(Bucket.Set(bucket.Settings));
        await UntilCurrentAsync(server, shops);
        await shops.ChangeAsync(Shop, order: 5);
        await UntilCurrentAsync(server, shops);

        // The source no longer has order 1, so its key can only come from the backup. The store compacts older events.
        await new ShopPipelines(server, shops).UntilPublishedAsync(Shop, "orders", id: 105);
        TopicEvents.AssertHaveSavedKeys(server, recording);
    }

    private static async Task RestoreAsync(int format)
    {
        using var recording = await Recording.OpenAsync(format, "backup", RecordAsync);
        using var bucket = BucketOf(recording);
        Assert.Matches("-changelog +1 +20", await bucket.VerifyAsync(0));
        await bucket.RestoreAsync("data");
        await using var server = await bucket.StartAsync("data");
        await SellAsync(server, price: 100, total: 103);
        Assert.Equal([Sale(1), Sale(2), Sale(100)], Librdkafka.Values(server.Bootstrap, "sales"));
        Assert.Contains("invoice", await InProcess.Run("", "schema", "get", "--id", "1", "--http", server.Http));
        Assert.Contains("1048576", await new CommandLine(server.Bootstrap).Run("quota list"));
    }

    private static async Task RecordAsync(Recording recording)
    {
        Directory.CreateDirectory(recording.PathOf("store"));
        using var bucket = BucketOf(recording);
        await using var server = await recording.StartServerAsync(Bucket.Set(bucket.Settings));
        var (cli, schema) = (new CommandLine(server.Bootstrap), bucket.PathOf("invoice.avsc"));
        File.WriteAllText(schema, """{"type":"record","name":"invoice","fields":[]}""");
        await InProcess.Run("", "schema", "register", "invoices-value", schema, "--http", server.Http);
        await cli.Run("quota set --client-id billing producer_byte_rate=1048576");
        await cli.Run($"topic create sales {Bucket.Tiered}");
        await SqlAsync(server, """
            CREATE STREAM sales (price int) WITH (topic = 'sales', format = 'json');
            CREATE MATERIALIZED VIEW total AS SELECT 'sum=' || sum(price) || ';' AS text FROM sales
            """);
        await SellAsync(server, price: 1, total: 1);
        await SellAsync(server, price: 2, total: 3);
        await bucket.BackedUpAsync(() => server.Errors);
        await server.Kill();
        Directory.Delete(server.Data, recursive: true);
    }

    private static async Task RecordPipelineAsync(Recording recording)
    {
        Directory.CreateDirectory(recording.PathOf("store"));
        using var bucket = BucketOf(recording, TiersAllTopics);
        await using var shops = new RelationalShops(new RecordedPostgres(PostgresPort));
        await shops.Source.StartEmptyAsync();
        await using var server = await recording.StartServerAsync(Bucket.Set(bucket.Settings));
        var pipelines = new ShopPipelines(server, shops);
        await pipelines.CreateAsync(Shop);
        await pipelines.UntilCopiedAsync(Shop);
        await shops.Target.Database(Shop).RunAsync(
            "CREATE VIEW total AS SELECT 'sum=' || sum(total) || ';' AS text FROM orders");
        await SqlAsync(server, $"""
            CREATE SOURCE live FROM '{shops.Source.UrlOf(Shop)}' FOR ALL TABLES;
            IMPORT VIEW total FROM SOURCE live
            """);
        await shops.ChangeAsync(Shop, order: 1);
        await UntilCurrentAsync(server, shops);
        await pipelines.UntilPublishedAsync(Shop, "orders", id: 101);
        TopicEvents.Save(server, recording, [shops.TopicOf(Shop, "orders"), "total"]);
        await InProcess.Run("", "backup", "now", "--http", server.Http);
        await server.Kill();
        Directory.Delete(server.Data, recursive: true);
        await shops.Source.SaveAsync(recording);
    }

    private static async Task UntilCurrentAsync(MillraceServer server, Shops shops)
    {
        await new ShopPipelines(server, shops).UntilCopiedAsync(Shop);
        var total = Assert.Single(await shops.Target.Database(Shop).LinesAsync("TABLE total"));
        await Poll.Until(async () => (await SqlAsync(server, "TABLE total")).Contains(total), () => server.Errors);
    }

    private static Bucket BucketOf(Recording recording, params string[] settings)
    {
        var bucket = new Bucket($"file://{recording.PathOf("store")}").Often();
        bucket.Settings.AddRange(["log.encryption.enable=true", "sql.listeners=127.0.0.1:0", .. settings]);
        bucket.Settings.Add($"encryption.master.key.file={bucket.PathOf("master.key")}");
        File.WriteAllText(bucket.PathOf("master.key"), $"{1:x64}");
        return bucket;
    }

    private static string Sale(int price) => $$"""{"price":{{price}}}""";

    private static async Task SellAsync(MillraceServer server, int price, int total)
    {
        await new CommandLine(server.Bootstrap).Feed($"{Sale(price)}\n", "produce sales");
        await Poll.Until(
            async () => (await SqlAsync(server, "SELECT * FROM total")).Contains($"sum={total};"), () => server.Errors);
    }

    private static async Task<string> SqlAsync(MillraceServer server, string statements)
    {
        var port = Match.Empty;
        await Poll.Until(
            () => (port = Regex.Match(server.Errors, @"SQL clients on (\S+)")).Success, () => server.Errors);
        return await InProcess.Run("", "sql", statements, "--sql", port.Groups[1].Value);
    }
}
