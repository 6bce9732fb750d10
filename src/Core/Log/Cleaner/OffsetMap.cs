namespace Millrace.Core.Log.Cleaner;

/// <summary>
/// The last offset of each key in the dirty part of a log, as an open-addressing hash table. Owned by the cleaner,
/// which reuses it for each log.
/// 1. Keys are distinguished by their hashes alone.
/// 2. The map never exceeds its byte limit or load factor. Past the offset where it fills up, the log stays dirty.
/// 3. Nothing is allocated per key.
/// </summary>
internal sealed class OffsetMap(long maxBytes, double loadFactor = 0.9)
{
    public const int SlotSize = 24;

    private const int MinSlots = 16;

    private readonly int _maxSlots = (int)Math.Clamp(maxBytes / SlotSize, MinSlots, Array.MaxLength);
    private Slot[] _array = [];
    private int _slots;
    private int _maxKeys;

    public int Count { get; private set; }

    /// <summary>All keys up to this offset are in the map; -1 while none are.</summary>
    public long LatestOffset { get; private set; }

    public long Bytes => (long)_array.Length * SlotSize;

    /// <summary>Clears the map and sizes it for a number of records, within the byte limit.</summary>
    public void Start(long records)
    {
        double wanted = Math.Min(records / (loadFactor * 0.8), int.MaxValue);
        _slots = (int)Math.Clamp((long)wanted + 1, MinSlots, _maxSlots);
        _maxKeys = Math.Max((int)(_slots * loadFactor), 1);
        if (_array.Length < _slots)
            _array = new Slot[_slots];
        else
            Array.Clear(_array, 0, _slots);
        Count = 0;
        LatestOffset = -1;
    }

    /// <summary>Releases the memory until the next <see cref="Start"/>.</summary>
    public void Release() => _array = [];

    /// <summary>Stores a key's latest offset; false if the map is full.</summary>
    public bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        if (Count >= _maxKeys)
            return false;
        ref Slot slot = ref Find(KeyHash.Of(key), out KeyHash hash);
        if (slot.OffsetPlusOne == 0)
        {
            slot.Hash = hash;
            Count++;
        }

        slot.OffsetPlusOne = offset + 1;
        return true;
    }

    /// <summary>The last offset of the key; -1 if it is not in the map.</summary>
    public long OffsetOf(ReadOnlySpan<byte> key) => Find(KeyHash.Of(key), out _).OffsetPlusOne - 1;

    /// <summary>Records that all keys up to this offset have been added.</summary>
    public void AdvanceTo(long offset) => LatestOffset = Math.Max(LatestOffset, offset);

    private ref Slot Find(KeyHash wanted, out KeyHash hash)
    {
        hash = wanted;
        int at = (int)Math.BigMul(wanted.First, (ulong)_slots, out _);
        while (_array[at].OffsetPlusOne != 0 && _array[at].Hash != wanted)
            at = at + 1 == _slots ? 0 : at + 1;
        return ref _array[at];
    }

    private struct Slot
    {
        public KeyHash Hash;
        public long OffsetPlusOne;
    }
}
