using System.Buffers.Binary;
using System.Security.Cryptography;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>
/// The stored form of an encrypted batch. It is a batch of format 2 with the undefined codec 7 and a valid checksum, so
/// recovery, indexes, retention and truncation need no key. The record section is:
/// <code>
/// data key id (4) | salt (16) | counter (8) | original checksum (4) | original codec (1) | ciphertext | tag (16)
/// </code>
/// The tag also covers the header, except for the leader epoch, which Kafka's checksum leaves out too.
/// </summary>
internal static class EncryptedBatch
{
    /// <summary>The number of bytes that encryption adds to a batch.</summary>
    public const int Overhead = CiphertextAt - RecordBatch.HeaderSize + TagSize;
    public const int TagSize = 16;
    public const int KeyIdAt = RecordBatch.HeaderSize;

    private const int Codec = 7;
    private const int LengthAt = 8;
    private const int CrcAt = 17;
    private const int AttributesAt = 21;
    private const int CodecAt = AttributesAt + 1;
    private const int SaltAt = KeyIdAt + 4;
    private const int CounterAt = SaltAt + 16;
    private const int PlainCrcAt = CounterAt + 8;
    private const int PlainCodecAt = PlainCrcAt + 4;
    private const int CiphertextAt = PlainCodecAt + 1;
    private const int NonceSize = 12;
    private const int CoveredSize = sizeof(long) + CiphertextAt - AttributesAt;

    public static bool Is(scoped in RecordBatch header) =>
        (int)header.Compression == Codec && header.SizeInBytes >= RecordBatch.HeaderSize + Overhead;

    /// <summary>Transaction markers stay readable, because recovery reads them. They hold no user data.</summary>
    public static bool AppliesTo(scoped in RecordBatch header) =>
        !header.IsControl && header.SizeInBytes > RecordBatch.HeaderSize;

    /// <summary>The size of a stored batch as clients get it.</summary>
    public static int PlainSize(scoped in RecordBatch header) => header.SizeInBytes - (Is(header) ? Overhead : 0);

    /// <summary>The checksum of a whole stored batch as clients get it, which is the same on every replica.</summary>
    public static uint PlainCrc(scoped in RecordBatch batch) =>
        Is(batch) ? BinaryPrimitives.ReadUInt32BigEndian(batch.Bytes[PlainCrcAt..]) : batch.Crc;

    public static uint KeyId(ReadOnlySpan<byte> stored) => BinaryPrimitives.ReadUInt32BigEndian(stored[KeyIdAt..]);

    public static UInt128 Salt(ReadOnlySpan<byte> stored) => BinaryPrimitives.ReadUInt128BigEndian(stored[SaltAt..]);

    /// <summary>Encrypts a batch into <paramref name="stored"/>, which is longer by <see cref="Overhead"/>.</summary>
    public static void Encrypt(
        ReadOnlySpan<byte> plain, Span<byte> stored, AesGcm aes, uint keyId, UInt128 salt, long counter)
    {
        CopyHeader(plain, stored, Codec);
        BinaryPrimitives.WriteUInt32BigEndian(stored[KeyIdAt..], keyId);
        BinaryPrimitives.WriteUInt128BigEndian(stored[SaltAt..], salt);
        BinaryPrimitives.WriteInt64BigEndian(stored[CounterAt..], counter);
        plain[CrcAt..AttributesAt].CopyTo(stored[PlainCrcAt..]);
        stored[PlainCodecAt] = (byte)(plain[CodecAt] & Codec);
        aes.Encrypt(
            Nonce(stored, stackalloc byte[NonceSize]), plain[RecordBatch.HeaderSize..], stored[CiphertextAt..^TagSize],
            stored[^TagSize..], Covered(stored, stackalloc byte[CoveredSize]));
        RecordBatchHeader.UpdateCrc(stored);
    }

    /// <summary>Restores the batch byte for byte. Returns false if it was altered.</summary>
    public static bool TryDecrypt(ReadOnlySpan<byte> stored, Span<byte> plain, AesGcm aes)
    {
        try
        {
            aes.Decrypt(
                Nonce(stored, stackalloc byte[NonceSize]), stored[CiphertextAt..^TagSize], stored[^TagSize..],
                plain[RecordBatch.HeaderSize..], Covered(stored, stackalloc byte[CoveredSize]));
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }

        CopyHeader(stored, plain, stored[PlainCodecAt]);
        stored[PlainCrcAt..PlainCodecAt].CopyTo(plain[CrcAt..]);
        return true;
    }

    private static void CopyHeader(ReadOnlySpan<byte> from, Span<byte> to, int codec)
    {
        from[..RecordBatch.HeaderSize].CopyTo(to);
        BinaryPrimitives.WriteInt32BigEndian(to[LengthAt..], to.Length - RecordBatch.Overhead);
        to[CodecAt] = (byte)((to[CodecAt] & ~Codec) | codec);
    }

    private static Span<byte> Nonce(ReadOnlySpan<byte> stored, Span<byte> nonce)
    {
        nonce.Clear();
        stored[CounterAt..PlainCrcAt].CopyTo(nonce);
        return nonce;
    }

    private static Span<byte> Covered(ReadOnlySpan<byte> stored, Span<byte> covered)
    {
        stored[..sizeof(long)].CopyTo(covered);
        stored[AttributesAt..CiphertextAt].CopyTo(covered[sizeof(long)..]);
        return covered;
    }
}
