using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Millrace.Connect.Io;

/// <summary>
/// The space of some <see cref="DigestMap{T}"/>: a number of entries in memory, and for the rest a scratch file in the
/// system's temporary directory. Owned by one task, with all of its maps.
/// </summary>
internal sealed class DigestStore(int entriesInMemory = 300_000) : IDisposable
{
    public const int PageSize = 4096 - ScratchBlocks.Overhead;

    private readonly Stack<int> _freePages = [];
    private ScratchBlocks? _file;
    private int _pages;

    public ScratchBlocks Pages => _file ??= new ScratchBlocks(Path.GetTempPath(), PageSize);

    /// <summary>How many more entries the maps may keep in memory.</summary>
    public int FreeEntries { get; set; } = entriesInMemory;

    public static UInt128 DigestOf(string text) => DigestOf(MemoryMarshal.AsBytes(text.AsSpan()));

    public static UInt128 DigestOf(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    public DigestMap<T> NewMap<T>() where T : unmanaged => new(this);

    public int AcquirePage() => _freePages.TryPop(out var page) ? page : _pages++;

    public void ReleasePage(int page) => _freePages.Push(page);

    public void Dispose() => _file?.Dispose();
}
