using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Millrace.Shared;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

public sealed partial class TopicPagesTests(Chromium chromium)
{
    [Fact]
    public async Task ATopicIsMadeAndItsRecordsAreFollowedAndFiltered()
    {
        await using var server = await MillraceServer.Start();
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics");
        await page.CreateTopicAsync("orders");

        // A second window follows what the first one writes.
        var follower = await page.Context.NewPageAsync();
        await follower.GotoAsync($"http://{server.Http}/ui/topics/orders");
        await follower.ButtonAsync("Live");
        await Expect(follower.GetByText("Waiting for records")).ToBeVisibleAsync();
        await page.ProduceAsync("a", """{"status":"new","amount":12345678901234567890}""");
        await page.ProduceAsync("b", """{"status":"paid"}""");
        await Expect(follower.Locator("table.records tbody tr[tabindex]")).ToHaveCountAsync(2);

        // The digits of a number stay what they are.
        await follower.GetByRole(AriaRole.Cell, new() { Name = "12345678901234567890" }).ClickAsync();
        await Expect(follower.Locator(".detail .json .value")).ToHaveTextAsync("12345678901234567890");

        await page.GetByLabel("Filter").FillAsync("value.status == 'paid'");
        await page.GetByLabel("Filter").PressAsync("Enter");
        await Expect(page.GetByText("1 record of 2")).ToBeVisibleAsync();
        await Expect(page.Locator("table.records tbody tr[tabindex]")).ToHaveCountAsync(1);

        await page.ButtonAsync("Replay these…");
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Replay" }).ClickAsync();
        await Expect(follower.Locator("table.records tbody tr[tabindex]")).ToHaveCountAsync(3);
    }

    [Fact]
    public async Task ASettingIsChangedAndATopicDeleted()
    {
        await using var server = await MillraceServer.Start();
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics");
        await page.CreateTopicAsync("events");
        await page.ButtonAsync("More");
        await page.GetByText("Add partitions…").ClickAsync();
        await page.GetByRole(AriaRole.Dialog).GetByRole(AriaRole.Button, new() { Name = "Add" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Dialog)).ToBeHiddenAsync(); // its labels have the same word
        await page.GetByLabel("Partition").First.ClickAsync();
        await page.GetByText("Partition 1", new() { Exact = true }).ClickAsync();
        await Expect(page).ToHaveURLAsync(new Regex("partition=1$"));
        await page.GetByRole(AriaRole.Tab, new() { Name = "Settings" }).ClickAsync();
        await page.GetByRole(AriaRole.Cell, new() { Name = "retention.ms", Exact = true }).ClickAsync();
        var dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByLabel("retention.ms").FillAsync("7200000");
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Expect(page.GetByText("= 2 h")).ToBeVisibleAsync();

        await page.ButtonAsync("More");
        await page.GetByText("Delete topic…").ClickAsync();
        await dialog.GetByRole(AriaRole.Button, new() { Name = "Delete topic" }).ClickAsync();
        await Expect(page).ToHaveURLAsync(TopicList());
        await Expect(page.GetByText("No topics yet")).ToBeVisibleAsync();
    }

    [GeneratedRegex("/ui/topics$")]
    private static partial Regex TopicList();
}
