using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Millrace.Connect.Io;

/// <summary>
/// An unlinked file of blocks. They are encrypted with a key that only this object has, so what stays in the disk's
/// free space is unreadable. Owned by one task.
/// A block on disk is: nonce, ciphertext, tag. The nonce counts the writes, so a rewritten block gets a new one.
/// </summary>
internal sealed class ScratchBlocks : IDisposable
{
    public const int Overhead = NonceSize + TagSize;

    private const int NonceSize = 12;
    private const int TagSize = 16;

    private readonly SafeFileHandle _file;
    private readonly int _storedSize;
    private AesGcm? _aes;
    private byte[]? _stored;
    private long _loaded = -1; // the block that _stored holds decrypted
    private long _writes;

    /// <param name="directory">Where the file is. It is created if necessary.</param>
    public ScratchBlocks(string directory, int blockSize)
    {
        Directory.CreateDirectory(directory);
        var path = Path.Combine(directory, $"transaction-{Guid.NewGuid():N}.spool");
        _file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete);
        _storedSize = blockSize + Overhead;
        File.Delete(path);
    }

    /// <param name="bytes">A whole block, which may be the one that <see cref="Load"/> has returned.</param>
    public void Store(long block, ReadOnlySpan<byte> bytes)
    {
        _aes ??= new AesGcm(RandomNumberGenerator.GetBytes(32), TagSize);
        var stored = (_stored ??= new byte[_storedSize]).AsSpan();
        _loaded = -1;
        BinaryPrimitives.WriteInt64LittleEndian(stored, ++_writes);
        _aes.Encrypt(stored[..NonceSize], bytes, stored[NonceSize..^TagSize], stored[^TagSize..]);
        RandomAccess.Write(_file, stored, block * _storedSize);
    }

    /// <summary>Returns a stored block, which is valid until the next call.</summary>
    public Span<byte> Load(long block)
    {
        var stored = _stored.AsSpan();
        var bytes = stored[NonceSize..^TagSize];
        if (block == _loaded)
            return bytes;
        _loaded = -1;
        try
        {
            if (RandomAccess.Read(_file, stored, block * _storedSize) < _storedSize)
                throw new EndOfStreamException("a spool file is shorter than what was written to it");
            _aes!.Decrypt(stored[..NonceSize], bytes, stored[^TagSize..], bytes);
        }
        catch (AuthenticationTagMismatchException damaged)
        {
            throw new IOException("a spool file was damaged on disk", damaged);
        }
        _loaded = block;
        return bytes;
    }

    public void Dispose()
    {
        _file.Dispose();
        _aes?.Dispose();
    }
}
