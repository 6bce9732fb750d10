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
           let digests = machines.Select(machine => Digest(Path.Combine(machine.Data, partition))).ToList()
           where digests.Distinct().Count() > 1
           select $"{partition} has {string.Join(", ", digests)}",
    ];

    public static IEnumerable<string> Partitions(IReadOnlyList<Machine> machines, string[] tiered) => machines
        .SelectMany(machine => new DirectoryInfo(machine.Data).GetDirectories("*-*"), (_, folder) => folder.Name)
        .Distinct()
        .Where(name => name is not ("__cluster_metadata-0" or "remote-log-index-cache"))
        .Where(name => !tiered.Contains(name[..name.LastIndexOf('-')]))
        .Where(name => !name.StartsWith(ScratchTopic.Prefix, StringComparison.Ordinal));

    /// <summary>Replicas may roll segments at different offsets, and a last segment may end in zeros.</summary>
    private static string Digest(string folder)
    {
        var segments = Directory.Exists(folder) ? Directory.GetFiles(folder, "*.log") : []; // made by the first append
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var end = 0L;
        foreach (var segment in segments.Order(StringComparer.Ordinal))
        {
            foreach (var batch in RecordBatch.Enumerate(File.ReadAllBytes(segment)))
            {
                hash.AppendData(batch.Bytes);
                end = batch.LastOffset + 1;
            }
        }

        return $"{Convert.ToHexStringLower(hash.GetHashAndReset())[..16]} up to {end}";
    }
}
