using System.Net.Http.Headers;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Connect.Snapshots.Io;

/// <summary>
/// Posts notifications to an address, one after the other and beside the stream: a receiver that is slow or away holds
/// nothing up. What it has not taken after some tries is told and left out. Owned by one task.
/// </summary>
internal sealed class NotificationHook(ConnectorConfig config, Action<Notice> log)
{
    private const int MostWaiting = 1000;
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly HttpClient Client = new();
    private readonly Uri _url = new(config.String("notification.http.url"));
    private readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(config.Int("notification.http.timeout.ms"));
    private readonly int _retries = config.Int("notification.http.retries");
    private Task _last = Task.CompletedTask;
    private int _waiting;

    public void Post(byte[] json)
    {
        if (Volatile.Read(ref _waiting) >= MostWaiting)
        {
            log($"a notification is left out: {MostWaiting.As("most_waiting")} wait for {_url.Host.As("url_host")}");
            return;
        }
        Interlocked.Increment(ref _waiting);
        _last = PostAsync(_last, json);
    }

    private async Task PostAsync(Task before, byte[] json)
    {
        await before;
        for (var tries = 1; await RefusalAsync(json) is { } refusal; tries++)
        {
            if (tries > _retries)
            {
                log($"a notification is left out: {_url.Host.As("url_host")} has not taken it: "
                    + $"{refusal.As("refusal")}");
                break;
            }
            await Task.Delay(Pause);
        }
        Interlocked.Decrement(ref _waiting);
    }

    /// <summary>Why the notification was not taken; null if it was.</summary>
    private async Task<string?> RefusalAsync(byte[] json)
    {
        using var content = new ByteArrayContent(json);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        using var timeout = new CancellationTokenSource(_timeout);
        try
        {
            using var answer = await Client.PostAsync(_url, content, timeout.Token);
            return answer.IsSuccessStatusCode ? null : $"{(int)answer.StatusCode} {answer.ReasonPhrase}";
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            return e.Message;
        }
    }
}
