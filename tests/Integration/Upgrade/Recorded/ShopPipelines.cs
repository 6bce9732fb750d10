using System.Text.Json;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>The pipelines of shops, through the REST API, which every release has.</summary>
internal sealed class ShopPipelines(MillraceServer server, Shops shops)
{
    public async Task<string> SendAsync(string route, object? body = null)
    {
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var (status, text) = await http.Send(route, body is null ? null : JsonSerializer.Serialize(body));
        Assert.True((int)status < 300, $"{route}: {text}\n{server.Errors}");
        return text;
    }

    /// <summary>Returns before the initial copy.</summary>
    public async Task CreateAsync(string shop, string note = "none")
    {
        var copy = Shops.CopyName(shop);
        await shops.CreateAsync(shop, note);
        await shops.Target.CreateDatabaseAsync(copy);
        await SendAsync(
            "POST /pipelines", new { source = shops.Source.UrlOf(shop), target = shops.Target.UrlOf(copy) });
    }

    /// <summary>Returns the whole status.</summary>
    public async Task<string> UntilStateAsync(string shop, string state)
    {
        var status = "";
        await Poll.Until(async () =>
        {
            status = await SendAsync($"GET /pipelines/{shop}");
            return JsonElement.Parse(status).GetProperty("state").GetString() == state;
        }, () => $"{shop} is not {state}: {status}\n{server.Errors}");
        return status;
    }

    /// <summary>Waits until the pipeline follows, and its copy has these contents, by default the source's.</summary>
    public async Task UntilCopiedAsync(string shop, string? expected = null)
    {
        expected ??= await shops.ExpectedAsync(shop);
        var found = "";
        await Poll.Until(async () => (found = await shops.CopiedAsync(shop)) == expected,
            () => $"expected in {shop}:\n{expected}\nfound:\n{found}\n{server.Errors}");
        await UntilStateAsync(shop, "following");
    }
}
