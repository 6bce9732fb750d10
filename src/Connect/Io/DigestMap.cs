using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Millrace.Connect.Io;

/// <summary>
/// A map by digests that may be larger than memory. The entries for which its store has no memory are in an extendible
/// hash table on disk, which takes less than a byte of memory for each. The keys' low bits must be evenly spread.
/// </summary>
internal sealed class DigestMap<T>(DigestStore store) where T : unmanaged
{
    private static readonly int PageEntries = DigestStore.PageSize / Unsafe.SizeOf<Entry>();

    private readonly List<Bucket> _buckets = [];
    private Dictionary<UInt128, T> _memory = [];

    /// <summary>The index of the bucket for each value of the keys' low bits.</summary>
    private int[] _directory = [0];

    public long Count { get; private set; }

    public IEnumerable<T> Values => Entries().Select(entry => entry.Value);

    /// <summary>The caller may change values meanwhile, but add no key.</summary>
    public IEnumerable<(UInt128 Key, T Value)> Entries()
    {
        foreach (var (key, value) in _memory)
            yield return (key, value);
        foreach (var bucket in _buckets)
        {
            foreach (var (key, value) in Load(bucket).ToArray())
                yield return (key, value);
        }
    }

    public bool Contains(UInt128 key) => Find(key) is not null;

    public T? Find(UInt128 key)
    {
        if (_memory.TryGetValue(key, out var value))
            return value;
        var entries = StoredNear(key);
        return IndexOf(entries, key) is >= 0 and var at ? entries[at].Value : null;
    }

    /// <summary>Returns whether the key is new.</summary>
    public bool Set(UInt128 key, T value = default)
    {
        if (_memory.ContainsKey(key))
        {
            _memory[key] = value;
            return false;
        }
        if (IndexOf(StoredNear(key), key) is >= 0 and var at)
        {
            Write(_buckets[BucketOf(key)], at, new Entry(key, value));
            return false;
        }
        if (store.FreeEntries > 0)
        {
            _memory[key] = value;
            store.FreeEntries--;
        }
        else
        {
            Spill(new Entry(key, value));
        }
        Count++;
        return true;
    }

    /// <summary>Removes all entries, and returns their space to the store.</summary>
    public void Clear()
    {
        store.FreeEntries += _memory.Count;
        _buckets.ForEach(bucket => store.ReleasePage(bucket.Page));
        _buckets.Clear();
        (_memory, _directory, Count) = ([], [0], 0);
    }

    private static int IndexOf(ReadOnlySpan<Entry> entries, UInt128 key)
    {
        for (var i = 0; i < entries.Length; i++)
        {
            if (entries[i].Key == key)
                return i;
        }
        return -1;
    }

    private int BucketOf(UInt128 key) => _directory[(int)key & (_directory.Length - 1)];

    private Span<Entry> StoredNear(UInt128 key) => _buckets.Count == 0 ? [] : Load(_buckets[BucketOf(key)]);

    private Span<Entry> Load(Bucket bucket) =>
        MemoryMarshal.Cast<byte, Entry>(store.Pages.Load(bucket.Page))[..bucket.Count];

    private void Write(Bucket bucket, int at, Entry entry)
    {
        var page = store.Pages.Load(bucket.Page);
        MemoryMarshal.Cast<byte, Entry>(page)[at] = entry;
        store.Pages.Store(bucket.Page, page);
    }

    private void Spill(Entry entry)
    {
        if (_buckets.Count == 0)
            _buckets.Add(NewBucket(store.AcquirePage(), depth: 0, []));
        while (_buckets[BucketOf(entry.Key)].Count == PageEntries)
            Split(entry.Key);
        var bucket = _buckets[BucketOf(entry.Key)];
        Write(bucket, bucket.Count, entry);
        _buckets[BucketOf(entry.Key)] = bucket with { Count = bucket.Count + 1 };
    }

    /// <summary>Divides a key's bucket by the next bit.</summary>
    private void Split(UInt128 key)
    {
        var full = _buckets[BucketOf(key)];
        var bit = 1 << full.Depth;
        if (bit == _directory.Length)
            _directory = [.. _directory, .. _directory];
        var hasBit = Load(full).ToArray().ToLookup(entry => ((int)entry.Key & bit) != 0);
        _buckets[BucketOf(key)] = NewBucket(full.Page, full.Depth + 1, [.. hasBit[false]]);
        _buckets.Add(NewBucket(store.AcquirePage(), full.Depth + 1, [.. hasBit[true]]));
        for (var slot = ((int)key & (bit - 1)) | bit; slot < _directory.Length; slot += 2 * bit)
            _directory[slot] = _buckets.Count - 1;
    }

    private Bucket NewBucket(int page, int depth, ReadOnlySpan<Entry> entries)
    {
        Span<byte> bytes = stackalloc byte[DigestStore.PageSize];
        MemoryMarshal.AsBytes(entries).CopyTo(bytes);
        store.Pages.Store(page, bytes);
        return new Bucket(page, depth, entries.Length);
    }

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Entry(UInt128 Key, T Value);

    /// <param name="Depth">How many low bits its keys share.</param>
    private readonly record struct Bucket(int Page, int Depth, int Count);
}
