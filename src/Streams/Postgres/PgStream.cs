using System.Buffers.Binary;
using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>Frames the messages of PostgreSQL's protocol 3.0. Output is kept until it is flushed.</summary>
public sealed class PgStream(Stream stream)
{
    /// <summary>The limit on a message before the login.</summary>
    public const int MaxStartupBytes = 10_000;

    public const int MaxMessageBytes = 4 << 20;

    private const int FlushBytes = 64 << 10;
    private const int MaxDiscardedBytes = 1 << 30;

    private readonly byte[] _header = new byte[5];
    private byte[] _output = new byte[1024];
    private int _length;
    private int _start;

    /// <summary>Whether a write has failed, so that the client may have a part of a message.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Whether enough output has gathered to be sent.</summary>
    internal bool IsFull => _length >= FlushBytes;

    private Stream Input => field ??= new BufferedStream(stream);

    /// <summary>Reads nothing beyond the message, so that no plaintext can be taken for a part of a TLS session.
    /// </summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<PgMessage> ReadStartupAsync(CancellationToken cancellation)
    {
        await stream.ReadExactlyAsync(_header.AsMemory(1), cancellation);
        var body = new byte[BodyLength(MaxStartupBytes)];
        await stream.ReadExactlyAsync(body, cancellation);
        return new PgMessage('\0', body);
    }

    /// <param name="types">The types of message that may come.</param>
    /// <param name="isLoggedIn">Whether large messages are accepted, and still larger ones skipped.</param>
    /// <exception cref="IOException">The connection has ended.</exception>
    /// <exception cref="SqlException">The stream is out of step, and the connection cannot continue.</exception>
    public async Task<PgMessage> ReadAsync(string types, bool isLoggedIn, CancellationToken cancellation)
    {
        await Input.ReadExactlyAsync(_header, cancellation);
        var type = types.Contains((char)_header[0]) ? (char)_header[0]
            : throw PgMessage.Violation($"invalid frontend message type {_header[0]}");
        var length = BodyLength(isLoggedIn ? MaxDiscardedBytes : MaxStartupBytes);
        var body = new byte[length > MaxMessageBytes ? FlushBytes : length];
        for (var left = length; left > 0; left -= body.Length)
            await Input.ReadExactlyAsync(body.AsMemory(0, Math.Min(left, body.Length)), cancellation);
        return new PgMessage(type, body) { IsTooLarge = length > MaxMessageBytes };
    }

    public async Task FlushAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        IsBroken = true;
        if (_length > 0)
            await stream.WriteAsync(_output.AsMemory(0, _length), cancellation);
        _length = 0;
        IsBroken = false;
        if (_output.Length > 2 * FlushBytes)
            _output = new byte[2 * FlushBytes];
    }

    public PgStream Begin(char type)
    {
        Byte(type);
        _start = BeginLength();
        return this;
    }

    public void End() => BinaryPrimitives.WriteInt32BigEndian(_output.AsSpan(_start), _length - _start);

    public PgStream Byte(int value)
    {
        Take(1)[0] = (byte)value;
        return this;
    }

    public PgStream Short(int value)
    {
        BinaryPrimitives.WriteInt16BigEndian(Take(2), (short)value);
        return this;
    }

    public PgStream Int(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(Take(4), value);
        return this;
    }

    public PgStream Long(long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(Take(8), value);
        return this;
    }

    public PgStream Bytes(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Take(bytes.Length));
        return this;
    }

    /// <summary>Writes a string without a terminator.</summary>
    public PgStream Utf8(string text)
    {
        Encoding.UTF8.GetBytes(text, Take(Encoding.UTF8.GetByteCount(text)));
        return this;
    }

    /// <summary>Writes a string and a zero byte. A zero inside, as a record may have, would end it early.</summary>
    public PgStream Text(string text) => Utf8(text.Replace('\0', '\uFFFD')).Byte(0);

    /// <summary>Writes an ErrorResponse or, for the severities NOTICE and WARNING, a NoticeResponse.</summary>
    /// <param name="position">The place in the query, in characters from 1; 0 for none.</param>
    public void Report(string severity, SqlException error, int position = 0)
    {
        Begin(severity is "NOTICE" or "WARNING" ? 'N' : 'E').Byte('S').Text(severity).Byte('V').Text(severity)
            .Byte('C').Text(error.State).Byte('M').Text(error.Message);
        if (error.Hint is not null)
            Byte('H').Text(error.Hint);
        if (position > 0)
            Byte('P').Text($"{position}");
        Byte(0).End();
    }

    /// <summary>Reserves the length of a value, for <see cref="EndLength"/>.</summary>
    internal int BeginLength() => Int(0)._length - 4;

    internal void EndLength(int at) => BinaryPrimitives.WriteInt32BigEndian(_output.AsSpan(at), _length - at - 4);

    /// <summary>Removes the message that is being written.</summary>
    internal void Abandon() => _length = _start - 1;

    private int BodyLength(int max) => BinaryPrimitives.ReadInt32BigEndian(_header.AsSpan(1)) is var length
        && length >= 4 && length - 4 <= max ? length - 4 : throw PgMessage.Violation("invalid message length");

    private Span<byte> Take(int count)
    {
        if (_output.Length - _length < count)
            Array.Resize(ref _output, Math.Max(checked(_length + count), _output.Length * 2));
        _length += count;
        return _output.AsSpan(_length - count, count);
    }
}
