using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>A stored document.</summary>
internal sealed record StoredDocument(long Version, Dictionary<string, Value>? Members, JsonElement Response);

/// <summary>A document that a scan has found.</summary>
internal readonly record struct Hit(string Index, string Id, long Version);

/// <summary>The requests that OpenSearch and Elasticsearch have in common, to one node.</summary>
internal sealed class SearchClient : IDisposable
{
    public const string NoIndex = "index_not_found_exception";

    /// <summary>The member of a mapping's _meta that stands for the UUID, which Elastic Serverless hides.</summary>
    public const string IdMeta = "millrace_id";
    private const int MaxResponseBytes = 512 << 20;
    private readonly HttpClient _http;
    private readonly AmazonLogin? _amazon;
    private bool _refusesVectorOption;

    /// <summary>Takes a random node, so that a task that starts again after a failure gets to another.</summary>
    public SearchClient(SearchSettings settings, Action<Finding>? found = null)
    {
        var config = settings.Config;
        _http = NewClient(config);
        _amazon = AmazonLogin.Of(settings, found);
        _http.BaseAddress = settings.Nodes[RandomNumberGenerator.GetInt32(settings.Nodes.Count)];
        var login = $"{config[SearchProperties.Username]}:{config[SearchProperties.Password]}";
        _http.DefaultRequestHeaders.Authorization =
            config[SearchProperties.ApiKey].Trim() is { Length: > 0 } key ? new("ApiKey", key)
            : login.Length > 1 ? new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login))) : null;
    }

    public static string? TypeOf(JsonElement holder) =>
        holder.TryGetProperty("error", out var error) && error.ValueKind == JsonValueKind.Object
            && error.TryGetProperty("type", out var type) ? type.GetString() : null;

    /// <summary>The exception for a failed request or item that is not the fault of a record.</summary>
    public static Exception Failure(int status, JsonElement holder)
    {
        var problem = $"the search server responded with {status}: {ReasonOf(holder)}";
        return status is 408 or 429 or >= 500
            || TypeOf(holder) is "index_closed_exception" or "cluster_block_exception" or NoIndex
                or "snapshot_in_progress_exception"
            ? new SinkUnavailableException(problem)
            : new ConnectorException(problem, status is 401 or 403
                ? "check the login, and its privileges on the topics' indices and on deleted.index"
                : "check connection.url and the index");
    }

    public static string ReasonOf(JsonElement holder) =>
        !holder.TryGetProperty("error", out var error) ? "no reason is given"
        : error.ValueKind == JsonValueKind.Object && error.TryGetProperty("reason", out var reason)
            ? $"{TypeOf(holder)}: {reason}" : error.ToString();

    /// <param name="expected">The type of an error that is returned and not thrown.</param>
    public Task<JsonElement> SendAsync(
        HttpMethod method, string path, object? body, CancellationToken cancellation, string? expected = null) =>
        SendAsync(method, path, body is null ? default : JsonSerializer.SerializeToUtf8Bytes(body), "application/json",
            expected, cancellation);

    public Task<JsonElement> BulkAsync(ReadOnlyMemory<byte> lines, CancellationToken cancellation) => SendAsync(
        HttpMethod.Post, "_bulk?filter_path=errors,error,items.*.status,items.*.error", lines, "application/x-ndjson",
        null, cancellation);

    /// <summary>Reads documents in real time, without a refresh. An absent one is null.</summary>
    /// <param name="withVectors">Whether _source must have vectors, which Elasticsearch omits since 9.2.</param>
    public async Task<List<StoredDocument?>> GetAsync(
        string index, IEnumerable<string> ids, CancellationToken cancellation, bool withVectors = false)
    {
        var found = new List<StoredDocument?>();
        foreach (var chunk in ids.Chunk(1000))
        {
            var response = await MultiGetAsync(index, chunk, withVectors, cancellation);
            found.AddRange(response.GetProperty("docs").EnumerateArray().Select(document => TypeOf(document) switch
            {
                null when document.GetProperty("found").GetBoolean() => new StoredDocument(
                    document.GetProperty("_version").GetInt64(), document.TryGetProperty("_source", out var source)
                        ? Documents.Members(JsonMarshal.GetRawUtf8Value(source).ToArray()) : null, document),
                null or NoIndex => null,
                var type => throw Failure(type == "security_exception" ? 403 : 503, document),
            }));
        }
        return found;
    }

    /// <summary>The mapping of an index, or of an alias's first; empty if the user may not read it.</summary>
    public async Task<JsonNode> MappingAsync(string index, CancellationToken cancellation)
    {
        var response = await SendAsync(
            HttpMethod.Get, $"{Uri.EscapeDataString(index)}/_mapping", null, cancellation, "security_exception");
        return TypeOf(response) is null && JsonObject.Create(response)!.FirstOrDefault().Value?["mappings"] is { } found
            ? found : new JsonObject();
    }

    /// <summary>Sends a definition that only some servers know, and returns whether this one takes it.</summary>
    public async Task<bool> TryPutAsync(string path, JsonNode body, CancellationToken cancellation)
    {
        try
        {
            await SendAsync(HttpMethod.Put, path, body, cancellation);
            return true;
        }
        catch (ConnectorException)
        {
            return false;
        }
    }

    /// <summary>Creates a missing index with index.knn, which only OpenSearch with its k-NN plugin accepts.</summary>
    public Task<bool> TryCreateForVectorsAsync(string index, JsonNode definition, CancellationToken cancellation)
    {
        var withVectors = definition.DeepClone();
        (withVectors["settings"] ??= new JsonObject())["index.knn"] ??= true;
        return TryPutAsync(Uri.EscapeDataString(index), withVectors, cancellation);
    }

    public async Task SetMetaAsync(string index, string name, JsonNode value, CancellationToken cancellation)
    {
        // A request replaces all of _meta, and must repeat that a mapping is disabled.
        var mapping = await MappingAsync(index, cancellation);
        var change = new JsonObject(mapping.AsObject().Where(it => it.Key is "_meta" or "enabled")
            .Select(it => KeyValuePair.Create(it.Key, it.Value?.DeepClone())));
        (change["_meta"] ??= new JsonObject())[name] = value;
        await SendAsync(HttpMethod.Put, $"{Uri.EscapeDataString(index)}/_mapping", change, cancellation);
    }

    /// <summary>The UUIDs of the indices that a name or alias stands for. One that has none yet is empty.</summary>
    public async Task<List<string>> UuidsAsync(string index, CancellationToken cancellation)
    {
        var uuids = await ReadAsync("_settings/index.uuid", it => it?["settings"]?["index"]?["uuid"]);
        if (uuids is [] or ["", ..])
            uuids = await ReadAsync("_mapping", it => it?["mappings"]?["_meta"]?[IdMeta]);
        return uuids ?? [];

        async Task<List<string>?> ReadAsync(string part, Func<JsonNode?, JsonNode?> idOf) =>
            await SendAsync(HttpMethod.Get, $"{Uri.EscapeDataString(index)}/{part}", null, cancellation, NoIndex)
                is var response && TypeOf(response) is null
                ? [.. JsonObject.Create(response)!.Select(one => $"{idOf(one.Value)}")] : null;
    }

    /// <summary>Creates an index unless it exists, and returns its UUID.</summary>
    public async Task<string> EnsureAsync(string index, object? definition, CancellationToken cancellation)
    {
        var uuids = await UuidsAsync(index, cancellation);
        if (uuids is [])
        {
            await SendAsync(HttpMethod.Put, Uri.EscapeDataString(index), definition, cancellation,
                "resource_already_exists_exception");
            uuids = await UuidsAsync(index, cancellation);
        }
        if (uuids.Contains(""))
        {
            await SetMetaAsync(index, IdMeta, $"{Guid.NewGuid():N}", cancellation);
            uuids = await UuidsAsync(index, cancellation);
        }
        return uuids.Min(StringComparer.Ordinal) is { Length: > 0 } uuid ? uuid
            : throw new SinkUnavailableException($"index {index} is not ready");
    }

    /// <summary>Makes all writes visible, and counts the documents.</summary>
    public async Task<long> CountAsync(string index, CancellationToken cancellation)
    {
        var path = Uri.EscapeDataString(index);
        await QueryAsync($"{path}/_refresh", null, cancellation);
        return (await QueryAsync($"{path}/_count", null, cancellation)).GetProperty("count").GetInt64();
    }

    /// <summary>Lists the documents that the index has now, in pages.</summary>
    public async IAsyncEnumerable<List<Hit>> ScanAsync(
        string index, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var path = Uri.EscapeDataString(index);
        await QueryAsync($"{path}/_refresh", null, cancellation);
        var page = await QueryAsync($"{path}/_search?scroll=2m&allow_partial_search_results=false",
            new { size = 5000, version = true, _source = false, sort = "_doc" }, cancellation);
        while (page.GetProperty("hits").GetProperty("hits") is var hits && hits.GetArrayLength() > 0)
        {
            yield return [.. hits.EnumerateArray().Select(hit => new Hit(
                $"{hit.GetProperty("_index")}", $"{hit.GetProperty("_id")}", hit.GetProperty("_version").GetInt64()))];
            page = await QueryAsync(
                "_search/scroll", new { scroll = "2m", scroll_id = page.GetProperty("_scroll_id") }, cancellation);
        }

        // A node allows only some hundred open scrolls. One that cannot be closed expires.
        if (!page.TryGetProperty("_scroll_id", out var id))
            yield break;
        Task closing = SendAsync(HttpMethod.Delete, "_search/scroll", new { scroll_id = id }, cancellation);
        await closing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose() => _http.Dispose();

    private static HttpClient NewClient(ConnectorConfig config)
    {
        var truststore = new Truststore(
            config.Tls(SearchProperties.TruststoreLocation), config.Tls(SearchProperties.TruststorePassword));
        var keystore = new Keystore(
            config.Tls(SearchProperties.KeystoreLocation), config.Tls(SearchProperties.KeystorePassword))
        {
            KeyPassword = config.Tls(SearchProperties.KeyPassword),
        };
        try
        {
            return config.Context.Http.Create(new HttpOptions
            {
                Timeout = TimeSpan.FromMilliseconds(config[SearchProperties.ReadTimeoutMs]),
                ConnectTimeout = TimeSpan.FromSeconds(10),
                MaxResponseBytes = MaxResponseBytes,
                Truststore = truststore,
                Keystore = keystore,
            });
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }

    /// <summary>Sends a refresh, count or search, whose result is wrong if a shard has failed.</summary>
    private async Task<JsonElement> QueryAsync(string path, object? body, CancellationToken cancellation)
    {
        var response = await SendAsync(HttpMethod.Post, path, body, cancellation, "search_phase_execution_exception");
        return TypeOf(response) is null && response.GetProperty("_shards").GetProperty("failed").GetInt32() == 0
            ? response : throw new SinkUnavailableException("not all shards of the index have responded");
    }

    private async Task<JsonElement> MultiGetAsync(
        string index, string[] ids, bool withVectors, CancellationToken cancellation)
    {
        var path = $"{Uri.EscapeDataString(index)}/_mget";
        if (withVectors && !_refusesVectorOption)
        {
            var response = await SendAsync(HttpMethod.Post, $"{path}?_source_exclude_vectors=false", new { ids },
                cancellation, "illegal_argument_exception");
            if (TypeOf(response) is null)
                return response;
            _refusesVectorOption = true;
        }
        return await SendAsync(HttpMethod.Post, path, new { ids }, cancellation);
    }

    private async Task<JsonElement> SendAsync(HttpMethod method, string path, ReadOnlyMemory<byte> body, string type,
        string? expected, CancellationToken cancellation)
    {
        using var request = new HttpRequestMessage(method, new Uri("./" + path, UriKind.Relative));
        if (!body.IsEmpty)
            request.Content = new ReadOnlyMemoryContent(body) { Headers = { ContentType = new(type) } };
        if (_amazon is not null)
            await _amazon.SignAsync(request, new Uri(_http.BaseAddress!, request.RequestUri!), cancellation);
        try
        {
            using var response = await _http.SendAsync(request, cancellation);
            var json = Parse(await response.Content.ReadAsByteArrayAsync(cancellation));
            if (response.StatusCode == HttpStatusCode.RequestEntityTooLarge)
                throw new SinkRecordException("the document is larger than the server accepts");

            // The credentials may be missing only for a moment, and the next task looks for them again.
            if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                && _amazon?.Lack is { } lack)
                throw new SinkUnavailableException(lack.Message, lack);
            return (response.IsSuccessStatusCode && !json.TryGetProperty("error", out _))
                || (expected is not null && TypeOf(json) == expected)
                ? json : throw Failure((int)response.StatusCode, json);
        }
        catch (HttpRequestException e) when (e.InnerException is AuthenticationException)
        {
            throw new ConnectorException(
                $"the TLS handshake with the search server failed: {e.GetBaseException().Message}",
                $"check connection.url and {SearchProperties.Authorities}", e);
        }

        static JsonElement Parse(byte[] text)
        {
            try
            {
                if (JsonElement.Parse(text, new JsonDocumentOptions { MaxDepth = 256 })
                    is { ValueKind: JsonValueKind.Object } json)
                    return json;
            }
            catch (JsonException)
            {
                // A proxy responds with HTML. That must not be taken for the failure of a record.
            }
            return JsonElement.Parse("""{"error":"the response is not a JSON object"}""");
        }
    }
}
