using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;

namespace Millrace.Web;

/// <summary>
/// Holds the HTTP port while the broker recovers its logs, if that takes long: the process is alive, and not ready.
/// Disposed before <see cref="WebServer"/> takes the port.
/// </summary>
public sealed class StartingServer : IDisposable
{
    /// <summary>A start in order is over by then, and has not paid for a second server.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _isStarted = new();
    private readonly Thread _thread; // not the pool: a start in order is not to wait for that to begin

    public StartingServer(IPEndPoint address)
    {
        _thread = new Thread(() =>
        {
            if (!_isStarted.Token.WaitHandle.WaitOne(Patience))
                ServeAsync(address).GetAwaiter().GetResult();
        });
        _thread.Start();
    }

    public void Dispose()
    {
        _isStarted.Cancel();
        _thread.Join();
        _isStarted.Dispose();
    }

    private async Task ServeAsync(IPEndPoint address)
    {
        try
        {
            await using var application = WebServer.Build(address);
            application.MapGet("/livez", () => Health.Answer(null));
            application.MapFallback(() => Health.Answer("The broker is starting: it recovers its logs."));
            await application.StartAsync(_isStarted.Token);
            await Task.Delay(Timeout.Infinite, _isStarted.Token);
        }
        catch (OperationCanceledException)
        {
            // It is started.
        }
        catch (Exception taken) when (taken is IOException or SocketException)
        {
            // The address can't be had, which the server that comes next tells.
        }
    }
}
