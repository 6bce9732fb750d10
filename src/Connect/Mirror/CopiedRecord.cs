using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Connect.Mirror;

/// <summary>
/// The last record that a mirror has copied of a partition. A source that returns from a disk snapshot keeps its ids,
/// and gives this offset to another record.
/// </summary>
internal sealed record CopiedRecord(long Offset, string Digest)
{
    public static CopiedRecord Of(ReadRecord record)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture,
            $"{record.Timestamp.ToUnixTimeMilliseconds()} {record.Key?.Length} {record.Value?.Length} ")));
        hash.AppendData(record.Key ?? []);
        hash.AppendData(record.Value ?? []);
        return new(record.Offset, Convert.ToHexString(hash.GetHashAndReset(), 0, 8));
    }

    /// <summary>Returns a partition that has lost its record; null if none is known to.</summary>
    /// <param name="areCommitted">Whether the records were read with read_committed.</param>
    public static async Task<TopicPartition?> FindLostAsync(RequestRouter source,
        Dictionary<TopicPartition, CopiedRecord> records, bool areCommitted, CancellationToken cancellation)
    {
        if (records.Count == 0)
            return null;
        var ends = await source.OffsetsAsync(records.Keys, OffsetSpec.LastStable, cancellation);
        var unread = records.Where(it => it.Value.Offset < ends.GetValueOrDefault(it.Key)).ToDictionary();
        var ranges = unread.Select(it => (it.Key, it.Value.Offset, it.Value.Offset + 1)).ToList();
        await foreach (var (id, record) in source.ScanAsync(ranges, cancellation))
        {
            if (unread.Remove(id, out var copied) && Of(record) != copied)
                return id;
        }

        // Unless retention or compaction has removed such a record, a marker or an aborted one has its offset.
        if (unread.Count == 0 || !areCommitted)
            return null;
        foreach (var (id, start) in await source.OffsetsAsync(unread.Keys, OffsetSpec.Earliest, cancellation))
        {
            if (start <= unread[id].Offset
                && await source.SettingAsync(id.Topic, "cleanup.policy", cancellation) == "delete")
                return id;
        }
        return null;
    }
}
