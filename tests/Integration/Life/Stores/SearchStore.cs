using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Sinks.Stores;

namespace Millrace.Integration.Life.Stores;

/// <summary>The indexes with one prefix. A read forces no refresh, so it sees what a user's search sees.</summary>
internal sealed class SearchStore(SharedServers servers) : Store("opensearch")
{
    private readonly string _prefix = $"copy{Guid.NewGuid():N}"[..12];
    private SearchTarget? _server;

    public override string Url => $"opensearch://127.0.0.1:{Proxy.Number}/{_prefix}?sslmode=disable";

    public override bool OmitsNulls => true;

    protected override int Port => Server.Port;

    private SearchTarget Server => _server ?? throw new InvalidOperationException("not started");

    public override Task EmptyAsync() => DeleteAsync($"*{_prefix}*");

    public override Task DropAsync(Table table) => DeleteAsync(IndexOf(table));

    public override async Task CommitAsync(params IEnumerable<Change> changes)
    {
        foreach (var change in changes)
        {
            var index = IndexOf(change.Table);
            var query = new { term = new { n = change.Row } };
            await Server.SendAsync(HttpMethod.Post, $"{index}/_refresh");
            await (change switch
            {
                Insert insert => PostAsync($"_doc/{change.Row}", insert.Values),
                Update update => PostAsync("_update_by_query", new
                {
                    query,
                    script = new { source = "ctx._source.putAll(params.row)", @params = new { row = update.Values } },
                }),
                _ => PostAsync("_delete_by_query", new { query }),
            });

            Task PostAsync(string path, object body) =>
                Server.SendAsync(HttpMethod.Post, $"{index}/{path}?refresh=true", JsonSerializer.Serialize(body));
        }
    }

    public override async Task<List<string>> TablesAsync() =>
    [
        .. from index in await IndexesAsync($"{_prefix}_*")
           from name in index.Value!["aliases"]!.AsObject().Select(alias => alias.Key)
               .Where(alias => !UserObject.IsIn(alias)).DefaultIfEmpty(index.Key)
           select name[(_prefix.Length + 1)..],
    ];

    public override async Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null)
    {
        var found = await Server.SendAsync(HttpMethod.Get, $"{IndexOf(table)}/_search?size=10000");
        return [.. found["hits"]!["hits"]!.AsArray().Select(hit => RowOf(hit?["_source"]))];
    }

    public override async Task<string> DumpAsync() =>
        $"{await Server.SendAsync(HttpMethod.Get, $"*{_prefix}*/_search?size=10000&expand_wildcards=all")}";

    /// <summary>The status speaks of what is stored, which a search shows only after the next refresh.</summary>
    public override async Task<long?> LedgerAsync(int row)
    {
        var found = await Server.SendAsync(HttpMethod.Post, $"{IndexOf(Table.Ledger)}/_mget", $"{{\"ids\":[{row}]}}");
        return (long?)found["docs"]?[0]?["_source"]?["amount"];
    }

    public override IEnumerable<UserObject> UserObjectsOn(Table table)
    {
        var alias = $"{UserObject.NameFor(table)}_{_prefix}";
        yield return new("alias", table,
            async () => await Server.SendAsync(HttpMethod.Put, $"{await ResolveAsync(IndexOf(table))}/_alias/{alias}"),
            async () => await ResolveAsync(alias) == await ResolveAsync(IndexOf(table)));

        async Task<string> ResolveAsync(string name) => string.Join(',', (await IndexesAsync(name)).Select(i => i.Key));
    }

    protected override async Task PrepareAsync() =>
        _server = await servers.GetAsync(Product, () => StoreTarget.StartAsync(new SearchTarget()));

    protected override Task RemoveAsync() => _server is null ? Task.CompletedTask : EmptyAsync();

    /// <summary>JSON that is not an object is wrapped in one.</summary>
    private static Dictionary<string, string?> RowOf(JsonNode? document) => Assert.IsType<JsonObject>(document)
        .ToDictionary(field => field.Key, field =>
            field.Value is JsonObject wrapper && wrapper.TryGetPropertyValue("_json", out var json)
                ? json?.ToJsonString() ?? "null"
                : field.Value?.ToString());

    private string IndexOf(Table table) => $"{_prefix}_{table.Name}";

    private async Task<JsonObject> IndexesAsync(string pattern) =>
        (await Server.SendAsync(HttpMethod.Get, $"{pattern}/_alias?expand_wildcards=all")).AsObject();

    private async Task DeleteAsync(string pattern)
    {
        foreach (var indexes in (await IndexesAsync(pattern)).Select(index => index.Key).Chunk(20))
            await Server.SendAsync(HttpMethod.Delete, $"{string.Join(',', indexes)}?ignore_unavailable=true");
    }
}
