using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using Millrace.Integration.Connect;
using Millrace.Shared;
using static Microsoft.Playwright.Assertions;

namespace Millrace.Browser;

/// <summary>The console after the README's steps: a pipeline, a stream, a view and a service.</summary>
public sealed partial class OverviewTests(Chromium chromium)
{
    private const string Table = """
        CREATE TABLE orders (id int PRIMARY KEY, status text NOT NULL, total int NOT NULL);
        INSERT INTO orders VALUES (1, 'new', 20), (2, 'new', 250), (3, 'paid', 7);
        """;

    private MillraceServer _server = null!;
    private IPage _page = null!;

    [Fact]
    public async Task TheUsersObjectsComeFirstAndTheirPartsAreFolded()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        await using var server = _server = await MillraceServer.Start("--compatibility", "0.7");
        await CreateObjectsAsync(postgres);
        _page = await chromium.OpenAsync($"http://{server.Http}/ui");
        var objects = _page.GetByLabel("Objects");
        await Expect(objects.Locator("th b")).ToHaveTextAsync(["Sources", "Pipelines", "Streams", "Views", "Services"]);
        await Expect(objects.Locator("td.wide a")).ToHaveTextAsync(["db", "shop", "events", "takings", "billing"]);
        await Expect(_page.GetByLabel("Chart of")).ToHaveCountAsync(3);

