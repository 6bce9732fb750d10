using Millrace.Integration.Restoring;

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

    private const string Kept = "kept";
    private static readonly string[] Copied = [Following, Paused, Failed];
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
        using var recording = await Recording.OpenAsync(format: 3, product, empty => RecordAsync(empty, product));
        await using var shops = Shops.Of(product, format: 3);
        foreach (var database in shops.Servers)
            await database.StartFromAsync(recording);
        foreach (var shop in All)
            await shops.ChangeAsync(shop, order: 5);

        // A pipeline that lost its position would copy this row again.
        foreach (var shop in Copied)
            await RenameAsync(shop, Shops.Unchanged, Kept);
        var whenPaused = await shops.CopiedAsync(Paused);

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
        foreach (var shop in All.Except(Copied))
            await pipelines.UntilCopiedAsync(shop);
        foreach (var shop in Copied)
            await pipelines.UntilCopiedAsync(shop, (await shops.ExpectedAsync(shop)).Replace(Shops.Unchanged, Kept));
        await RenameAsync(Paused, Kept, Shops.Unchanged);
        Assert.Contains("\"is_equal\":true", await pipelines.SendAsync($"POST /pipelines/{Paused}/verify"));

        // The topics continue too: the recorded changes and the later ones are there once, and no row is read again.
        var customers = Librdkafka.Read(server.Bootstrap, shops.TopicOf(Paused, "customers"));
        Assert.Distinct(customers.Select(record => record.Message.Key));
        Assert.Equal(product == "mongodb" ? 2 : 6, customers.Count);

        Task RenameAsync(string shop, string from, string to) =>
            shops.CopyOf(shop).RunAsync($"UPDATE customers SET name = '{to}' WHERE name = '{from}'");
    }

    private static async Task RecordAsync(Recording recording, string product)
    {
        await using var shops = Shops.Of(product, format: 3);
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

        await pipelines.PauseAsync(Paused);
        var whenPaused = await shops.CopiedAsync(Paused);
        await shops.ChangeAsync(Paused, order: 1);
        await shops.MigrateAsync(Paused);
        await shops.ChangeAsync(Paused, order: 3);
        await pipelines.UntilPublishedAsync(Paused, "orders", id: 103);

        await shops.CopyOf(Failed).RunAsync("ALTER TABLE orders ADD CONSTRAINT small_total CHECK (total < 1000)");
        await shops.ChangeAsync(Failed, order: 1);
        await pipelines.UntilStateAsync(Failed, "failed");

        // The sink comes last, because its open transaction keeps PostgreSQL from creating a slot.
        await pipelines.StallCopyAsync(Reading, shops.Source.Port, towardsServer: false);
        await pipelines.StallCopyAsync(Writing, shops.Target.Port, towardsServer: true);
        Assert.Equal(0, await server.Terminate());
        Assert.Equal(whenPaused, await shops.CopiedAsync(Paused));
        Assert.DoesNotContain("stalls", await shops.CopiedAsync(Writing) + await shops.CopiedAsync(Reading));
        foreach (var database in shops.Servers)
            await database.SaveAsync(recording);
    }
}
