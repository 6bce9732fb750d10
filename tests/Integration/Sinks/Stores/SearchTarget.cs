using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>One OpenSearch node. Its indices forget a delete at once, where the default is a minute.</summary>
internal sealed class SearchTarget : StoreTarget
{
    public const string Definition = """
        {"settings":{"gc_deletes":"0s","number_of_replicas":0},"mappings":{"properties":{"name":{"type":"keyword"}}}}
        """;

    /// <summary>OpenSearch refuses to run as root, and writes to its configuration's folder.</summary>
    private const string Script = """
        home=$1/libexec/opensearch; data=$2
        if [ ! -d "$data/config" ]; then
          mkdir -p "$home/plugins"; cp -r "$home/config" "$data"; sed -i '/gc\.log/d' "$data/config/jvm.options"
        fi
        if [ "$(id -u)" = 0 ]; then chown -R 65534 "$data"; as='setpriv --reuid 65534 --regid 65534 --clear-groups'; fi
        export OPENSEARCH_JAVA_HOME="$1/lib/jvm" OPENSEARCH_PATH_CONF="$data/config" OPENSEARCH_TMPDIR="$data"
        export OPENSEARCH_JAVA_OPTS='-Xms512m -Xmx512m -XX:TieredStopAtLevel=1'
        cd "$data"; exec $as "$home/bin/opensearch" -Ediscovery.type=single-node -Enetwork.host=127.0.0.1 \
          -Ehttp.port="$3" -Etransport.port="$4" -Epath.data="$data/data" -Epath.logs="$data/logs" \
          -Ecluster.routing.allocation.disk.threshold_enabled=false -Enode.attr.zone=a
        """;

    private static readonly HttpClient Http = new();
    private readonly int _transportPort = FreePort.Next();

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
        ["connection.url"] = $"http://127.0.0.1:{Port}",
    };

    protected override string[] Command =>
        ["sh", "-c", Script, "sh", TestServers.Require("opensearch"), Folder, $"{Port}", $"{_transportPort}"];

    public async Task<JsonNode> SendAsync(HttpMethod method, string path, string? body = null)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{Port}/{path}");
            request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await Http.SendAsync(request);
            var text = await response.Content.ReadAsStringAsync();

            // A search fails if a copy deletes the index that it has just found behind the alias.
            var hasLostIndex = response.StatusCode == HttpStatusCode.ServiceUnavailable
                && path.Contains("/_search", StringComparison.Ordinal);
            if (hasLostIndex && isFirst)
                continue;
            Assert.True(response.IsSuccessStatusCode, text);
            return JsonNode.Parse(text)!;
        }
    }

    public override bool UsesVersions => true;

    public override string FoldedTwin => "Twin_a";

    public override async Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics)
    {
        foreach (var topic in topics)
            await SendAsync(HttpMethod.Put, topic, Definition);
        return Properties;
    }

    /// <summary>A keyword has at most 32,766 bytes.</summary>
    public override ContractRow Poisoned(ContractRow row) => row with { Name = new string('n', 40_000) };

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic)
    {
        var rows = new List<TargetRow>();
        await SendAsync(HttpMethod.Post, $"{topic}/_refresh");
        var page = await SendAsync(HttpMethod.Post, $"{topic}/_search?scroll=30s&size=5000&sort=_doc");
        while (page["hits"]!["hits"]!.AsArray() is { Count: > 0 } hits)
        {
            rows.AddRange(hits.Select(
                hit => new TargetRow(hit!["_source"]!.AsObject().ToDictionary(f => f.Key, f => f.Value?.ToString()))));
            page = await SendAsync(HttpMethod.Post, "_search/scroll",
                JsonSerializer.Serialize(new { scroll = "30s", scroll_id = (string?)page["_scroll_id"] }));
        }
        return rows;
    }

    public override Task RemoveAsync(string topic, string id) => SendAsync(HttpMethod.Delete, $"{topic}/_doc/{id}");

    protected override Task ConnectAsync() =>
        SendAsync(HttpMethod.Get, "_cluster/health?wait_for_status=yellow&wait_for_no_initializing_shards=true");
}
