using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Objects;

internal enum StoreFault
{
    None,

    /// <summary>A 503, and the request has no effect.</summary>
    Throttled,

    /// <summary>The request takes effect, and gets a 500.</summary>
    Failed,

    /// <summary>The request takes effect, and its connection is reset.</summary>
    Reset,

    /// <summary>The connection ends in the middle of the response's body.</summary>
    Cut,

    Delayed,

    /// <summary>The response stops in its middle, and the connection stays open.</summary>
    Stalled,
}

/// <summary>An HTTPS proxy with a private CA in front of a real store. It spoils requests and responses.</summary>
internal sealed class StoreProxy(ObjectServer store) : IAsyncDisposable
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    private readonly TestCertificates _certificates = new();
    private readonly HttpClient _http = new();
    private readonly Uri _store = new(store.Properties["store.url"]);
    private readonly int _port = FreePort.Next();
    private readonly Lock _gate = new();
    private WebApplication? _server;

    /// <summary>Chooses the fault of each request, one at a time.</summary>
    public Func<HttpRequest, StoreFault> Faults { get; set; } = _ => StoreFault.None;

    /// <summary>May change a request. Returns the status with which it is refused, or null.</summary>
    public Func<HttpRequest, HttpStatusCode?> Dialect { get; set; } = _ => null;

    /// <summary>May change the body of a response, but not its length.</summary>
    public Func<byte[], byte[]> Rewrite { get; set; } = body => body;

    public string CaFile => _certificates.CaFile;

    public Dictionary<string, string> Properties => new(store.Properties)
    {
        ["store.url"] = $"https://127.0.0.1:{_port}{_store.AbsolutePath.TrimEnd('/')}",
        ["store.ssl.truststore.location"] = CaFile,
    };

    /// <summary>Spoils half of the new requests.</summary>
    public static Func<HttpRequest, StoreFault> Seeded(int seed)
    {
        var random = new Random(seed);
        return Once(() => random.Next(2) == 0 ? StoreFault.None
            : (StoreFault)random.Next((int)StoreFault.Throttled, (int)StoreFault.Stalled));
    }

    /// <summary>Spoils no request twice, so that no call uses up its attempts by chance.</summary>
    public static Func<HttpRequest, StoreFault> Once(Func<StoreFault> next)
    {
        var spoiled = new HashSet<string>();
        return request =>
        {
            var call = string.Join(' ', request.Method, request.Path, request.QueryString, request.ContentLength,
                request.Headers.IfMatch, request.Headers.Range, request.Headers["x-ms-range"]);
            var fault = spoiled.Contains(call) ? StoreFault.None : next();
            if (fault != StoreFault.None)
                spoiled.Add(call);
            return fault;
        };
    }

    public Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options =>
            options.Listen(IPAddress.Loopback, _port, port => port.UseHttps(_certificates.Server("CN=store"))));
        _server = builder.Build();
        _server.Run(ServeAsync);
        return _server.StartAsync(TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.StopAsync(new CancellationToken(canceled: true));
            await _server.DisposeAsync();
        }
        _http.Dispose();
        _certificates.Dispose();
    }

    private static async Task HoldAsync(TimeSpan time, CancellationToken aborted)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync(aborted);
    }

    private static Task RefuseAsync(HttpContext context, HttpStatusCode status)
    {
        (context.Response.StatusCode, context.Response.ContentType) = ((int)status, "application/xml");
        return context.Response.WriteAsync(
            $"<Error><Code>{status}</Code><Message>injected</Message></Error>", context.RequestAborted);
    }

    private async Task RelayAsync(HttpContext context, HttpResponseMessage response, StoreFault fault)
    {
        var body = Rewrite(await response.Content.ReadAsByteArrayAsync(context.RequestAborted));
        context.Response.StatusCode = (int)response.StatusCode;
        foreach (var (name, values) in response.Headers.NonValidated.Concat(response.Content.Headers.NonValidated))
        {
            if (name is not ("Transfer-Encoding" or "Connection"))
                context.Response.Headers[name] = values.ToString();
        }
        if (body.Length > 0)
        {
            // Kestrel closes the connection after a body that is too short.
            context.Response.ContentLength = body.Length;
            var sent = fault is StoreFault.Cut or StoreFault.Stalled ? body.Length / 2 : body.Length;
            await context.Response.Body.WriteAsync(body.AsMemory(0, sent), context.RequestAborted);
        }
        if (fault == StoreFault.Stalled)
            await HoldAsync(Timeout.InfiniteTimeSpan, context.RequestAborted);
    }

    private async Task ServeAsync(HttpContext context)
    {
        var body = await BinaryData.FromStreamAsync(context.Request.Body, context.RequestAborted);
        StoreFault fault;
        lock (_gate)
            fault = Faults(context.Request);
        var refusal = fault == StoreFault.Throttled ? HttpStatusCode.ServiceUnavailable : Dialect(context.Request);
        if (refusal is { } status)
        {
            await RefuseAsync(context, status);
            return;
        }
        if (fault == StoreFault.Delayed)
            await HoldAsync(Delay, context.RequestAborted);
        using var response = await ForwardAsync(context, body);
        if (fault == StoreFault.Failed)
            await RefuseAsync(context, HttpStatusCode.InternalServerError);
        else if (fault == StoreFault.Reset)
            context.Abort();
        else
            await RelayAsync(context, response, fault);
    }

    /// <summary>Keeps the path and the headers as they were signed.</summary>
    private async Task<HttpResponseMessage> ForwardAsync(HttpContext context, BinaryData body)
    {
        var path = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
        using var request = new HttpRequestMessage(
            new HttpMethod(context.Request.Method), new Uri(_store, path + context.Request.QueryString.Value));
        request.Content = context.Request.ContentLength is null ? null : new ReadOnlyMemoryContent(body.ToMemory());
        foreach (var (name, value) in context.Request.Headers.Where(header => header.Key != "Expect"))
        {
            if (!request.Headers.TryAddWithoutValidation(name, value.ToString()))
                request.Content?.Headers.TryAddWithoutValidation(name, value.ToString());
        }
        request.Headers.ConnectionClose = true;
        return await _http.SendAsync(request, context.RequestAborted);
    }
}
