using Microsoft.Playwright;
using Millrace.Shared;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

/// <summary>In which order records are shown and written, where to, and how often.</summary>
public sealed class RecordPagesTests(Chromium chromium, SharedServer server)
    : IClassFixture<SharedServer>, IAsyncLifetime
{
    public async ValueTask InitializeAsync() => await RunAsync("topic create events -p 2 -c retention.ms=-1");

    public async ValueTask DisposeAsync() => await RunAsync("topic delete events");

    [Fact]
    public async Task AReplayKeepsPartitionAndOrder()
    {
        await ProduceAsync(0, [3, 1, 2]);
        await ProduceAsync(1, [4]);
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics/events");
        await Expect(Rows(page)).ToHaveCountAsync(4);
        await page.ButtonAsync("Replay these…");
        await ClickTwiceAsync(page, "Replay");

        Assert.Equal("312312", await RunAsync("consume events --exit -p 0 -f %s"));
        Assert.Equal("44", await RunAsync("consume events --exit -p 1 -f %s"));
    }

    [Fact]
    public async Task ADoubleClickSendsOneRecord()
    {
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics/events");
        await page.ButtonAsync("New record");
        await ClickTwiceAsync(page, "Send");

        Assert.Equal("0", await RunAsync("consume events --exit -f %o"));
        await Expect(page.GetByText("1 record", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(page.GetByText("1 offset", new() { Exact = true })).ToBeVisibleAsync();
    }

    [Fact]
    public async Task TheNewestComeFirstWhateverTheirPartition()
    {
        await ProduceAsync(0, Enumerable.Range(100, 100));
        await ProduceAsync(1, Enumerable.Range(200, 200));
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics/events?filter=99");

        await Expect(page.GetByText("3 records of 300")).ToBeVisibleAsync();
        await Expect(Rows(page).Locator("td:last-child")).ToHaveTextAsync(["399", "299", "199"]);
    }

    [Fact]
    public async Task TheDecoderIsNamedAndCanBeChosen()
    {
        await RunAsync("produce events -i json", """{"key":{"base64":"AAAAKg=="},"value":{"total":5}}""");
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics/events");
        await Expect(Rows(page).Locator("td.key")).ToHaveAccessibleNameAsync("int32 42");
        await Rows(page).ClickAsync();
        var labels = page.Locator(".detail .decoder");
        await Expect(labels).ToHaveTextAsync(["int32", "JSON"]);

        await page.GetByLabel("Key decoder").First.ClickAsync();
        await page.Locator(".mud-popover-open").GetByText("hex", new() { Exact = true }).ClickAsync();
        await Expect(labels).ToHaveTextAsync(["hex", "JSON"]);
        await Expect(Rows(page).Locator("td.key")).ToHaveAccessibleNameAsync("hex 0000002a");
        Assert.EndsWith("?key=hex", page.Url, StringComparison.Ordinal);

        await page.GotoAsync($"http://{server.Http}/ui/topics/events?key=int64&filter=value.totl == null");
        await Rows(page).ClickAsync();
        await Expect(page.GetByText("int64 takes 8 bytes; these are 4.")).ToBeVisibleAsync();
        await Expect(page.GetByText("No record has the field value.totl (1 read). value has: total."))
            .ToBeVisibleAsync();
    }

    private static ILocator Rows(IPage page) => page.Locator("table.records tbody tr[tabindex]");

    /// <summary>Both clicks are on their way before the server can disable the button.</summary>
    private static async Task ClickTwiceAsync(IPage page, string name)
    {
        var dialog = page.GetByRole(AriaRole.Dialog);
        await dialog.GetByRole(AriaRole.Button, new() { Name = name })
            .EvaluateAsync("button => { button.click(); button.click(); }");
        await Expect(dialog).ToBeHiddenAsync();
    }

    /// <summary>All have one key, and their time as their value.</summary>
    private Task<string> ProduceAsync(int partition, IEnumerable<int> times) =>
        RunAsync($"produce events -i json -p {partition}",
            string.Join('\n', times.Select(time => $$"""{"key":"k","value":{{time}},"timestamp":{{time}}}""")));

    private Task<string> RunAsync(string command, string input = "") =>
        ChildProcess.Run(input, MillraceServer.Program, [.. command.Split(' '), "--bootstrap", server.Bootstrap]);
}
