using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>For each state of a pipeline with a journal: how a release gets there, and how this build must continue.
/// </summary>
internal sealed class ShopStates(MillraceServer server, Shops shops)
{
    private const string Paused = "paused";
    private const string Failed = "failed";
    private const string Repairing = "repairing";
    private const string Copying = "copying";
    private const string Filtered = "filtered";
    private const string CutOver = "cutover";
    private const string Reversed = "cutover_reversed";

    private const string SourceTotal = "8.25";
    private const string MarkedTotal = "8.75";

    private readonly ShopPipelines _pipelines = new(server, shops);

    /// <summary>From MongoDB to PostgreSQL there are no row filters, no triggers and no reverse pipeline.</summary>
    private bool IsRelational => shops is RelationalShops;

    /// <summary>Ends with the server's clean shutdown.</summary>
    public async Task RecordAsync(int format)
    {
        await Task.WhenAll(RecordPausedAsync(), RecordFailedAsync(), RecordRepairingAsync(format));
        await RecordCutOverAsync();
        if (IsRelational)
        {
            await RecordReversedAsync();
            await RecordFilteredAsync();
        }

        // The copy comes last, because its open transaction keeps PostgreSQL from creating a slot.
        await _pipelines.StallCopyAsync(Copying, shops.Target.Port, towardsServer: true);
        Assert.Equal(0, await server.Terminate());
        Assert.DoesNotContain("stalls", await shops.CopiedAsync(Copying));
    }

    public Task ContinueAsync() => Task.WhenAll(
    [
        ContinuePausedAsync(), ContinueFailedAsync(), ContinueRepairingAsync(), ContinueCopyingAsync(),
        ContinueCutOverAsync(), .. IsRelational ? new[] { ContinueReversedAsync(), ContinueFilteredAsync() } : [],
    ]);

    /// <summary>The journal has unread rows before and after unread migrations.</summary>
    private async Task RecordPausedAsync()
    {
        await CopyAndMarkAsync(Paused);
        await _pipelines.PauseAsync(Paused);
        await shops.ChangeAsync(Paused, order: 1);
        await shops.MigrateAsync(Paused);
        await _pipelines.UntilPublishedAsync(Paused, "gifts", id: 1);
        await shops.ChangeAsync(Paused, order: 3);
        await _pipelines.UntilPublishedAsync(Paused, "orders", id: 103);
    }

    private async Task ContinuePausedAsync()
    {
        await shops.ChangeAsync(Paused, order: 5);
        await _pipelines.UntilPublishedAsync(Paused, "orders", id: 105);
        await _pipelines.UntilStateAsync(Paused, "paused");
        Assert.DoesNotMatch(@"1000\.5|pieces|gifts", await shops.CopiedAsync(Paused));

        // Migrations in quick succession can order a copy of their table, so the mark moves to the customers.
        await shops.CopyOf(Paused).RunAsync(
            $"UPDATE orders SET total = {SourceTotal} WHERE total = {MarkedTotal}",
            $"UPDATE customers SET name = 'kept' WHERE name = '{Shops.Unchanged}'");
        await _pipelines.SendAsync($"PUT /pipelines/{Paused}/resume");
        await _pipelines.UntilCopiedAsync(Paused, (await shops.ExpectedAsync(Paused)).Replace(Shops.Unchanged, "kept"));

        // The topic has the three inserts and deletes once, whichever program has written them.
        var events = Librdkafka.Values(server.Bootstrap, shops.TopicOf(Paused, "orders")).OfType<string>().ToList();
        Assert.Equal(3, events.Count(it => it.Contains("\"op\":\"c\"")));
        Assert.Equal(3, events.Count(it => it.Contains("\"op\":\"d\"")));
    }

    /// <summary>The target has refused a row.</summary>
    private async Task RecordFailedAsync()
    {
        await CopyAndMarkAsync(Failed);
        await shops.CopyOf(Failed).RunAsync("ALTER TABLE orders ADD CONSTRAINT small_total CHECK (total < 1000)");
        await shops.ChangeAsync(Failed, order: 1);
        Assert.Contains("small_total", await _pipelines.UntilStateAsync(Failed, "failed"));
    }

    private async Task ContinueFailedAsync()
    {
        await shops.ChangeAsync(Failed, order: 3);
        Assert.Contains("small_total", await _pipelines.UntilStateAsync(Failed, "failed"));
        await shops.CopyOf(Failed).RunAsync("ALTER TABLE orders DROP CONSTRAINT small_total");
        await _pipelines.SendAsync($"PUT /pipelines/{Failed}/resume");
        await UntilFollowedAsync(Failed);
    }

    /// <summary>Two copies are pending: of an added table, and for a resync of the table orders.</summary>
    private async Task RecordRepairingAsync(int format)
    {
        await _pipelines.CreateAsync(Repairing, options: """{"exclude": ["customers"]}""");
        await _pipelines.UntilStateAsync(Repairing, "following");
        await _pipelines.PauseAsync(Repairing);
        await MarkAsync(shops.CopyOf(Repairing));
        await _pipelines.SendAsync($"PATCH /pipelines/{Repairing}", new { include = (string[])["customers"] });

        // From format 5 on, a pause also stops the copies to the topics.
        if (format < 5)
            await _pipelines.UntilPublishedAsync(Repairing, "customers", id: 1);
        await _pipelines.SendAsync($"POST /pipelines/{Repairing}/resync?table=orders");
    }

