using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;

namespace Millrace.Client.Connections;

/// <summary>The peer speaks a different protocol than configured; the message says what to change.</summary>
internal sealed class OtherProtocolException(string message, Exception? cause = null) : IOException(message, cause);

/// <summary>
/// Sends and receives Kafka's size-prefixed frames on a socket, with or without TLS. One thread may send while another
/// receives. It throws the exceptions of the socket.
/// </summary>
public sealed class FrameSocket(Socket socket) : IDisposable
{
    internal const string SetTls = "set security.protocol=SSL, or SASL_SSL to authenticate";
    private const int SizeBytes = sizeof(int);
    private const int MaxFrameBytes = 256 << 20;
    private const byte TlsAlert = 21;

    private SslStream? _tls;
    private byte[] _received = new byte[4096];
    private int _start;
    private int _end;

    /// <summary>Whether a whole frame is buffered, so that <see cref="Receive"/> returns without waiting.</summary>
    public bool HasFrame => _end - _start >= SizeBytes
        && _end - _start - SizeBytes >= BinaryPrimitives.ReadInt32BigEndian(_received.AsSpan(_start));

    /// <summary>Sends one or more frames, each with its size.</summary>
    public void Send(ReadOnlySpan<byte> frames)
    {
        if (_tls is not null)
        {
            _tls.Write(frames);
            return;
        }
        while (!frames.IsEmpty)
            frames = frames[socket.Send(frames)..];
    }

    /// <summary>Waits for the next frame and returns it without its size; valid until the next call.</summary>
    public Memory<byte> Receive()
    {
        Fill(SizeBytes);
        var length = LengthOf(_received.AsSpan(_start, SizeBytes));
        Fill(SizeBytes + length);
        var frame = _received.AsMemory(_start + SizeBytes, length);
        _start += SizeBytes + length;
        return frame;
    }

    /// <summary>Receives the next frame. Nothing may be buffered from an earlier call.</summary>
    /// <param name="allocate">Returns the memory for a frame of some length; by default a new array.</param>
    public async Task<Memory<byte>> ReceiveAsync(
        CancellationToken cancellation, Func<int, Memory<byte>>? allocate = null)
    {
        var size = new byte[SizeBytes];
        await FillAsync(size, cancellation);
        var length = LengthOf(size);
        var frame = allocate?.Invoke(length) ?? GC.AllocateUninitializedArray<byte>(length);
        await FillAsync(frame, cancellation);
        return frame;
    }

    /// <summary>Returns whether data, or the end of the stream, arrives within the time.</summary>
    public bool WaitForData(TimeSpan time) => HasFrame
        || (_tls is not null && _end > _start) // TLS may hold the rest of the frame, which the socket does not show.
        || socket.Poll(time, SelectMode.SelectRead);

    /// <summary>Closes the socket, which ends a wait on it. Safe to call from any thread.</summary>
    public void Abort() => socket.Dispose();

    public void Dispose()
    {
        socket.Dispose();
        _tls?.Dispose();
    }

    internal void StartTls(SslClientAuthenticationOptions options)
    {
        _tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
        _tls.AuthenticateAsClient(options);
    }

    private static int LengthOf(ReadOnlySpan<byte> size)
    {
        var length = BinaryPrimitives.ReadInt32BigEndian(size);
        return length is >= SizeBytes and <= MaxFrameBytes ? length : throw new OtherProtocolException(size switch
        {
            [(byte)'H', (byte)'T', (byte)'T', (byte)'P'] => "that port speaks HTTP; use the Kafka port, usually 9092",
            [TlsAlert, 3, ..] => $"its listener requires TLS: {SetTls}",
            _ => "the response is not Kafka's protocol; check that the port is a Kafka listener",
        });
    }

    private static int Counted(int read) =>
        read > 0 ? read : throw new EndOfStreamException("the broker closed the connection");

    /// <summary>Receives until this many bytes are buffered, compacting or growing the buffer if needed.</summary>
    private void Fill(int count)
    {
        if (_start == _end)
            _start = _end = 0;
        if (_start + count > _received.Length)
        {
            var target = count > _received.Length ? new byte[Math.Max(count, 2 * _received.Length)] : _received;
            Buffer.BlockCopy(_received, _start, target, 0, _end - _start);
            (_received, _start, _end) = (target, 0, _end - _start);
        }
        while (_end - _start < count)
            _end += Counted(_tls is null ? socket.Receive(_received.AsSpan(_end)) : _tls.Read(_received.AsSpan(_end)));
    }

    private async ValueTask FillAsync(Memory<byte> bytes, CancellationToken cancellation)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[Counted(_tls is null ? await socket.ReceiveAsync(bytes, cancellation)
                : await _tls.ReadAsync(bytes, cancellation))..];
        }
    }
}
