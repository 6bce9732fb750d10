using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Journal;

/// <summary>The numbers are stored.</summary>
internal enum FrameKind
{
    /// <summary>Entries of a transaction that continues.</summary>
    Part = 0,

    /// <summary>The last entries of a transaction.</summary>
    Commit = 1,

    /// <summary>A new writer begins. The frames since the last commit are void.</summary>
    Opening = 2,
}

/// <summary>What a frame says about its place in the journal.</summary>
/// <param name="Offset">The offset that it was written for. At any other it is void.</param>
/// <param name="Link">The <see cref="JournalFrame.Name"/> of the frame before it, which shows any hole.</param>
/// <param name="Commit">The offset of the last commit up to this frame; -1 if there is none.</param>
/// <param name="Checkpoint">The offset from which that commit can be decoded.</param>
internal readonly record struct FrameHeader(FrameKind Kind, long Offset, uint Link, long Commit, long Checkpoint);

/// <summary>An authentic record of a journal.</summary>
/// <param name="Name">The first bytes of its tag.</param>
internal sealed record JournalFrame(FrameHeader Header, uint Name, DateTimeOffset Time, ReadOnlyMemory<byte> Body);

/// <summary>Writes and checks the tags by which only the capture's own records count. Owned by one task.</summary>
internal sealed class FrameSeal(string secret, string topic) : IDisposable
{
    /// <summary>The version of frames that have only events, which release 0.5.0 reads.</summary>
    public const int EventsVersion = 1;

    /// <summary>The version of frames that may have rows.</summary>
    public const int RowsVersion = 2;

    /// <summary>
    /// The same with a nonce, and a tag of AES-GMAC, which takes a third of the time. Release 0.5.0 would take such a
    /// frame for a stranger's, so each batch begins with one that it can refuse.
    /// </summary>
    private const int QuickVersion = 3;

    private const int TagBytes = 12, NonceBytes = 12, GmacBytes = 16;
    private const int NonceAt = TagBytes + 1;

    private readonly WireOutput _record = new();
    private readonly IncrementalHash _hmac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, KeyOf(secret, topic));
    private readonly AesGcm _gmac = new(KeyOf(secret, $"{topic} gmac"), GmacBytes);

    /// <summary>Counts up from a random value, so that no two writers use the same.</summary>
    private readonly byte[] _nonce = RandomNumberGenerator.GetBytes(NonceBytes);

    /// <summary>The version of the frames that are sealed.</summary>
    public int Version { get; set; } = EventsVersion;

    public static uint NameOf(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt32LittleEndian(record);

    /// <summary>Returns a record's value, which is valid until the next call.</summary>
    /// <param name="followsRows">Whether its batch has an earlier frame of <see cref="RowsVersion"/>.</param>
    public ReadOnlySpan<byte> Seal(in FrameHeader header, ReadOnlySpan<byte> body, bool followsRows = false)
    {
        _record.Length = TagBytes;
        _record.Varint((ulong)(followsRows ? QuickVersion : Version));
        if (followsRows)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(
                _nonce, unchecked(BinaryPrimitives.ReadUInt64LittleEndian(_nonce) + 1));
            _record.Raw(_nonce);
        }
        _record.Varint((ulong)header.Kind);
        _record.Varint((ulong)header.Offset);
        _record.Fixed32(header.Link);
        _record.Varint((ulong)(header.Offset - header.Commit));
        _record.Varint((ulong)(header.Commit - header.Checkpoint));
        _record.Raw(body);
        var record = _record.Written.AsSpan();
        TagOf(record, stackalloc byte[HMACSHA256.HashSizeInBytes]).CopyTo(record);
        return record;
    }

    /// <summary>Returns null unless the record was sealed with this secret, for this topic.</summary>
    /// <exception cref="NotSupportedException">A later release has written it.</exception>
    public JournalFrame? Open(ReadOnlyMemory<byte> record, DateTimeOffset time)
    {
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        if (record.Length <= TagBytes
            || !CryptographicOperations.FixedTimeEquals(TagOf(record.Span, hash), record.Span[..TagBytes]))
            return null;
        var input = new PayloadReader(record[TagBytes..]);
        var version = input.Varint();
        if (version == QuickVersion)
            input.Take(NonceBytes);
        else if (version is not (EventsVersion or RowsVersion))
            throw new NotSupportedException($"the journal {topic} has format {version}, which needs a later release");
        var kind = (FrameKind)input.Varint();
        var offset = (long)input.Varint();
        var link = (uint)input.Fixed32();
        var commit = offset - (long)input.Varint();
        var checkpoint = commit - (long)input.Varint();
        return new JournalFrame(new(kind, offset, link, commit, checkpoint), NameOf(record.Span), time, input.Rest);
    }

    public void Dispose()
    {
        _hmac.Dispose();
        _gmac.Dispose();
    }

    private static byte[] KeyOf(string secret, string purpose) =>
        HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), Encoding.UTF8.GetBytes(purpose));

    private Span<byte> TagOf(ReadOnlySpan<byte> record, Span<byte> hash)
    {
        if (record[TagBytes] == QuickVersion && record.Length > NonceAt + NonceBytes)
        {
            _gmac.Encrypt(record.Slice(NonceAt, NonceBytes), [], [], hash[..GmacBytes], record[TagBytes..]);
        }
        else
        {
            _hmac.AppendData(record[TagBytes..]);
            _hmac.GetHashAndReset(hash);
        }
        return hash[..TagBytes];
    }
}
