using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Millrace.Load.Table;

/// <summary>A loopback port that leads to another, as over a distance: bytes arrive later, at the full rate.</summary>
internal sealed class DelayedPort : IDisposable
{
    private const int PieceBytes = 64 << 10, MaxPieces = 256;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly int _destination;
    private readonly TimeSpan _oneWay;

    public DelayedPort(int destination, TimeSpan roundTrip)
    {
        (_destination, _oneWay) = (destination, roundTrip / 2);
        _listener.Start();
        _ = AcceptAsync(); // It ends with the listener.
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Dispose() => _listener.Dispose();

    private static async Task ReceiveAsync(Socket from, ChannelWriter<Piece> pieces)
    {
        var buffer = new byte[PieceBytes];
        try
        {
            while (await from.ReceiveAsync(buffer) is > 0 and var length)
                await pieces.WriteAsync(new Piece(buffer[..length], Stopwatch.GetTimestamp()));
        }
        finally
        {
            pieces.TryComplete();
        }
    }

    private async Task AcceptAsync()
    {
        while (true)
            _ = ServeAsync(await _listener.AcceptSocketAsync());
    }

    private async Task ServeAsync(Socket accepted)
    {
        using var client = accepted;
        using var server = new Socket(SocketType.Stream, ProtocolType.Tcp);
        (client.NoDelay, server.NoDelay) = (true, true);
        await server.ConnectAsync(IPAddress.Loopback, _destination);
        await Task.WhenAny(ForwardAsync(client, server), ForwardAsync(server, client));
    }

    private async Task ForwardAsync(Socket from, Socket to)
    {
        var pieces = Channel.CreateBounded<Piece>(MaxPieces);
        _ = ReceiveAsync(from, pieces.Writer);
        await foreach (var piece in pieces.Reader.ReadAllAsync())
        {
            if (_oneWay - Stopwatch.GetElapsedTime(piece.ReceivedAt) is { Ticks: > 0 } left)
                await Task.Delay((int)Math.Ceiling(left.TotalMilliseconds));
            await to.SendAsync(piece.Bytes);
        }
    }

    private sealed record Piece(byte[] Bytes, long ReceivedAt);
}