        await CheckPartsAsync();
        await CheckViewAsync();
        await CheckDeletedRowAsync(postgres);
        await CheckHistoryAsync(postgres);
    }

    [Fact]
    public async Task ANewPipelineAndANewConnectorBeginWithAProduct()
    {
        await using var server = await MillraceServer.Start();
        var page = await chromium.OpenAsync($"http://{server.Http}/ui");
        var options = page.Locator(".flags code, .properties code");
        await page.BeginPipelineAsync("ClickHouse");
        await Expect(options.GetByText("--order-by")).ToHaveCountAsync(1);
        await Expect(options.GetByText("--follow-cascades")).ToHaveCountAsync(0);
        await page.GetByLabel("Source URL").FillAsync("mysql://app@db1/shop");
        await page.GetByLabel("Source URL").BlurAsync();
        await Expect(options.GetByText("--follow-cascades")).ToHaveCountAsync(1);
        await Expect(options.GetByText("--event-trigger")).ToHaveCountAsync(0);

        await page.GetByText("Choose another target").ClickAsync();
        await page.GetByText("Kafka topics").ClickAsync();
        await Expect(options.GetByText("--events")).ToHaveCountAsync(1);
        await Expect(page.GetByLabel("Target URL")).ToHaveCountAsync(0);

        await page.GotoAsync($"http://{server.Http}/ui/connectors/new");
        var products = page.GetByLabel("Kind of connector");
        await products.GetByText("Redis").ClickAsync();
        await Expect(page.GetByLabel("Variant").Locator("a")).ToHaveCountAsync(2);
        await Expect(products).Not.ToContainTextAsync("Connector");
    }

    [GeneratedRegex(@"^(journal|state|position) of ")]
    private static partial Regex InternalRole();

    private async Task CreateObjectsAsync(PrivatePostgres postgres)
    {
        await postgres.CreateDatabaseAsync("shop");
        await postgres.CreateDatabaseAsync("copy");
        await postgres.SqlAsync("shop", Table);
        var url = $"postgresql://postgres@127.0.0.1:{postgres.Port}";
        await RunAsync("replicate", $"{url}/shop", $"{url}/copy", "--http", _server.Http);
        await RunAsync("stream", $"{url}/shop", "--name", "events", "--events", "debezium", "--http", _server.Http);
        using var http = SecuredHttp.Client($"http://{_server.Http}");
        var (status, body) = await http.Send("POST /sql", $"""
            CREATE SOURCE db FROM '{url}/shop' FOR ALL TABLES;
            CREATE MATERIALIZED VIEW takings AS SELECT status, sum(total) FROM orders GROUP BY status;
            CREATE VIEW large AS SELECT * FROM takings WHERE sum > 100
            """);
        Assert.True(status == HttpStatusCode.OK, body);
        await RunAsync("consume", "takings", "--group", "billing", "--from-beginning", "--max", "1",
            "--bootstrap", _server.Bootstrap);
    }

    private static async Task RunAsync(params string[] arguments) =>
        await ChildProcess.Run("", MillraceServer.Program, arguments);

    private async Task CheckPartsAsync()
    {
        var controls = _page.Locator("main .mud-button");
        await _page.GetByRole(AriaRole.Row, new() { Name = "shop" }).Locator(".fold").ClickAsync();
        await _page.Locator(".parts").GetByText("shop-journal").ClickAsync();
        await Expect(_page.GetByRole(AriaRole.Note)).ToContainTextAsync("millrace pipeline delete shop");
        await Expect(_page.GetByRole(AriaRole.Tab).First).ToBeVisibleAsync();

        // Below the head, a journal that has outgrown one page of records has a button "More" too.
        await Expect(_page.Locator("main .head .facts")).ToBeVisibleAsync();
        await Expect(_page.Locator("main .head .mud-button")).ToHaveCountAsync(0);

        await OpenAsync("connectors/shop-source");
        await Expect(_page.GetByRole(AriaRole.Note)).ToContainTextAsync("pipeline shop");
        await Expect(controls).ToHaveTextAsync(["Verify", "Restart", "Pause"]);

        await OpenAsync("groups");
        await Expect(_page.Locator("td.wide a")).ToHaveTextAsync(["billing"]);
        await _page.GetByLabel("Internal groups").CheckAsync();
        await _page.GetByRole(AriaRole.Link, new() { Name = "connect-shop" }).ClickAsync();
        await Expect(_page.GetByText("Committed offset")).ToBeVisibleAsync();
        await Expect(controls.Or(_page.GetByRole(AriaRole.Alert))).ToHaveCountAsync(0);

        await OpenAsync("topics");
        await Expect(_page.Locator("td.wide a")).ToContainTextAsync(["events.public.orders", "takings"]);
        await Expect(_page.GetByText(InternalRole())).ToHaveCountAsync(0);
        await _page.GetByLabel("Internal topics").CheckAsync();
        await Expect(_page.GetByText(InternalRole()).First).ToBeVisibleAsync();
    }

    private async Task CheckViewAsync()
    {
        await OpenAsync("");
        await _page.GetByRole(AriaRole.Link, new() { Name = "takings" }).ClickAsync();
        var texts = _page.Locator(".statement");
        await Expect(texts).ToContainTextAsync(["GROUP BY status", "Aggregate"]);
        await Expect(_page.GetByLabel("Result")).ToContainTextAsync("270");
        await Expect(_page.GetByLabel("Readers").Locator("a")).ToHaveTextAsync(["billing", "large"]);
        await _page.GetByLabel("Readers").GetByText("large").ClickAsync();
        await Expect(_page.GetByLabel("Result").Locator("td")).ToHaveTextAsync(["new", "270"]);
    }

    private async Task CheckDeletedRowAsync(PrivatePostgres postgres)
    {
        await OpenAsync("topics/events.public.orders");
        await _page.ButtonAsync("Live");
        await Expect(_page.GetByText("Waiting for records")).ToBeVisibleAsync();
        await postgres.SqlAsync("shop", "DELETE FROM orders WHERE id = 3");
        await _page.Locator(".records .tag.bad").ClickAsync();
        await Expect(_page.Locator(".diff td")).ToHaveTextAsync(["id", "3", ""]);
    }

    /// <summary>After the restart the pipeline is paused, so only the stored history can have its rate.</summary>
    private async Task CheckHistoryAsync(PrivatePostgres postgres)
    {
        var rate = _page.GetByLabel("Objects").Locator("tr", new() { HasText = "shop" }).Locator(".trend path").Last;
        await OpenAsync("");
        await Poll.Until(async () =>
        {
            await postgres.SqlAsync("shop", "UPDATE orders SET total = total + 1");
            return AboveZero().IsMatch(await rate.GetAttributeAsync("d") ?? "");
        }, () => "the pipeline's rate stays 0");
        await RunAsync("pipeline", "pause", "shop", "--http", _server.Http);
        await _server.Terminate();
        await _server.StartAgain();
        await OpenAsync("");
        await Expect(rate).ToHaveAttributeAsync("d", AboveZero());
    }

    /// <summary>A point of a trend that is not on its base line.</summary>
    [GeneratedRegex(@" (?!20h)[\d.]+h")]
    private static partial Regex AboveZero();

    private async Task OpenAsync(string address) => await _page.GotoAsync($"http://{_server.Http}/ui/{address}");
}
