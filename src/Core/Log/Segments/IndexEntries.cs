using System.Buffers;

namespace Millrace.Core.Log.Segments;

/// <summary>The predicate of a binary search over index entries.</summary>
internal interface IEntrySearch<T>
{
    /// <summary>True for every entry up to the one sought, false for all after it.</summary>
    bool Includes(in T entry);
}

/// <summary>
/// The entries of a sparse index. One writer appends under the partition's lock; readers take no lock.
/// 1. An entry below the count never changes.
/// 2. A full array is replaced and immediately returned to the pool, so that a continuously written log produces no
/// garbage. A reader therefore checks afterwards that the array is still current, and retries if not.
/// 3. A reader reads the count before the array, so that the array holds at least that many entries.
/// </summary>
internal sealed class IndexEntries<T>
    where T : struct
{
    private const int MinCapacity = 16;

    private T[] _array = [];
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public T this[int at]
    {
        get
        {
            T[] array;
            T entry;
            do
            {
                array = Volatile.Read(ref _array);
                entry = array[at];
            }
            while (IsReplaced(array));
            return entry;
        }
    }

    public void Append(in T entry)
    {
        int count = _count;
        if (count == _array.Length)
            Grow(count);
        _array[count] = entry;
        Volatile.Write(ref _count, count + 1);
    }

    /// <summary>The index and value of the last entry that a search includes; -1 if it includes none.</summary>
    public int FindLast<TSearch>(in TSearch search, out T entry)
        where TSearch : struct, IEntrySearch<T>
    {
        T[] array;
        int low;
        do
        {
            low = 0;
            int high = Count - 1;
            array = Volatile.Read(ref _array);
            while (low <= high)
            {
                int middle = (low + high) >>> 1;
                if (search.Includes(array[middle]))
                    low = middle + 1;
                else
                    high = middle - 1;
            }

            entry = low == 0 ? default : array[low - 1];
        }
        while (IsReplaced(array));
        return low - 1;
    }

    /// <summary>Keeps only the first entries. The caller must have exclusive access.</summary>
    public void TruncateTo(int count) => Volatile.Write(ref _count, count);

    private void Grow(int count)
    {
        T[] full = _array;
        T[] larger = ArrayPool<T>.Shared.Rent(Math.Max(MinCapacity, 2 * count));
        full.CopyTo(larger, 0);
        Volatile.Write(ref _array, larger);
        Volatile.WriteBarrier(); // a reader that sees later writes to the old array also sees the new array
        if (full.Length > 0)
            ArrayPool<T>.Shared.Return(full);
    }

    private bool IsReplaced(T[] array)
    {
        Volatile.ReadBarrier(); // order the reads of the array before this check
        return array != _array;
    }
}
