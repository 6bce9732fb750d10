using Microsoft.Playwright;
using Millrace.Shared;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

public sealed class SqlPageTests(Chromium chromium)
{
    [Fact]
    public async Task AViewIsCreatedFollowedAndDrawn()
    {
        await using var server = await MillraceServer.Start();
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var page = await chromium.OpenAsync($"http://{server.Http}/ui/sql");
        var result = page.GetByLabel("Result").Locator("td");
        await Expect(page.GetByText("No streams, tables or views yet")).ToBeVisibleAsync();
        await page.WriteSqlAsync("""
            CREATE STREAM sales (shop text, cents int, sold timestamp);
            INSERT INTO sales VALUES ('<b>north', 100, '2026-01-01'), ('south', 250, '2026-01-01');
            CREATE MATERIALIZED VIEW takings AS SELECT shop, sum(cents) AS cents FROM sales GROUP BY shop;
            SELECT * FROM takings;
            """);
        await page.ButtonAsync("Follow live");
        await Expect(result).ToHaveTextAsync(["<b>north", "100", "south", "250"]);
        await http.Send("POST /sql",
            "INSERT INTO sales VALUES ('<b>north', 1100, '2026-01-02'), ('south', 50, '2026-01-03')");
        await Expect(result).ToHaveTextAsync(["<b>north", "1200", "south", "300"]);
        await Expect(page.GetByLabel("cents by shop")).ToContainTextAsync("1,200");
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "takings" }))
            .ToContainTextAsync(new System.Text.RegularExpressions.Regex(@"running\s*0\s*[1-9][\d.,]* (Ki)?B\s*4"));

        await page.WriteSqlAsync("SELECT cent FROM sales");
        await page.Keyboard.PressAsync("Control+Enter");
        await Expect(page.Locator("main .alert"))
            .ToContainTextAsync("line 1, column 8: column \"cent\" does not exist");
        await Expect(page.Locator(".squiggly-error")).ToBeVisibleAsync();
        await page.ButtonAsync("sales");
        await Expect(page.Locator(".view-line"))
            .ToHaveTextAsync(["SELECT cent FROM sales", "SELECT * FROM \"sales\";"]);
        await page.ButtonAsync("Run");
        await Expect(page.GetByLabel("cents by sold").Locator("polyline")).ToHaveCountAsync(2);
        await CheckEditorAsync(page);
    }

    [Fact]
    public async Task RunWaitsUntilTheEditorHasTheStatementOfALink()
    {
        await using var server = await MillraceServer.Start();
        using var http = SecuredHttp.Client($"http://{server.Http}");
        await http.Send("POST /sql", "CREATE STREAM sales (cents int); INSERT INTO sales VALUES (250)");
        var page = await chromium.OpenAsync($"http://{server.Http}/ui");
        var editorRequest = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await page.RouteAsync("**/sql-editor.js", route => editorRequest.TrySetResult(route));

        await page.GotoAsync($"http://{server.Http}/ui/sql?open=sales");
        await Expect(page.GetByRole(AriaRole.Row, new() { Name = "sales" })).ToBeVisibleAsync();
        await Expect(page.Locator("#sql-run")).ToBeDisabledAsync();
        await Expect(page.Locator("#sql-follow")).ToBeDisabledAsync();

        using var deadline = ChildProcess.Deadline();
        await (await editorRequest.Task.WaitAsync(deadline.Token)).ContinueAsync();
        await page.ButtonAsync("Run");
        await Expect(page.GetByLabel("Result").Locator("td")).ToHaveTextAsync("250");
    }

    private static async Task CheckEditorAsync(IPage page)
    {
        var (line, offers) = (page.Locator(".view-line"), page.Locator(".suggest-widget.visible .label-name"));
        await page.WriteSqlAsync("SELECT 'north' FROM sales s WHERE s");
        await Expect(line.GetByText("SELECT")).ToHaveCSSAsync("color", "rgb(31, 111, 235)");
        await Expect(line.GetByText("'north'")).ToHaveCSSAsync("color", "rgb(26, 127, 75)");
        await page.Keyboard.TypeAsync(".");
        await Expect(offers).ToHaveTextAsync(["cents", "shop", "sold"]);
        await page.Keyboard.PressAsync("Tab");
        await Expect(line).ToHaveTextAsync("SELECT 'north' FROM sales s WHERE s.cents");
    }
}
