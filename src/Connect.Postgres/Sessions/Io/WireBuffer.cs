using System.Buffers.Binary;
using System.Text;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// Splits a byte stream into frames of PostgreSQL's protocol (version 3): type, length, body. Owned by one connection;
/// a body is valid until the next <see cref="FillAsync"/>.
/// </summary>
internal sealed class WireBuffer(Stream stream)
{
    private const int MaxFrame = 0x4000_0000; // PostgreSQL's own limit of a field is 1 GiB
    private const int Header = 5;
    private const int MinRead = 64 * 1024;
    private const int FirstSize = 256 * 1024;
    private const int MaxKept = 32 << 20; // the buffer of a larger frame is released after it
    private byte[] _buffer = new byte[FirstSize];
    private int _start;
    private int _end;
    private long _readEvents;

    /// <summary>Identifies the read that is waiting for bytes; null if there is none. Thread-safe.</summary>
    public long? PendingRead => Volatile.Read(ref _readEvents) is var events && events % 2 == 1 ? events : null;

    /// <summary>The reason the client shut the connection down; thrown at the end of the stream.</summary>
    public Exception? Aborted { get; set; }

    /// <summary>Returns the next buffered frame.</summary>
    /// <exception cref="PostgresServerException">The frame is a FATAL error, which no ReadyForQuery
    /// follows.</exception>
    public bool TryRead(out char type, out ReadOnlyMemory<byte> body)
    {
        type = default;
        body = default;
        if (_end - _start < Header)
            return false;
        var length = FrameLength();
        if (_end - _start - 1 < length)
            return false;
        type = (char)_buffer[_start];
        body = _buffer.AsMemory(_start + Header, length - 4);
        _start += length + 1;
        if (type == 'E' && ReplicationConnection.Error(body.Span) is { IsFatal: true } fatal)
            throw fatal;
        return true;
    }

    /// <summary>Whether a frame of this type has begun to arrive, and is the next one.</summary>
    public bool IsNext(char type) => _start < _end && _buffer[_start] == type;

    /// <summary>Waits for more bytes.</summary>
    public async ValueTask FillAsync(CancellationToken cancellation)
    {
        EnsureCapacity();
        Volatile.Write(ref _readEvents, _readEvents | 1);
        var read = await stream.ReadAsync(_buffer.AsMemory(_end), cancellation);
        Volatile.Write(ref _readEvents, _readEvents + 1);
        if (read == 0)
            throw Aborted ?? new EndOfStreamException("PostgreSQL closed the replication connection");
        _end += read;
    }

    public async ValueTask<(char Type, ReadOnlyMemory<byte> Body)> ReadAsync(CancellationToken cancellation)
    {
        char type;
        ReadOnlyMemory<byte> body;
        while (!TryRead(out type, out body))
            await FillAsync(cancellation);
        return (type, body);
    }

    public static string Text(ref ReadOnlySpan<byte> body)
    {
        var end = body.IndexOf((byte)0);
        var text = Encoding.UTF8.GetString(end < 0 ? body : body[..end]);
        body = end < 0 ? [] : body[(end + 1)..];
        return text;
    }

    private void EnsureCapacity()
    {
        if (_start == _end)
            _start = _end = 0;
        var needed = _end - _start < Header ? Header : FrameLength() + 1;
        var isOversized = _buffer.Length > MaxKept && Math.Max(needed, _end - _start) + MinRead <= FirstSize;
        if (!isOversized && _buffer.Length - _start >= needed && _buffer.Length - _end >= MinRead)
            return;
        var target = isOversized ? new byte[FirstSize]
            : needed + MinRead > _buffer.Length ? new byte[Math.Max(needed + MinRead, _buffer.Length * 2)]
            : _buffer;
        Buffer.BlockCopy(_buffer, _start, target, 0, _end - _start);
        _buffer = target;
        _end -= _start;
        _start = 0;
    }

    private int FrameLength()
    {
        var length = BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_start + 1));
        return length is >= 4 and <= MaxFrame
            ? length
            : throw new InvalidDataException($"PostgreSQL sent a frame of {length} bytes; check database.port");
    }
}