    private async Task ContinueRepairingAsync()
    {
        await _pipelines.UntilStateAsync(Repairing, "paused");
        var unrepaired = await shops.CopiedAsync(Repairing);
        Assert.Contains(MarkedTotal, unrepaired);
        Assert.DoesNotContain(Shops.Unchanged, unrepaired);
        await _pipelines.SendAsync($"PUT /pipelines/{Repairing}/resume");
        await _pipelines.UntilCopiedAsync(Repairing);
    }

    private async Task ContinueCopyingAsync()
    {
        await shops.ChangeAsync(Copying, order: 1);
        await _pipelines.UntilCopiedAsync(Copying);
    }

    /// <summary>The cutover has turned on a trigger in a relational source's target.</summary>
    private async Task RecordCutOverAsync()
    {
        await shops.CreateAsync(CutOver, note: "none");
        if (shops is RelationalShops relational)
            await relational.AddTriggerAsync(CutOver);
        await _pipelines.ReplicateAsync(CutOver, shops.Source.UrlOf(CutOver));
        await CutOverAsync(CutOver, reverse: false);
        await MarkAsync(shops.CopyOf(CutOver));
    }

    private async Task ContinueCutOverAsync()
    {
        var whenCutOver = await shops.CopiedAsync(CutOver);
        await shops.ChangeAsync(CutOver, order: 1);
        if (IsRelational)
        {
            Assert.Contains("--undo", await _pipelines.UntilStateAsync(CutOver, "failed"));
            Assert.Equal(whenCutOver, await shops.CopiedAsync(CutOver));
            await _pipelines.SendAsync($"DELETE /pipelines/{CutOver}/cutover");
        }
        await UntilFollowedAsync(CutOver);
    }

    /// <summary>The old database follows the new one.</summary>
    private async Task RecordReversedAsync()
    {
        // The release's check of existing tables overlooks a database's grants if the user has a global SELECT.
        if (shops.Source is RecordedMySql mysql)
            await mysql.Database("").RunAsync("SET sql_log_bin = 0; GRANT INSERT, UPDATE ON *.* TO app");
        await _pipelines.CreateAsync(Reversed);
        await CutOverAsync(Reversed, reverse: true);
        await _pipelines.UntilStateAsync($"{Reversed}-back", "following");
        await MarkAsync(shops.Target.Database(Reversed));
    }

    private async Task ContinueReversedAsync()
    {
        await shops.ChangeAsync(Shops.CopyName(Reversed), order: 1);
        var expected = Marked(await shops.CopiedAsync(Reversed));
        await Poll.Until(async () => await shops.ExpectedAsync(Reversed) == expected, () => server.Errors);
        await _pipelines.UntilStateAsync($"{Reversed}-back", "following");
        await _pipelines.UntilStateAsync(Reversed, "paused");
    }

    /// <summary>A following pipeline whose filters and masks must survive the upgrade.</summary>
    private async Task RecordFilteredAsync()
    {
        await _pipelines.CreateAsync(Filtered, options: """
            {"mask": ["customers.name"], "exclude_columns": ["orders.note"], "where": ["orders:total < 1000"],
             "rename": ["customers=buyers"], "no_topics": true}
            """);
        await _pipelines.UntilStateAsync(Filtered, "following");
        await MarkAsync(shops.CopyOf(Filtered));
    }

    private async Task ContinueFilteredAsync()
    {
        await shops.ChangeAsync(Filtered, order: 1);
        var selected = await shops.Target.Database(Filtered).LinesAsync(
            "SELECT id, '***' FROM customers; SELECT id, customer, total, day FROM orders WHERE total < 1000");
        var copy = shops.CopyOf(Filtered);
        await Poll.Until(
            async () => await copy.LinesAsync("SELECT id FROM buyers WHERE id = 101") is [_], () => server.Errors);
        Assert.Equal(selected.Select(Marked), await copy.LinesAsync("SELECT * FROM buyers; SELECT * FROM orders"));
        await _pipelines.UntilStateAsync(Filtered, "following");
        Assert.Empty(TopicEvents.TopicsOf(server, Filtered));
    }

    private async Task CutOverAsync(string shop, bool reverse)
    {
        await _pipelines.UntilCopiedAsync(shop);
        var verdict = await _pipelines.SendAsync($"POST /pipelines/{shop}/cutover", new { reverse });
        Assert.True(verdict.Contains("\"is_equal\":true"), verdict);
    }

    private async Task CopyAndMarkAsync(string shop)
    {
        await _pipelines.CreateAsync(shop);
        await _pipelines.UntilCopiedAsync(shop);
        await MarkAsync(shops.CopyOf(shop));
    }

    /// <summary>Waits until a target has all changes, and still has its mark.</summary>
    private async Task UntilFollowedAsync(string shop) =>
        await _pipelines.UntilCopiedAsync(shop, Marked(await shops.ExpectedAsync(shop)));

    /// <summary>Changes an order in a target that never changes in its source, so only a copy undoes it.</summary>
    private static Task MarkAsync(TestDatabase target) =>
        target.RunAsync($"UPDATE orders SET total = {MarkedTotal} WHERE total = {SourceTotal}");

    private static string Marked(string rows) => rows.Replace(SourceTotal, MarkedTotal);
}
