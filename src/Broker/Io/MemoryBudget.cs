namespace Millrace.Broker.Io;

/// <summary>
/// What the connections of a loop hold together of one kind, and how much they may. Changed by the loop alone, read by
/// any thread.
/// </summary>
internal sealed class MemoryBudget(long mostBytes)
{
    private const int DefaultShare = 8;
    private const long LeastDefault = 64 << 20;
    private const int SmallShare = 64;
    private const int TinyBytes = 64 * 1024;
    private const long Unlimited = long.MaxValue;

    private long _bytes;

    public long MostBytes => mostBytes;

    public bool IsLimited => mostBytes < Unlimited;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>A setting's bytes, shared by the loops: 0 is an eighth of the memory, -1 no limit.</summary>
    public static MemoryBudget Of(long setting, int loops) => new(setting switch
    {
        0 => Math.Max(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / DefaultShare, LeastDefault) / loops,
        < 0 => Unlimited,
        _ => setting / loops,
    });

    /// <summary>One connection holds <paramref name="now"/> and no longer <paramref name="before"/>.</summary>
    /// <returns>
    /// False if it has grown beyond a small share, and the others hold too much already: who holds little does not pay
    /// for them; and one alone is bounded by its own limits, and must get through. Once many such shares have taken as
    /// much again, only 64 KiB count as little.
    /// </returns>
    public bool TryHold(ref int before, int now)
    {
        var growth = now - before;
        before = now;
        Volatile.Write(ref _bytes, _bytes + growth);
        var others = _bytes - now;
        var little = others / 2 > mostBytes ? Math.Min(mostBytes / SmallShare, TinyBytes) : mostBytes / SmallShare;
        return growth <= 0 || now <= little || others <= mostBytes;
    }
}
