using System.Net;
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
internal sealed record StoredDocument(long Version, Dictionary<string, Value>? Members);

/// <summary>The requests that OpenSearch and Elasticsearch have in common, to one node.</summary>
internal sealed class SearchClient : IDisposable
{
    private const int MaxResponseBytes = 512 << 20;
    private readonly HttpClient _http;
    private bool _refusesVectorOption;

    /// <summary>Takes a random node, so that a task that starts again after a failure gets to another.</summary>
    public SearchClient(SearchSettings settings)
    {
        var config = settings.Config;
        _http = NewClient(config);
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
            || TypeOf(holder) is "index_closed_exception" or "cluster_block_exception"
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
                        ? Documents.Members(JsonMarshal.GetRawUtf8Value(source).ToArray()) : null),
                null or "index_not_found_exception" => null,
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

    /// <summary>The UUIDs of the indices that a name or alias stands for.</summary>
    public async Task<List<string>> UuidsAsync(string index, CancellationToken cancellation)
    {
        var response = await SendAsync(HttpMethod.Get, $"{Uri.EscapeDataString(index)}/_settings/index.uuid", null,
            cancellation, "index_not_found_exception");
        return TypeOf(response) is not null ? [] : [.. response.EnumerateObject().Select(
            one => one.Value.GetProperty("settings").GetProperty("index").GetProperty("uuid").GetString()!)];
    }

    /// <summary>Creates an index unless it exists, and returns its UUID.</summary>
    public async Task<string> EnsureAsync(string index, object? definition, CancellationToken cancellation)
    {
        if (await UuidsAsync(index, cancellation) is [_, ..] uuids)
            return uuids.Min(StringComparer.Ordinal)!;
        await SendAsync(
            HttpMethod.Put, Uri.EscapeDataString(index), definition, cancellation, "resource_already_exists_exception");
        return (await UuidsAsync(index, cancellation)).FirstOrDefault()
            ?? throw new SinkUnavailableException($"index {index} is not ready");
    }

    /// <summary>Sends a refresh, count or search, whose result is wrong if a shard has failed.</summary>
    public async Task<JsonElement> QueryAsync(string path, object? body, CancellationToken cancellation)
    {
        var response = await SendAsync(HttpMethod.Post, path, body, cancellation, "search_phase_execution_exception");
        return TypeOf(response) is null && response.GetProperty("_shards").GetProperty("failed").GetInt32() == 0
            ? response : throw new SinkUnavailableException("not all shards of the index have responded");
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
        try
        {
            using var response = await _http.SendAsync(request, cancellation);
            var json = Parse(await response.Content.ReadAsByteArrayAsync(cancellation));
            if (response.StatusCode == HttpStatusCode.RequestEntityTooLarge)
                throw new SinkRecordException("the document is larger than the server accepts");
            return (response.IsSuccessStatusCode && !json.TryGetProperty("error", out _))
                || (expected is not null && TypeOf(json) == expected)
                ? json : throw Failure((int)response.StatusCode, json);
        }
        catch (HttpRequestException e) when (e.InnerException is AuthenticationException refused)
        {
            throw new ConnectorException($"the TLS handshake with the search server failed: {refused.Message}",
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
