using System.Net;
using System.Net.Sockets;
using System.Text;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// Forwards the loopback port that recorded connectors name to a server on a free port, so that their stored properties
/// stay as they are. Each recording has its own ports, below those of <see cref="FreePort"/>.
/// </summary>
internal sealed class RecordedPort(int number) : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, number);
    private readonly CancellationTokenSource _stop = new();
    private Task _accepting = Task.CompletedTask;
    private volatile Stall? _stall;

    public int Number => number;

    /// <summary>Waits while another run of the tests has the port.</summary>
    public async Task ForwardAsync(int serverPort)
    {
        await Poll.Until(() => Record.Exception(() => _listener.Start()) is null, () => $"port {number} is in use");
        _accepting = AcceptAsync(serverPort);
    }

    /// <summary>Stalls each new connection that sends a text in one direction, and waits for the first.</summary>
    public Task StallAsync(string text, bool towardsServer)
    {
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _stall = new Stall(Encoding.UTF8.GetBytes(text), towardsServer, reached);
        return reached.Task;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync(int serverPort)
    {
        while (true)
            _ = ConnectAsync(await _listener.AcceptTcpClientAsync(_stop.Token), serverPort);
    }

    private async Task ConnectAsync(TcpClient accepted, int serverPort)
    {
        using var client = accepted;
        using var server = new TcpClient();
        client.NoDelay = server.NoDelay = true;
        await server.ConnectAsync(IPAddress.Loopback, serverPort, _stop.Token);
        await Task.WhenAny(
            CopyAsync(client.GetStream(), server.GetStream(), towardsServer: true),
            CopyAsync(server.GetStream(), client.GetStream(), towardsServer: false));
    }

    private async Task CopyAsync(NetworkStream from, NetworkStream to, bool towardsServer)
    {
        var stall = _stall?.TowardsServer == towardsServer ? _stall : null;
        var buffer = new byte[1 << 16];
        while (await from.ReadAsync(buffer, _stop.Token) is > 0 and var length)
        {
            var received = buffer.AsMemory(0, length);
            if (stall is not null && received.Span.IndexOf(stall.Text) >= 0)
            {
                stall.Reached.TrySetResult();
                await from.CopyToAsync(Stream.Null, _stop.Token);
                return;
            }
            await to.WriteAsync(received, _stop.Token);
        }
    }

    private sealed record Stall(byte[] Text, bool TowardsServer, TaskCompletionSource Reached);
}
