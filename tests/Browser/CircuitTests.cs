using System.Collections.Concurrent;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

/// <summary>A page's circuit handles every click, or the page says that it has stopped.</summary>
public sealed class CircuitTests(Chromium chromium, SharedServer server) : IClassFixture<SharedServer>
{
    [Fact]
    public async Task NoClickIsLostWhileThePageIsRendered()
    {
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics");
        var errors = new ConcurrentQueue<string>();
        page.PageError += (_, error) => errors.Enqueue(error);
        await page.CreateTopicAsync("clicked");

        // Each click causes a render, which replaces the button's handler while the next clicks are on their way.
        await page.GetByRole(AriaRole.Button, new() { Name = "Live" }).EvaluateAsync("""
            async button => {
                for (let click = 0; click < 300; click++) {
                    button.click();
                    await new Promise(next => setTimeout(next));
                }
            }
            """);

        // The dialog opens only after the server has answered all earlier clicks.
        await page.ButtonAsync("New record");
        await Expect(page.GetByRole(AriaRole.Dialog)).ToBeVisibleAsync();
        Assert.DoesNotContain(errors, error => error.Contains("DispatchEventAsync", StringComparison.Ordinal));
    }

    [Fact]
    public async Task APageWhoseCircuitFailsSaysSoAndReloads()
    {
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/topics");
        await page.EvaluateAsync("() => { Storage.prototype.setItem = () => { throw new Error('full'); }; }");
        await page.ButtonAsync("Dark");
        await Expect(page.GetByText("This page has stopped")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Link, new() { Name = "Reload" }).ClickAsync();
        await Expect(page.GetByText("This page has stopped")).ToBeHiddenAsync();
        await page.CreateTopicAsync("after-the-reload");
    }
}
