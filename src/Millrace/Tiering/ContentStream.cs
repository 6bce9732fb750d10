using Millrace.Core.Tiering;

namespace Millrace.Tiering;

/// <summary>An upload's content as the stream that SDKs take. Once it is disposed, the content is not read again,
/// although a cancelled request may still be running.</summary>
internal sealed class ContentStream(IRemoteContent content, CancellationToken cancellation) : Stream
{
    private readonly Lock _gate = new();
    private bool _isDisposed;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length { get; } = content.Length;

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            cancellation.ThrowIfCancellationRequested();
            var count = (int)Math.Clamp(Length - Position, 0, buffer.Length);
            try
            {
                if (count > 0)
                    content.Read(Position, buffer[..count]);
            }
            catch (IOException unreadable)
            {
                // The store would take an IOException for the network's, and repeat the upload.
                throw new InvalidDataException(unreadable.Message);
            }
            Position += count;
            return count;
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(Read(buffer.Span));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override long Seek(long offset, SeekOrigin origin) => Position = offset + origin switch
    {
        SeekOrigin.Begin => 0,
        SeekOrigin.Current => Position,
        _ => Length,
    };

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        lock (_gate)
            _isDisposed = true;
        base.Dispose(disposing);
    }
}
