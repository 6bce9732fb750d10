using Millrace.Protocol.Records;

namespace Millrace.Streams.State;

/// <summary>A Bloom filter of a page's keys. All bits of a key are in one word, so a test reads one cache line.
/// </summary>
internal static class KeyFilter
{
    private const int MaxWords = 64;

    /// <summary>Sizes are rounded to this, so that a page can usually keep its array.</summary>
    private const int WordStep = 4;

    /// <summary>Returns a filter with a byte for each key that the page will have when it is full.</summary>
    public static ulong[] Of(Page page)
    {
        var keys = page.Count * Page.Size / Math.Max(page.Used, Page.Size / 4);
        var words = Math.Min(MaxWords, ((keys / sizeof(ulong) / WordStep) + 1) * WordStep);
        var filter = page.Filter?.Length == words ? page.Filter : new ulong[words];
        Array.Clear(filter);
        for (var i = 0; i < page.Count; i++)
            Add(filter, page.Key(i));
        return filter;
    }

    public static void Add(ulong[] filter, ReadOnlySpan<byte> key) => WordOf(filter, key, out var bits) |= bits;

    public static bool MayContain(ulong[] filter, ReadOnlySpan<byte> key) =>
        (WordOf(filter, key, out var bits) & bits) == bits;

    private static ref ulong WordOf(ulong[] filter, ReadOnlySpan<byte> key, out ulong bits)
    {
        // The multiplication spreads the checksum, and each shift uses the lowest six bits of its count.
        var hash = Crc32C.Compute(key) * 0x9E3779B97F4A7C15;
        var shifts = (int)(hash >> 24);
        bits = (1UL << shifts) | (1UL << (shifts >> 6)) | (1UL << (shifts >> 12)) | (1UL << (shifts >> 18));
        return ref filter[(int)(hash >> 48) * filter.Length >> 16];
    }
}
