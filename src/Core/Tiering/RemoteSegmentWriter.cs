using Millrace.Core.Log;
using Millrace.Core.Log.Cleaner;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Tiering;

/// <summary>
/// Builds a remote segment in memory, so that the uploaded bytes are the very ones that were verified, whatever becomes
/// of the local files. Dispose it after the upload has ended.
/// </summary>
/// <param name="cipher">Encrypts the batches; null stores them as they are given.</param>
internal sealed class RemoteSegmentWriter(
    Offset baseOffset, BatchCipher? cipher, Instant now, int chunkBytes = RemoteSegmentWriter.ChunkBytes)
    : ICleanedBatches, IRemoteContent, IDisposable
{
    /// <summary>The size at which callers end a segment.</summary>
    public const int MaxBytes = 32 << 20;

    public const int ChunkBytes = 4 << 20;

    private readonly List<Part> _parts = [];

    public Offset BaseOffset => baseOffset;

    public Offset EndOffset => _parts.Count == 0 ? baseOffset : _parts[^1].EndOffset;

    public Instant Created => now;

    public long Length => _parts.Count == 0 ? 0 : _parts[^1].Position + _parts[^1].Bytes.Length;

    public IReadOnlyList<RemoteChunk> Chunks =>
    [
        .. _parts.Select(it =>
            new RemoteChunk(it.BaseOffset, it.EndOffset, it.Position, it.Bytes.Length, it.MaxTimestamp, it.Crc)),
    ];

    /// <summary>Appends one batch.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        RecordBatch batch = RecordBatch.FromHeader(bytes);
        bool fits = _parts is [.., var last]
            && last.Bytes.Length + bytes.Length + EncryptedBatch.Overhead <= chunkBytes
            && batch.LastOffset - last.BaseOffset.Value < int.MaxValue / 2; // a reader indexes it with 32 bits
        if (!fits)
            _parts.Add(new Part(EndOffset, Length, new PooledBuffer(chunkBytes)));
        Part part = _parts[^1];
        int start = part.Bytes.Length;
        if (cipher is null)
            part.Bytes.Write(bytes);
        else
            cipher.Encrypt(bytes, part.Bytes, now);
        part.Crc = Crc32C.Append(part.Crc, part.Bytes.Span[start..]);
        part.EndOffset = new Offset(batch.LastOffset + 1);
        if (batch.Count > 0)
            part.MaxTimestamp = Math.Max(part.MaxTimestamp, batch.MaxTimestamp);
    }

    public void Read(long position, Span<byte> destination)
    {
        foreach (Part part in _parts)
        {
            int count = (int)Math.Min(destination.Length, part.Position + part.Bytes.Length - position);
            if (count <= 0)
                continue;
            part.Bytes.Span.Slice((int)(position - part.Position), count).CopyTo(destination);
            destination = destination[count..];
            position += count;
        }
    }

    public void Dispose() => _parts.ForEach(part => part.Bytes.Dispose());

    private sealed record Part(Offset BaseOffset, long Position, PooledBuffer Bytes)
    {
        public Offset EndOffset { get; set; }

        public long MaxTimestamp { get; set; } = RecordBatch.NoTimestamp;

        public uint Crc { get; set; }
    }
}
