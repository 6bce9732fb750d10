using System.Buffers.Binary;
using System.Security.Cryptography;
using Millrace.Core.Model;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <summary>
/// Encrypts and decrypts the batches of one node's logs. Shared by all its logs, and thread-safe.
/// A run of batches is encrypted with a key derived from a data key and a random salt; the nonce counts within the run.
/// 1. No nonce is used twice: the count is in memory and depends on no offset or file position, and every process
/// begins a run of its own. So neither a truncation, a crash nor a restored backup can repeat one.
/// 2. A data key is on stable storage before it encrypts anything.
/// </summary>
internal sealed class BatchCipher
{
    /// <summary>A run ends after this many bytes, far below the limit of one AES-GCM key.</summary>
    private const long MaxRunBytes = 64L << 30;

    private const long RotationRetryMs = 60_000;

    [ThreadStatic]
    private static RunKey? s_writing;

    [ThreadStatic]
    private static RunKey? s_reading;

    private readonly Lock _changing = new();
    private readonly IDisk? _disk; // null if the keys are fixed
    private readonly MasterKeys _master;
    private readonly IRandomness? _randomness;
    private readonly long _rotationMs;
    private volatile DataKey[] _keys;
    private volatile Run? _run;
    private long _postponedUntil = long.MinValue;

    private BatchCipher(IDisk? disk, MasterKeys master, DataKey[] keys, IRandomness? randomness, long rotationMs) =>
        (_disk, _master, _keys, _randomness, _rotationMs) = (disk, master, keys, randomness, rotationMs);

    /// <summary>The other data directories. Each gets a copy of the keys, so that it survives the loss of the first.
    /// </summary>
    private IReadOnlyList<IDisk> Mirrors { get; init; } = [];

    /// <summary>Loads the data keys, and wraps them again if the master key was rotated or a copy is damaged.</summary>
    /// <exception cref="MissingKeyException">The master keys do not unwrap the data keys.</exception>
    public static BatchCipher Open(
        IDisk disk, MasterKeys master, IRandomness randomness, long rotationMs, IReadOnlyList<IDisk>? mirrors = null)
    {
        DataKey[] keys = DataKeys.Read(disk, master, out bool isCurrent);
        mirrors ??= [];
        var intact = new Dictionary<IDisk, int>(); // the number of keys in each mirror that needs no repair
        TryEach(mirrors, mirror =>
        {
            DataKey[] copy = DataKeys.Read(mirror, master, out bool isIntact);
            intact[mirror] = isIntact ? copy.Length : -1;
            if (copy.ExceptBy(keys.Select(key => key.Id), key => key.Id).ToList() is { Count: > 0 } further)
                (keys, isCurrent) = ([.. keys.Concat(further).OrderBy(key => key.Created.Milliseconds)], false);
        });
        TryEach(
            mirrors.Where(mirror => intact.TryGetValue(mirror, out int count) && count != keys.Length),
            mirror => DataKeys.Write(mirror, keys, master, randomness));
        try
        {
            if (!isCurrent)
                DataKeys.Write(disk, keys, master, randomness);
        }
        catch (DiskFullException)
        {
            // The node must start, so that data can be deleted. The next start tries again.
        }

        if (keys.Length > 0)
            disk.FlushDirectory(""); // the last process may have crashed before its rename was durable
        return new BatchCipher(disk, master, keys, randomness, rotationMs) { Mirrors = mirrors };
    }

    /// <summary>A cipher that only decrypts, and writes nothing.</summary>
    /// <exception cref="MissingKeyException">The master keys do not unwrap the data keys.</exception>
    public static BatchCipher ForReading(IDisk disk, MasterKeys master) =>
        new(disk, master, DataKeys.Read(disk, master, out _), null, long.MaxValue);

    /// <summary>A cipher with keys that the caller has stored. It encrypts with the last, and adds none.</summary>
    public static BatchCipher Of(DataKey[] keys, MasterKeys master, IRandomness randomness) =>
        new(null, master, keys, randomness, long.MaxValue);

    /// <summary>Appends the stored form of whole batches to a buffer.</summary>
    /// <exception cref="IOException">A new data key cannot be stored.</exception>
    public void Encrypt(ReadOnlySpan<byte> batches, PooledBuffer target, Instant now)
    {
        foreach (RecordBatch batch in RecordBatch.Enumerate(batches))
        {
            if (!EncryptedBatch.AppliesTo(batch))
            {
                target.Write(batch.Bytes);
                continue;
            }

            Run run = _run is { } current && !IsOver(current, now) ? current : NextRun(now);
            int size = batch.SizeInBytes + EncryptedBatch.Overhead;
            EncryptedBatch.Encrypt(
                batch.Bytes, target.GetSpan(size)[..size], AesOf(ref s_writing, run.Key, run.Salt), run.Key.Id,
                run.Salt, run.Add(size));
            target.Advance(size);
        }
    }

