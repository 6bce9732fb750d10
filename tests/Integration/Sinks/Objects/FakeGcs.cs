using System.Buffers.Binary;
using System.IO.Compression;
using System.Net;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>
/// A stand-in for Google Cloud Storage, written from the description of its JSON API: tokens, resumable uploads,
/// generations, checksums, lists, ranges and deletes. It has one bucket, and knows nothing of IAM or quotas.
/// </summary>
internal sealed class FakeGcs : ObjectServer
{
    private const string Objects = "/storage/v1/b/lake/o";
    private readonly int _port = FreePort.Next();
    private readonly SortedDictionary<string, (byte[] Content, long Generation)> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (string Name, string? Generation, List<byte> Content)> _uploads = [];
    private readonly Lock _gate = new();
    private long _generation;
    private WebApplication? _server;

    public override Dictionary<string, string> Properties
    {
        get
        {
            using var rsa = RSA.Create(2048);
            return new()
            {
                ["connector.class"] = "io.confluent.connect.gcs.GcsSinkConnector",
                ["store.url"] = Url,
                ["gcs.bucket.name"] = "lake",
                ["gcs.credentials.json"] = JsonSerializer.Serialize(new
                {
                    type = "service_account",
                    client_email = "sink@test.invalid",
                    private_key = rsa.ExportPkcs8PrivateKeyPem(),
                    token_uri = $"{Url}/token",
                }),
            };
        }
    }

    /// <summary>Whether the next write that replaces an object by its generation gets the status 429.</summary>
    public bool LimitsNextReplace { get; set; }

    private string Url => $"http://127.0.0.1:{_port}";

    public override IAsyncEnumerable<(string Key, byte[] Content)> ReadAsync(string prefix)
    {
        lock (_gate)
            return _objects.Where(pair => pair.Key.StartsWith(prefix, StringComparison.Ordinal))
                .Select(pair => (pair.Key, pair.Value.Content)).ToList().ToAsyncEnumerable();
    }

    public override Task WriteAsync(string key, string content)
    {
        lock (_gate)
            _objects[key] = (Encoding.UTF8.GetBytes(content), ++_generation);
        return Task.CompletedTask;
    }

    public override Task BootAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, _port));
        _server = builder.Build();
        _server.Run(ServeAsync);
        return _server.StartAsync(Cancellation);
    }

    public override async Task KillAsync()
    {
        if (_server is null)
            return;
        await _server.StopAsync(new CancellationToken(canceled: true));
        await _server.DisposeAsync();
        _server = null;
    }

    private static (int, object) Error(int status) =>
        (status, new { error = new { code = status, message = "refused" } });

    private static string Checksum(byte[] content)
    {
        var bytes = new byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, ~content.Aggregate(~0u, BitOperations.Crc32C));
        return Convert.ToBase64String(bytes);
    }

    private async Task ServeAsync(HttpContext context)
    {
        await using var body = context.Request.Headers.ContentEncoding == "gzip"
            ? new GZipStream(context.Request.Body, CompressionMode.Decompress) : context.Request.Body;
        var content = (await BinaryData.FromStreamAsync(body, context.RequestAborted)).ToArray();
        object result;
        lock (_gate)
            (context.Response.StatusCode, result) = Respond(context, content);
        context.Response.ContentType = "application/json";
        if (context.Response.StatusCode != 204)
            await context.Response.Body.WriteAsync(
                result as byte[] ?? JsonSerializer.SerializeToUtf8Bytes(result), context.RequestAborted);
    }

    private (int Status, object Body) Respond(HttpContext context, byte[] content)
    {
        var (request, path) = (context.Request, context.Features.Get<IHttpRequestFeature>()!.RawTarget.Split('?')[0]);
        if (path == "/token")
            return (200, new { access_token = "token", token_type = "Bearer", expires_in = 3600 });
        if (_uploads.TryGetValue(path, out var upload))
        {
            upload.Content.AddRange(content);
            if (!$"{request.Headers.ContentRange}".EndsWith($"/{upload.Content.Count}", StringComparison.Ordinal))
            {
                context.Response.Headers.Range = $"bytes=0-{upload.Content.Count - 1}";
                return (308, new { });
            }
            _uploads.Remove(path);
            if (LimitsNextReplace && upload.Generation is not (null or "0"))
            {
                LimitsNextReplace = false;
                return Error(429);
            }
            if (upload.Generation is { } wanted && wanted != $"{_objects.GetValueOrDefault(upload.Name).Generation}")
                return Error(412);
            _objects[upload.Name] = ([.. upload.Content], ++_generation);
            return (200, Describe(upload.Name));
        }
        if (!request.Headers.Authorization.ToString().StartsWith("Bearer ", StringComparison.Ordinal))
            return Error(401);
        if (path == "/upload" + Objects && request.Query["uploadType"] == "resumable")
        {
            var session = $"/sessions/{Guid.NewGuid():N}";
            _uploads[session] = ((string)JsonNode.Parse(content)!["name"]!, request.Query["ifGenerationMatch"], []);
            context.Response.Headers.Location = Url + session;
            return (200, new { });
        }
        if (path == Objects)
            return (200, List(request.Query));
        if (path.Split(Objects + "/") is not [_, var escaped] || Uri.UnescapeDataString(escaped) is not { } name
            || !_objects.TryGetValue(name, out var stored))
            return Error(404);
        if (request.Method == "DELETE")
            return (204, _objects.Remove(name));
        context.Response.Headers["x-goog-hash"] = $"crc32c={Checksum(stored.Content)}";
        if (request.GetTypedHeaders().Range?.Ranges.Single() is { From: { } from, To: { } to })
            return from >= stored.Content.Length ? Error(416)
                : (206, stored.Content[(int)from..(int)Math.Min(to + 1, stored.Content.Length)]);
        return (200, request.Query["alt"] == "media" ? stored.Content : Describe(name));
    }

    private object List(IQueryCollection query)
    {
        var limit = int.Parse(query["maxResults"].SingleOrDefault() ?? "1000");
        var names = _objects.Keys.Where(name => name.StartsWith($"{query["prefix"]}", StringComparison.Ordinal)
            && string.CompareOrdinal(name, query["pageToken"]) >= 0).ToList();
        return new
        {
            kind = "storage#objects",
            items = names.Take(limit).Select(Describe).ToList(),
            nextPageToken = names.ElementAtOrDefault(limit),
        };
    }

    private object Describe(string name) => new
    {
        name,
        bucket = "lake",
        generation = $"{_objects[name].Generation}",
        size = $"{_objects[name].Content.Length}",
        crc32c = Checksum(_objects[name].Content),
    };
}
