using System.Text.RegularExpressions;
using Millrace.Integration.Commands;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A release's encrypted store with a schema, a quota and a view. Its server was killed and is lost.</summary>
public sealed class RecordedBackupTests
{
    [Fact(Explicit = true)]
    public async Task ItIsVerifiedAndRestoredAndItsViewContinues()
    {
        using var recording = await Recording.OpenAsync(format: 3, "backup", RecordAsync);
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

    private static Bucket BucketOf(Recording recording)
    {
        var bucket = new Bucket($"file://{recording.PathOf("store")}").Often();
        bucket.Settings.AddRange(["log.encryption.enable=true", "sql.listeners=127.0.0.1:0"]);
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
