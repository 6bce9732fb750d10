using Millrace.Core.Controller;

namespace Millrace.Core.Groups.Modern;

/// <summary>
/// Hashes the ids, names and partition counts of a group's topics, to detect changes (KIP-1101).
/// <para>The hash is FNV-1a where Kafka uses XXH3; it is only compared with the group's previous hash. A group loaded
/// from Kafka's data therefore gets one extra epoch, with the same assignment.</para>
/// </summary>
internal static class MetadataHash
{
    private const ulong Basis = 14695981039346656037;
    private const ulong Prime = 1099511628211;

    /// <summary>Hashes the topics, which must be distinct and in ordinal order; 0 if none of them exists.</summary>
    public static long Of(IEnumerable<string> topics, TopicsImage image)
    {
        var hash = 0UL;
        foreach (var name in topics)
        {
            if (image.Find(name) is not { } topic)
                continue;
            hash = Add(hash == 0 ? Basis : hash, topic.Id.High);
            hash = Add(hash, topic.Id.Low);
            hash = Add(hash, (ulong)topic.Partitions.Length);
            foreach (var unit in name)
                hash = unchecked((hash ^ unit) * Prime);
        }

        return unchecked((long)hash);
    }

    private static ulong Add(ulong hash, ulong value)
    {
        for (var shift = 0; shift < 64; shift += 8)
            hash = unchecked((hash ^ ((value >> shift) & 0xFF)) * Prime);
        return hash;
    }
}
