using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;

namespace Millrace.Streams.State;

/// <summary>Where the array of a page is in the <see cref="SpillFile"/>, and what is needed to use it again.</summary>
internal readonly record struct SpilledPage(int Slot, int End, int Count, uint Checksum);

/// <summary>
/// The pages that were evicted since the last snapshot, each as a copy of its array. The file is never flushed and has
/// no name, so nothing of it outlasts the process.
/// </summary>
/// <exception cref="IOException">Any call, if the disk fails or is full.</exception>
internal sealed class SpillFile(SafeFileHandle file, MasterKeys? keys) : IDisposable
{
    private const string Purpose = "millrace sql spilled page";

    private readonly Stack<int> _freeSlots = [];
    private byte[] _encrypted = [];
    private int _slots;

    public bool IsEmpty => _freeSlots.Count == _slots;

    public static SpillFile Create(string directory, MasterKeys? keys)
    {
        PageFile.CreateDirectory(directory);
        var path = StateStore.TemporaryPath(directory);
        var file = File.OpenHandle(
            path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete, FileOptions.RandomAccess);
        File.Delete(path);
        return new SpillFile(file, keys);
    }

    /// <param name="page">Its array has <see cref="Page.Size"/> bytes.</param>
    public void Write(Page page)
    {
        var slot = page.Spilled?.Slot ?? (_freeSlots.TryPop(out var free) ? free : _slots++);
        var stored = page.Data!;
        if (keys is not null)
            stored = _encrypted = keys.Encrypt(Purpose, stored, RandomNumberGenerator.Fill);
        RandomAccess.Write(file, stored, (long)slot * stored.Length);
        page.Spilled = new SpilledPage(slot, page.End, page.Count, Crc32C.Compute(page.Data));
    }

    /// <exception cref="InvalidDataException">The disk has returned other bytes than were written.</exception>
    public void Read(Page page, byte[]? array)
    {
        var spilled = page.Spilled!.Value;
        array ??= new byte[Page.Size];
        var stored = keys is null ? array : _encrypted;
        var isWhole = RandomAccess.Read(file, stored, (long)spilled.Slot * stored.Length) == stored.Length;
        if (keys is not null)
            (keys.Decrypt(Purpose, stored) ?? throw Damaged()).CopyTo(array, 0);
        if (!isWhole || Crc32C.Compute(array) != spilled.Checksum)
            throw Damaged();
        page.Adopt(array, spilled.End, spilled.Count);
    }

    public void Delete(Page page)
    {
        if (page.Spilled is { } spilled)
            _freeSlots.Push(spilled.Slot);
        page.Spilled = null;
    }

    public void Dispose() => file.Dispose();

    private static InvalidDataException Damaged() =>
        new("a page of the query's state was damaged on the disk of sql.state.dir");
}
