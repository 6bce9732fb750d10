using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>A cloud service's stand-in on loopback. It handles one request at a time, and a kill keeps its data.
/// </summary>
internal abstract class FakeCloud : IAsyncDisposable
{
    private static readonly byte[] KeyBytes = NewKey();
    private readonly int _port = FreePort.Next();
    private WebApplication? _server;

    /// <summary>The only key that the service accepts.</summary>
    public static string PrivateKey { get; } = PemEncoding.WriteString("PRIVATE KEY", KeyBytes);

    public Lock Gate { get; } = new();

    public string Url => $"http://127.0.0.1:{_port}";

    /// <summary>The next request whose path or body contains this text takes effect, but gets a 503.</summary>
    public string? LoseResponseTo { get; set; }

    /// <summary>While it is set, a proxy responds with a bare 404 to the requests whose path contains this text.
    /// </summary>
    public string? Unrouted { get; set; }

    /// <summary>The connector's properties for this service.</summary>
    public abstract Dictionary<string, string> Properties { get; }

    public static RSA Key()
    {
        var key = RSA.Create();
        key.ImportPkcs8PrivateKey(KeyBytes, out _);
        return key;
    }

    public async Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, _port));
        _server = builder.Build();
        _server.Run(ServeAsync);
        await _server.StartAsync(TestContext.Current.CancellationToken);
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is not { } server)
            return;
        await server.StopAsync(new CancellationToken(canceled: true));
        await server.DisposeAsync();
    }

    /// <summary>Returns the claims of a JWT that is signed with the key and has not expired.</summary>
    protected static JsonNode? Claims(string jwt)
    {
        using var key = Key();
        return jwt.Split('.') is [var header, var payload, var signature]
            && key.VerifyData(Encoding.ASCII.GetBytes($"{header}.{payload}"), Base64Url.DecodeFromChars(signature),
                HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            && JsonNode.Parse(Base64Url.DecodeFromChars(payload)) is { } claims
            && (long)claims["exp"]! > DateTimeOffset.UtcNow.ToUnixTimeSeconds() ? claims : null;
    }

    protected abstract (int Status, JsonNode Body) Handle(HttpRequest request, string body);

    private static byte[] NewKey()
    {
        using var key = RSA.Create(2048);
        return key.ExportPkcs8PrivateKey();
    }

    private async Task ServeAsync(HttpContext context)
    {
        if (Unrouted is { } part && context.Request.Path.Value!.Contains(part, StringComparison.Ordinal))
        {
            context.Response.StatusCode = 404;
            return;
        }
        using var reader = new StreamReader(context.Request.Body);
        var body = await reader.ReadToEndAsync(context.RequestAborted);
        string text;
        lock (Gate)
        {
            var (status, response) = Handle(context.Request, body);
            (context.Response.StatusCode, text) = (status, response.ToJsonString());
            if (LoseResponseTo is { } mark
                && (context.Request.Path.Value + body).Contains(mark, StringComparison.Ordinal))
                (context.Response.StatusCode, text, LoseResponseTo) = (503, "", null);
        }
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(text, context.RequestAborted);
    }
}
