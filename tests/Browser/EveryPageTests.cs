using System.Collections.Concurrent;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

/// <summary>What holds wherever somebody goes, with a thousand topics.</summary>
public sealed class EveryPageTests(Chromium chromium, ThousandTopics server) : IClassFixture<ThousandTopics>
{
    [Theory]
    [InlineData(ColorScheme.Light)]
    [InlineData(ColorScheme.Dark)]
    public async Task EachPageOfTheMenuOpensWithoutErrorsAndAsksNobodyElse(ColorScheme scheme)
    {
        var page = await chromium.OpenAsync("about:blank");
        var offences = new ConcurrentQueue<string>();
        page.PageError += (_, error) => offences.Enqueue(error);
        page.Console += (_, line) =>
        {
            if (line.Type is "error" or "warning")
                offences.Enqueue(line.Text);
        };
        page.Request += (_, request) =>
        {
            if (!request.Url.StartsWith($"http://{server.Http}/", StringComparison.Ordinal)
                && !request.Url.StartsWith("data:", StringComparison.Ordinal))
                offences.Enqueue(request.Url);
        };
        await page.EmulateMediaAsync(new() { ColorScheme = scheme });
        await page.GotoAsync($"http://{server.Http}/ui");
        await Expect(page.Locator($"html[data-theme={scheme.ToString().ToLowerInvariant()}]")).ToBeVisibleAsync();
        foreach (var name in "Overview Flow Topics Groups Connectors Schemas SQL Brokers Access Log".Split(' '))
        {
            await page.GetByRole(AriaRole.Link, new() { Name = name, Exact = true }).ClickAsync();
            await Expect(page.GetByRole(AriaRole.Heading, new() { Name = name, Exact = true })).ToBeVisibleAsync();
            await Expect(page.Locator("main td, main .empty, main .node").First).ToBeVisibleAsync();
            if (name == "SQL")
                await Expect(page.GetByLabel("Statements")).ToBeAttachedAsync();
        }

        Assert.Empty(offences);
    }

    [Fact]
    public async Task OneOfAThousandTopicsIsFound()
    {
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics");
        await Expect(page.GetByText("1,000 topics")).ToBeVisibleAsync();
        await page.GetByPlaceholder("Search topics").FillAsync("topic-0777");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "topic-" })).ToHaveCountAsync(1);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(150)]
    public async Task NoKeyIsLostOnASlowLine(int msBetweenKeys)
    {
        var page = await chromium.OpenAsync("about:blank");
        await page.AddInitScriptAsync("""
            const send = WebSocket.prototype.send;
            WebSocket.prototype.send = function (data) { setTimeout(() => send.call(this, data), 300); };
            """);
        await page.GotoAsync($"http://{server.Http}/ui/topics");
        await page.WaitForFunctionAsync("() => document.querySelector('input')");
        await page.Keyboard.TypeAsync("/topic-0777", new() { Delay = msBetweenKeys });

        await Expect(page.GetByText("1 topic", new() { Exact = true })).ToBeVisibleAsync();
        await Expect(page.GetByPlaceholder("Search topics")).ToHaveValueAsync("topic-0777");
        await Expect(page.GetByPlaceholder("Search topics")).ToBeFocusedAsync();
    }

    [Fact]
    public async Task ARecordIsWrittenWithoutAMouse()
    {
        var page = await chromium.OpenAsync($"http://{server.Http}/ui");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Overview" })).ToBeFocusedAsync();
        await PressAsync(page, "Shift+Tab", "Shift+Tab", "Shift+Tab");
        await ExpectFocusAsync(page.GetByRole(AriaRole.Link, new() { Name = "Log" }));
        await PressAsync(page, "g", "t");
        await Expect(page.GetByText("1,000 topics")).ToBeVisibleAsync();
        await PressAsync(page, "/");
        await page.Keyboard.TypeAsync("topic-0042");
        await Expect(page.GetByText("1 topic", new() { Exact = true })).ToBeVisibleAsync();
        var row = page.GetByRole(AriaRole.Row, new() { Name = "topic-0042" });
        await Expect(row).ToBeVisibleAsync(); // a list that scrolls may draw its rows after the count
        await PressAsync(page, "Escape", "ArrowDown");
        await ExpectFocusAsync(row);
        await PressAsync(page, "Enter");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "topic-0042" })).ToBeFocusedAsync();
        await Expect(page.GetByRole(AriaRole.Button, new() { Name = "New record" })).ToBeVisibleAsync();

        var (dialog, value) = (page.GetByRole(AriaRole.Dialog), page.GetByLabel("Value", new() { Exact = true }));
        await PressAsync(page, "n");
        await Expect(value).ToBeFocusedAsync();
        await PressAsync(page, "Escape");
        await Expect(dialog).ToBeHiddenAsync();
        await PressAsync(page, "n");
        await Expect(value).ToBeFocusedAsync();
        await page.Keyboard.TypeAsync("by hand");
        await PressAsync(page, "Tab", "Tab", "Tab", "Tab");
        await ExpectFocusAsync(dialog.GetByRole(AriaRole.Button, new() { Name = "Send" }));
        await PressAsync(page, "Enter");
        await Expect(page.GetByRole(AriaRole.Cell, new() { Name = "by hand" })).ToBeVisibleAsync();
    }

    private static async Task PressAsync(IPage page, params string[] keys)
    {
        foreach (var key in keys)
            await page.Keyboard.PressAsync(key);
    }

    /// <summary>And it can be seen.</summary>
    private static async Task ExpectFocusAsync(ILocator element)
    {
        await Expect(element).ToBeFocusedAsync();
        await Expect(element).ToHaveCSSAsync("outline-style", "solid");
    }
}
