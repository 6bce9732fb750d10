using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Millrace.Base;

namespace Millrace.Web.Sql;

/// <summary>
/// A socket with a thread of its own, which blocks in its reads and writes. A call from that thread completes before it
/// returns, and a call from another continues on it. So a statement that waits for nothing is received, run and
/// answered without a hand-off between threads, which would cost more than a lookup. One call runs at a time.
/// </summary>
internal sealed class ThreadSocketStream : NetworkStream
{
    /// <summary>Null ends the thread.</summary>
    private readonly BlockingCollection<Action?> _calls = [];
    private readonly Thread _thread;

    public ThreadSocketStream(Socket socket) : base(socket)
    {
        _thread = new Thread(() =>
        {
            while (_calls.Take() is { } call)
                call();
        })
        {
            IsBackground = true,
            Name = "SQL client",
        };
        _thread.UnsafeStart();
    }

    /// <summary>A cancelled read ends the input, and still lets the client be told why.</summary>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await new OwnThread(this);
        cancellationToken.ThrowIfCancellationRequested();
        using var waking = cancellationToken.UnsafeRegister(it => End(it, SocketShutdown.Receive), Socket);
        var count = buffer.IsEmpty ? 0 : Receive(buffer);
        cancellationToken.ThrowIfCancellationRequested();
        return count;
    }

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await new OwnThread(this);
        cancellationToken.ThrowIfCancellationRequested();
        using var waking = cancellationToken.UnsafeRegister(it => End(it, SocketShutdown.Both), Socket);
        Send(buffer);
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _calls.Add(null);
        base.Dispose(disposing);
    }

    private static void End(object? socket, SocketShutdown direction)
    {
        try
        {
            (socket as Socket)?.Shutdown(direction);
        }
        catch (SocketException)
        {
            // The connection is lost, which ends the call too.
        }
    }

    private int Receive(Memory<byte> buffer) => Read(buffer.Span);

    private void Send(ReadOnlyMemory<byte> buffer) => Write(buffer.Span);

    /// <summary>Awaiting it continues on the stream's thread.</summary>
    private readonly struct OwnThread(ThreadSocketStream stream) : INotifyCompletion
    {
        public bool IsCompleted => Thread.CurrentThread == stream._thread;

        public OwnThread GetAwaiter() => this;

        public void OnCompleted(Action continuation) => stream._calls.Add(continuation);

        public void GetResult() => Invariant.That(IsCompleted);
    }
}
