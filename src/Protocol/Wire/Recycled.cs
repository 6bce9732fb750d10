namespace Millrace.Protocol.Wire;

/// <summary>A pooled object, reused so that the hot path does not allocate.</summary>
public interface IRecyclable
{
    /// <summary>Resets the object and recycles its parts.</summary>
    void Clear();

    /// <summary>Clears the object and returns it to this thread's pool. No reference to it may be kept.</summary>
    void Recycle();
}

/// <summary>
/// A bounded per-thread pool of cleared instances of one type. Instances beyond the limit, and those never returned,
/// are left to the garbage collector.
/// </summary>
public static class Recycled<T>
    where T : class, IRecyclable, new()
{
    private const int MaxPooled = 1024;

    [ThreadStatic]
    private static Stack<T>? _kept;

    public static T Take() => _kept is not null && _kept.TryPop(out var kept) ? kept : new T();

    /// <summary>Returns a cleared instance to the pool.</summary>
    public static void Give(T cleared)
    {
        _kept ??= new Stack<T>();
        if (_kept.Count < MaxPooled)
            _kept.Push(cleared);
    }
}

/// <summary>Reuses the lists inside pooled objects. A list keeps its capacity unless it is large.</summary>
public static class RecycledList
{
    private const int MaxPooledCapacity = 256;
    private const int MaxPooledLists = 256;

    /// <summary>An empty list that <paramref name="count"/> elements are about to go into.</summary>
    public static List<T> For<T>(List<T>? list, int count) =>
        list is { Count: 0 } ? list : new List<T>(Math.Min(count, WireReader.PreallocatedElements));

    /// <summary>Empties a list and recycles its elements. For null, returns a pooled or new list.</summary>
    public static List<T> Emptied<T>(List<T>? list)
        where T : class, IRecyclable
    {
        if (list is null)
            return Given<T>.Lists is { } given && given.TryPop(out var one) ? one : [];
        foreach (var element in list)
            element.Recycle();
        return EmptiedValues(list);
    }

    /// <summary>Empties a list; returns a new one if it is null or large.</summary>
    public static List<T> EmptiedValues<T>(List<T>? list)
    {
        if (list is null || list.Capacity > MaxPooledCapacity)
            return [];
        list.Clear();
        return list;
    }

    /// <summary>Pools the empty list of a field that is being set to null, and returns null.</summary>
    public static List<T>? Give<T>(List<T>? empty)
    {
        var given = Given<T>.Lists ??= new Stack<List<T>>();
        if (empty is { Count: 0 } && given.Count < MaxPooledLists)
            given.Push(empty);
        return null;
    }

    private static class Given<T>
    {
        [ThreadStatic]
        public static Stack<List<T>>? Lists;
    }
}
