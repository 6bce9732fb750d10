using System.Buffers;
using Millrace.Broker.Network;

namespace Millrace.Broker.Io.Logins;

/// <summary>
/// Copies bytes between a client and a broker in both directions, until either closes. Owned by the loop.
/// 1. A side is not read while the other has not taken what was read before.
/// 2. An idle pipe holds no buffer.
/// </summary>
/// <param name="client">The client's connection, not yet started.</param>
/// <param name="onClosed">Called once.</param>
internal sealed class RelayPipe(ITransport client, Action<RelayPipe> onClosed) : IDialListener
{
    private const int BufferBytes = 256 << 10;

    private IDisposable? _dialing;
    private ITimer? _deadline;
    private ITransport? _broker;
    private bool _isClosed;

    public void Open(ILoop loop, IDialer dialer, PeerAddress broker)
    {
        _deadline = loop.Schedule(loop.Steady + IConnectionLogin.TimeoutMs, Close);
        _dialing = dialer.Dial(loop, broker, attempt: 0, this);
    }

    public void OnConnected(ITransport transport)
    {
        (_dialing, _broker) = (null, transport);
        _deadline!.Cancel();
        var (near, far) = (new Side(this, client), new Side(this, transport));
        (near.Other, far.Other) = (far, near);
        try
        {
            transport.Start(far);
            client.Start(near);
        }
        catch (IOException)
        {
            Close(); // The client connects again.
        }
    }

    public void OnDialFailed(string reason, bool isRefused)
    {
        _dialing = null;
        Close();
    }

    public void Close()
    {
        if (_isClosed)
            return;
        _isClosed = true;
        _deadline?.Cancel();
        _dialing?.Dispose();
        _broker?.Close();
        client.Close();
        onClosed(this);
    }

    /// <summary>One connection, with the bytes that it has received and the other has yet to send.</summary>
    private sealed class Side(RelayPipe pipe, ITransport transport) : ITransportListener
    {
        private byte[]? _buffer;
        private int _start;
        private int _end;

        public Side Other { get; set; } = null!;

        private ITransport Transport => transport;

        public void OnReady(Readiness ready)
        {
            var isOpen = ((ready & Readiness.Writable) == 0 || Other.Forward())
                && ((ready & ~Readiness.Writable) == 0 || (_buffer is null ? Read() : (ready & Readiness.Gone) == 0));
            if (!isOpen)
            {
                pipe.Close();
                return;
            }

            Watch();
            Other.Watch();
        }

        private bool Read()
        {
            _buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
            var count = transport.Receive(_buffer);
            (_start, _end) = (0, Math.Max(count, 0));
            return Forward() && count is not (0 or ITransport.Failed);
        }

        /// <summary>Sends what the other side takes. Returns false if that is broken.</summary>
        private bool Forward()
        {
            while (_start < _end)
            {
                var sent = Other.Transport.Send(_buffer.AsSpan(_start.._end), more: false);
                if (sent < 0)
                    return sent == ITransport.WouldBlock;
                _start += sent;
            }

            if (_buffer is not null)
                ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = null;
            return true;
        }

        private void Watch() => transport.Watch((_buffer is null ? Readiness.Readable : Readiness.None)
            | (Other._buffer is null ? Readiness.None : Readiness.Writable));
    }
}
