using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A release's pipelines continue from every state. Each pipeline is named after its recorded state.</summary>
public sealed class RecordedPipelineTests
{
    private const string Following = "following";

    /// <summary>Its topics have unread rows and migrations.</summary>
    private const string Paused = "paused";

    /// <summary>Its target has refused a row.</summary>
    private const string Failed = "failed";

    /// <summary>Its sink is within the initial copy.</summary>
    private const string Writing = "writing";

    /// <summary>Its source is within the initial snapshot.</summary>
    private const string Reading = "reading";

    private static readonly string[] All = [Following, Paused, Failed, Writing, Reading];

    [Fact]
    public Task PipelinesFromPostgresContinue() => ContinueAsync("postgresql");

    [Fact]
    public Task PipelinesFromMySqlContinue() => ContinueAsync("mysql");

    [Fact]
    public Task PipelinesFromMariaDbContinue() => ContinueAsync("mariadb");

    [Fact]
    public Task PipelinesFromMongoDbContinue() => ContinueAsync("mongodb");

    private static async Task ContinueAsync(string product)
    {
        using var recording = await Recording.OpenAsync(product, empty => RecordAsync(empty, product));
        await using var shops = Shops.Of(product);
        foreach (var database in shops.Servers)
            await database.StartFromAsync(recording);
        foreach (var shop in All)
            await shops.ChangeAsync(shop, order: 5);
        var whenPaused = await shops.CopiedAsync(Paused);

        // A pipeline that lost its position would copy this row again.
        await shops.CopyOf(Following).RunAsync($"UPDATE customers SET name = 'kept' WHERE name = '{Shops.Unchanged}'");

        await using var server = await recording.StartServerAsync();
        var pipelines = new ShopPipelines(server, shops);
        await pipelines.UntilCopiedAsync(Writing);
        await pipelines.UntilCopiedAsync(Reading);
        Assert.Contains("small_total", await pipelines.UntilStateAsync(Failed, "failed"));
        await pipelines.UntilStateAsync(Paused, "paused");
        Assert.Equal(whenPaused, await shops.CopiedAsync(Paused));

        await shops.CopyOf(Failed).RunAsync("ALTER TABLE orders DROP CONSTRAINT small_total");
        await pipelines.SendAsync($"PUT /pipelines/{Failed}/resume");
        await pipelines.SendAsync($"PUT /pipelines/{Paused}/resume");
        await shops.MigrateAsync(Following);
        foreach (var shop in All)
            await shops.ChangeAsync(shop, order: 7);
        foreach (var shop in All.Except([Following]))
            await pipelines.UntilCopiedAsync(shop);
        var followed = await shops.ExpectedAsync(Following);
        await pipelines.UntilCopiedAsync(Following, followed.Replace(Shops.Unchanged, "kept"));
        Assert.Contains("\"is_equal\":true", await pipelines.SendAsync($"POST /pipelines/{Paused}/verify"));
    }

    private static async Task RecordAsync(Recording recording, string product)
    {
        await using var shops = Shops.Of(product);
        foreach (var database in shops.Servers)
            await database.StartEmptyAsync();
        await using var server = await recording.StartServerAsync();
        var pipelines = new ShopPipelines(server, shops);
        foreach (var shop in new[] { Following, Paused, Failed })
        {
            await pipelines.CreateAsync(shop);
            await pipelines.UntilCopiedAsync(shop);
        }
        await shops.ChangeAsync(Following, order: 1);
        await pipelines.UntilCopiedAsync(Following);

        await pipelines.SendAsync($"PUT /pipelines/{Paused}/pause");
        await pipelines.UntilStateAsync(Paused, "paused");
        var whenPaused = await shops.CopiedAsync(Paused);
        await shops.ChangeAsync(Paused, order: 1);
        await shops.MigrateAsync(Paused);
        await shops.ChangeAsync(Paused, order: 3);
        var orders = $"{Paused}.{(product == "postgresql" ? "public" : Paused)}.orders";
        await Poll.Until(() => Librdkafka.Read(server.Bootstrap, orders).Any(it => $"{it.Message.Key}".Contains("103")),
            () => $"the last order is not captured\n{server.Errors}");

        await shops.CopyOf(Failed).RunAsync("ALTER TABLE orders ADD CONSTRAINT small_total CHECK (total < 1000)");
        await shops.ChangeAsync(Failed, order: 1);
        await pipelines.UntilStateAsync(Failed, "failed");

        // The sink comes last, because its open transaction keeps PostgreSQL from creating a slot.
        await StallCopyAsync(Reading, shops.Source.Port, towardsServer: false);
        await StallCopyAsync(Writing, shops.Target.Port, towardsServer: true);
        Assert.Equal(0, await server.Terminate());
        Assert.Equal(whenPaused, await shops.CopiedAsync(Paused));
        Assert.DoesNotContain("stalls", await shops.CopiedAsync(Writing) + await shops.CopiedAsync(Reading));
        foreach (var database in shops.Servers)
            await database.SaveAsync(recording);

        async Task StallCopyAsync(string shop, RecordedPort port, bool towardsServer)
        {
            var note = $"stalls {shop}";
            var stalled = port.StallAsync(note, towardsServer);
            await pipelines.CreateAsync(shop, note);
            await stalled.WaitAsync(Patience.Limit);
            await pipelines.UntilStateAsync(shop, "copying");
        }
    }
}
