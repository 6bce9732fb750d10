using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Integration.Restoring;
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
    /// <param name="options">More members of the request, as a JSON object.</param>
    public async Task CreateAsync(string shop, string note = "none", string options = "{}")
    {
        await shops.CreateAsync(shop, note);
        await ReplicateAsync(shop, shops.Source.UrlOf(shop), options);
    }

    /// <summary>Creates a pipeline from an existing source.</summary>
    public async Task ReplicateAsync(string name, string sourceUrl, string options = "{}")
    {
        var copy = Shops.CopyName(name);
        await shops.Target.CreateDatabaseAsync(copy);
        var request = JsonNode.Parse(options)!;
        request["name"] = name;
        request["source"] = sourceUrl;
        request["target"] = shops.Target.UrlOf(copy);
        await SendAsync("POST /pipelines", request);
    }

    /// <summary>Creates a pipeline whose initial copy of the orders does not get through a port.</summary>
    public async Task StallCopyAsync(string shop, RecordedPort port, bool towardsServer)
    {
        var note = $"stalls {shop}";
        var stalled = port.StallAsync(note, towardsServer);
        await CreateAsync(shop, note);
        await stalled.WaitAsync(Patience.Limit);
        await UntilStateAsync(shop, "copying");
    }

    public async Task PauseAsync(string shop)
    {
        await SendAsync($"PUT /pipelines/{shop}/pause");
        await UntilStateAsync(shop, "paused");
    }

    /// <summary>Waits until a table's topic has a row.</summary>
    public Task UntilPublishedAsync(string shop, string table, int id)
    {
        var topic = shops.TopicOf(shop, table);
        return Poll.Until(
            () => TopicEvents.TopicsOf(server, shop).Contains(topic)
                && Librdkafka.Read(server.Bootstrap, topic).Any(it => $"{it.Message.Key}".Contains($"{id}")),
            () => $"{topic} lacks row {id}\n{server.Errors}");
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
