using System.Buffers.Binary;
using System.Globalization;
using Millrace.Core.Model;
using Millrace.Protocol.Encryption;

namespace Millrace.Core.Log;

/// <summary>A key of this node's encrypted batches, which name it by its random id.</summary>
internal sealed record DataKey(uint Id, Instant Created, byte[] Bytes);

/// <summary>A key that encrypted data needs is missing or wrong. The message says what to do.</summary>
internal sealed class MissingKeyException(string message) : IOException(message);

/// <summary>
/// The file of a node's data keys: one line per key, oldest first, each wrapped by a master key.
/// 1. A key is never removed, because any batch may still need it.
/// 2. The file exists twice, and a key that is intact in either copy is found.
/// </summary>
internal static class DataKeys
{
    public const string FileName = "encryption.keys";
    public const string CopyName = FileName + ".copy";
    private const string Purpose = "data key";
    private const int Size = sizeof(uint) + sizeof(long) + MasterKeys.KeySize;

    /// <summary>Reads the keys; none if the node has never encrypted anything.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="master">Null if no master key is configured.</param>
    /// <param name="isCurrent">Whether both copies are intact and wrapped by the current master key.</param>
    /// <exception cref="MissingKeyException">A key cannot be unwrapped.</exception>
    public static DataKey[] Read(IDisk disk, MasterKeys? master, out bool isCurrent)
    {
        byte[]?[][] copies = [Lines(disk, FileName), Lines(disk, CopyName)];
        DataKey?[][] opened = [.. copies.Select(lines => lines.Select(line => Unwrap(line, master)).ToArray())];

        // A damaged line break changes the number of lines, so the copies count as wholes first.
        DataKey?[]? whole = opened.Where(copy => copy.Length > 0 && !copy.Contains(null)).MaxBy(copy => copy.Length);
        DataKey?[] keys = whole ?? [.. Enumerable.Range(0, opened.Max(copy => copy.Length))
            .Select(at => opened[0].ElementAtOrDefault(at) ?? opened[1].ElementAtOrDefault(at))];
        if (Array.IndexOf(keys, null) is var lost and >= 0)
            throw Missing(copies[0].ElementAtOrDefault(lost) ?? copies[1].ElementAtOrDefault(lost), master);
        DataKey[] all = [.. keys.Concat(opened.SelectMany(copy => copy)).OfType<DataKey>().DistinctBy(key => key.Id)];
        isCurrent = opened.All(copy => copy.Length == all.Length && !copy.Contains(null))
            && copies.All(lines => lines.All(line => MasterKeys.IdOf(line) == master!.CurrentId));
        return all;
    }

    /// <summary>Stores the keys durably, wrapped by the current master key.</summary>
    public static void Write(IDisk disk, IEnumerable<DataKey> keys, MasterKeys master, IRandomness randomness)
    {
        string text = string.Concat(keys.Select(key => Convert.ToBase64String(Wrap(key, master, randomness)) + "\n"));
        DiskFiles.WriteAtomically(disk, CopyName, text);
        DiskFiles.WriteAtomically(disk, FileName, text);
    }

    public static DataKey New(Instant now, IRandomness randomness)
    {
        byte[] bytes = new byte[sizeof(uint) + MasterKeys.KeySize];
        randomness.Fill(bytes);
        return new DataKey(BinaryPrimitives.ReadUInt32BigEndian(bytes), now, bytes[sizeof(uint)..]);
    }

    public static string Name(uint id) => id.ToString("x8", CultureInfo.InvariantCulture);

    public static byte[] Wrap(DataKey key, MasterKeys master, IRandomness randomness)
    {
        Span<byte> plain = stackalloc byte[Size];
        BinaryPrimitives.WriteUInt32BigEndian(plain, key.Id);
        BinaryPrimitives.WriteInt64BigEndian(plain[sizeof(uint)..], key.Created.Milliseconds);
        key.Bytes.CopyTo(plain[^MasterKeys.KeySize..]);
        return master.Encrypt(Purpose, plain, randomness.Fill);
    }

    public static DataKey? Unwrap(byte[]? line, MasterKeys? master) =>
        master?.Decrypt(Purpose, line) is { Length: Size } plain
            ? new DataKey(
                BinaryPrimitives.ReadUInt32BigEndian(plain),
                new Instant(BinaryPrimitives.ReadInt64BigEndian(plain.AsSpan(sizeof(uint)))),
                plain[^MasterKeys.KeySize..])
            : null;

    private static byte[]?[] Lines(IDisk disk, string path) => disk.Exists(path)
        ? [.. DiskFiles.ReadLines(disk, path).Select(line =>
            System.Buffers.Text.Base64.IsValid(line) ? Convert.FromBase64String(line) : null)]
        : [];

    private static MissingKeyException Missing(byte[]? line, MasterKeys? master) => new(
        line is null ? $"{FileName} and its copy are damaged. Replace only the damaged line by that of a backup, "
            + "which may lack newer keys."
        : master is null ? $"{FileName} needs the master key {MasterKeys.IdOf(line)}, and none is configured. "
            + "Set encryption.master.key.file or encryption.master.key."
        : $"{FileName} needs the master key {MasterKeys.IdOf(line)}, and no configured key decrypts it (the current "
            + $"one is {master.CurrentId}). Add that key to the master keys, "
            + "or see 'millrace cluster recover --help' if it is lost.");
}
