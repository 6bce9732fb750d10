using System.Net.Http.Headers;
using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Cdc.Signals.Io;

/// <summary>
/// Posts notifications to a URL in order and in the background, so that a slow or unreachable receiver never blocks the
/// stream. A notification is logged and dropped when its retries run out. Owned by one task.
/// </summary>
internal sealed class NotificationHook(ConnectorConfig config, Action<Notice> log)
{
    private const int MaxQueued = 1000;
    private static readonly TimeSpan Backoff = TimeSpan.FromSeconds(1);
    private static readonly HttpOptions Options = new() { FollowsRedirects = true };
    private readonly HttpClient _http = config.Context.Http.CreateShared(Options);
    private readonly Uri _url = new(config[SnapshotProperties.NotificationHttpUrl]);
    private readonly TimeSpan _timeout =
        TimeSpan.FromMilliseconds(config[SnapshotProperties.NotificationHttpTimeoutMs]);
    private readonly int _retries = config[SnapshotProperties.NotificationHttpRetries];
    private Task _last = Task.CompletedTask;
    private int _waiting;

    public void Post(byte[] json)
    {
        if (Volatile.Read(ref _waiting) >= MaxQueued)
        {
            log($"dropped a notification: {MaxQueued.As("most_waiting")} are already queued for "
                + $"{_url.Host.As("url_host")}");
            return;
        }
        Interlocked.Increment(ref _waiting);
        _last = PostAsync(_last, json);
    }

    private async Task PostAsync(Task before, byte[] json)
    {
        await before;
        for (var tries = 1; await TryPostAsync(json) is { } refusal; tries++)
        {
            if (tries > _retries)
            {
                log($"dropped a notification: delivery to {_url.Host.As("url_host")} failed: "
                    + $"{refusal.As("refusal")}");
                break;
            }
            await Task.Delay(Backoff);
        }
        Interlocked.Decrement(ref _waiting);
    }

    /// <summary>Posts a notification once. Returns the error, or null on success.</summary>
    private async Task<string?> TryPostAsync(byte[] json)
    {
        using var content = new ByteArrayContent(json);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using var timeout = new CancellationTokenSource(_timeout);
        try
        {
            using var response = await _http.PostAsync(_url, content, timeout.Token);
            return response.IsSuccessStatusCode ? null : $"{(int)response.StatusCode} {response.ReasonPhrase}";
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return e.Message;
        }
    }
}
