using System.Globalization;
using System.Security.Cryptography;
using Millrace.Protocol.Records;

namespace Millrace.Integration.Chaos;

/// <summary>Compares the replicas on disk, including those of internal topics.</summary>
internal static class ReplicaFiles
{
    /// <summary>The partitions whose batches are not the same bytes on all machines.</summary>
    /// <param name="tiered">Topics to leave out, because each replica deletes their segments at its own time.</param>
    public static List<string> Differences(IReadOnlyList<Machine> machines, string[] tiered) =>
    [
        .. from partition in Partitions(machines, tiered)
           let replicas = machines.Select(machine => Read(Path.Combine(machine.Data, partition))).ToList()
           let isCompacted = partition.StartsWith("__", StringComparison.Ordinal)
           let difference = DifferenceOf(replicas, isCompacted ? machines.Max(it => it.LastRoll(partition)) : 0)
           where difference is not null
           select $"{partition} has {difference}",
    ];

    public static IEnumerable<string> Partitions(IReadOnlyList<Machine> machines, string[] tiered) => machines
        .SelectMany(machine => new DirectoryInfo(machine.Data).GetDirectories("*-*"), (_, folder) => folder.Name)
        .Distinct()
        .Where(name => name is not ("__cluster_metadata-0" or "remote-log-index-cache"))
        .Where(name => !tiered.Contains(name[..name.LastIndexOf('-')]))
        .Where(name => !name.StartsWith(ScratchTopic.Prefix, StringComparison.Ordinal));

    /// <summary>Where the last segment in a partition's folder begins.</summary>
    public static long ActiveOffset(string folder) => Segments(folder).Select(BaseOffset).LastOrDefault();

    /// <summary>A partition's folder is made by the first append.</summary>
    private static IEnumerable<string> Segments(string folder) =>
        Directory.Exists(folder) ? Directory.GetFiles(folder, "*.log").Order(StringComparer.Ordinal) : [];

    private static long BaseOffset(string segment) =>
        long.Parse(Path.GetFileNameWithoutExtension(segment), CultureInfo.InvariantCulture);

    /// <summary>
    /// Each replica compacts its closed segments at its own time. There, the batches that remain on several replicas
    /// must be from the same append.
    /// </summary>
    /// <param name="untouched">The offset from which no replica has compacted.</param>
    private static string? DifferenceOf(List<Replica> replicas, long untouched)
    {
        var digests = replicas.ConvertAll(it => Digest(it, untouched));
        if (digests.Distinct().Count() > 1)
            return string.Join(", ", digests);
        var appends = replicas.SelectMany(it => it.Batches).Select(it => it.Append).Distinct();
        return appends.GroupBy(it => it.First).FirstOrDefault(it => it.Count() > 1) is { } diverged
            ? string.Join(" and ", diverged) : null;
    }

    private static string Digest(Replica replica, long from)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var batch in replica.Batches.Where(it => it.Append.First >= from))
            hash.AppendData(batch.Bytes);
        var end = Math.Max(replica.ActiveOffset, replica.Batches is [.., var last] ? last.Append.Last + 1 : 0);
        return $"{Convert.ToHexStringLower(hash.GetHashAndReset())[..16]} up to {end}";
    }

    /// <summary>Replicas may roll segments at different offsets, and a last segment may end in zeros.</summary>
    private static Replica Read(string folder)
    {
        var batches = new List<Batch>();
        var active = 0L;
        try
        {
            foreach (var segment in Segments(folder))
            {
                active = BaseOffset(segment);
                foreach (var it in RecordBatch.Enumerate(File.ReadAllBytes(segment)))
                    batches.Add(new(new(it.BaseOffset, it.LastOffset, it.PartitionLeaderEpoch), it.Bytes.ToArray()));
            }
        }
        catch (FileNotFoundException)
        {
            return Read(folder); // The cleaner has replaced a segment.
        }
        return new Replica(batches, active);
    }

    /// <param name="ActiveOffset">Where the last segment begins.</param>
    private sealed record Replica(List<Batch> Batches, long ActiveOffset);

    private sealed record Batch(Append Append, byte[] Bytes);

    /// <summary>What compaction leaves of a batch's header.</summary>
    private sealed record Append(long First, long Last, int LeaderEpoch);
}