    /// <summary>Writes a stored batch as clients get it, whether it is encrypted or not.</summary>
    /// <param name="cipher">Null on a node without a master key.</param>
    /// <param name="stored">A whole batch.</param>
    /// <param name="plain">Room for at least <see cref="EncryptedBatch.PlainSize"/> bytes.</param>
    /// <returns>The bytes written.</returns>
    /// <exception cref="MissingKeyException">The batch's key is missing, or the batch was altered.</exception>
    public static Span<byte> Decrypt(BatchCipher? cipher, scoped in RecordBatch stored, Span<byte> plain)
    {
        plain = plain[..EncryptedBatch.PlainSize(stored)];
        if (!EncryptedBatch.Is(stored))
        {
            stored.Bytes.CopyTo(plain);
            return plain;
        }

        AesGcm aes = AesOf(ref s_reading, KeyOf(cipher, stored.Bytes), EncryptedBatch.Salt(stored.Bytes));
        return EncryptedBatch.TryDecrypt(stored.Bytes, plain, aes) ? plain : throw new MissingKeyException(
            $"The encrypted batch at offset {stored.BaseOffset} fails authentication: it was altered on disk. "
            + "Keep the files as they are, and see docs/operate/durability.md, Restoring.");
    }

    /// <summary>The data key that the beginning of an encrypted batch names.</summary>
    /// <exception cref="MissingKeyException">The node does not have it.</exception>
    public static DataKey KeyOf(BatchCipher? cipher, ReadOnlySpan<byte> stored)
    {
        uint id = EncryptedBatch.KeyId(stored);
        DataKey[] keys = cipher?._keys ?? throw new MissingKeyException(
            "The records are encrypted, and no master key is configured. Set encryption.master.key.file.");
        for (int i = keys.Length - 1; i >= 0; i--)
        {
            if (keys[i].Id == id)
                return keys[i];
        }

        throw new MissingKeyException($"The records are encrypted with the data key {DataKeys.Name(id)}, which is "
            + $"not in {DataKeys.FileName}. Stop the node, and append the lines of a backup's file to it. Do not "
            + "replace it: it may have newer keys.");
    }

    private bool IsOver(Run run, Instant now) => run.Bytes >= MaxRunBytes || IsExpired(run.Key, now);

    private bool IsExpired(DataKey key, Instant now) =>
        now.Milliseconds - key.Created.Milliseconds >= _rotationMs
        && now.Milliseconds >= Volatile.Read(ref _postponedUntil);

    private Run NextRun(Instant now)
    {
        lock (_changing)
        {
            if (_run is { } other && !IsOver(other, now))
                return other;
            if (_keys.Length == 0 || IsExpired(_keys[^1], now))
                AddKey(now);
            Span<byte> salt = stackalloc byte[16];
            _randomness!.Fill(salt);
            return _run = new Run(_keys[^1], BinaryPrimitives.ReadUInt128BigEndian(salt));
        }
    }

    private void AddKey(Instant now)
    {
        DataKey key;
        do
        {
            key = DataKeys.New(now, _randomness!);
        }
        while (_keys.Any(known => known.Id == key.Id));
        DataKey[] keys = [.. _keys, key];
        try
        {
            DataKeys.Write(_disk!, keys, _master, _randomness!);
        }
        catch (IOException failure) when (Mirrors.Count > 0)
        {
            // The caller's log may be on a healthy disk, and would take this error for its own.
            if (_keys.Length == 0)
            {
                throw new MissingKeyException(
                    $"Cannot store the first data key in the directory with the metadata: {failure.Message}");
            }

            Volatile.Write(ref _postponedUntil, now.Milliseconds + RotationRetryMs);
            return;
        }

        TryEach(Mirrors, mirror => DataKeys.Write(mirror, keys, _master, _randomness!));
        _keys = keys;
    }

    private static void TryEach(IEnumerable<IDisk> mirrors, Action<IDisk> work)
    {
        foreach (IDisk mirror in mirrors.Where(it => it.Failure is null))
        {
            try
            {
                work(mirror);
            }
            catch (IOException failure) when (failure is not MissingKeyException)
            {
                // A full or failed disk must not stop the others. The next start repairs its copy.
            }
        }
    }

    /// <summary>An <see cref="AesGcm"/> is not thread-safe, so each thread keeps the one that it used last.</summary>
    private static AesGcm AesOf(ref RunKey? last, DataKey key, UInt128 salt)
    {
        if (last is not null && ReferenceEquals(last.Key, key) && last.Salt == salt)
            return last.Aes;
        Span<byte> saltBytes = stackalloc byte[16];
        Span<byte> derived = stackalloc byte[MasterKeys.KeySize];
        BinaryPrimitives.WriteUInt128BigEndian(saltBytes, salt);
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key.Bytes, derived, saltBytes, "millrace batches"u8);
        RunKey? before = last;
        last = new RunKey(key, salt, new AesGcm(derived, EncryptedBatch.TagSize));
        before?.Aes.Dispose();
        return last.Aes;
    }

    private sealed record RunKey(DataKey Key, UInt128 Salt, AesGcm Aes);

    private sealed class Run(DataKey key, UInt128 salt)
    {
        private long _bytes;

        public DataKey Key => key;

        public UInt128 Salt => salt;

        public long Bytes => Volatile.Read(ref _bytes);

        /// <summary>Counts a batch and returns the total, which is unique and serves as its nonce.</summary>
        public long Add(int bytes) => Interlocked.Add(ref _bytes, bytes);
    }
}
