using System.Numerics;
using System.Text;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Log;

/// <summary>partition.metadata: the id of the topic that a partition's directory belongs to.</summary>
internal static class PartitionMetadata
{
    private const string Key = "topic_id: ";
    private const int MaxDamagedBits = 6; // the bits of one base64 character

    /// <summary>Reads the topic ID; zero if the file is missing or holds no valid ID.</summary>
    public static Uuid Read(IDisk disk, string directory)
    {
        string path = PathIn(directory);
        if (!disk.Exists(path))
            return Uuid.Zero;
        string? line = DiskFiles.ReadLines(disk, path).FirstOrDefault(l => l.StartsWith(Key, StringComparison.Ordinal));
        return line is not null && Uuid.TryParse(line.AsSpan(Key.Length).Trim(), out Uuid id) ? id : Uuid.Zero;
    }

    /// <summary>
    /// Whether the ID that was read looks like the written one with a corrupt byte or character. The IDs of two
    /// different topics differ in about 64 of 128 bits.
    /// </summary>
    public static bool IsDamaged(Uuid read, Uuid written) =>
        read != written
        && BitOperations.PopCount(read.High ^ written.High) + BitOperations.PopCount(read.Low ^ written.Low)
            <= MaxDamagedBits;

    public static void Write(IDisk disk, string directory, Uuid topicId) =>
        DiskFiles.WriteAtomically(disk, PathIn(directory), Text(topicId));

    /// <summary>
    /// Writes the file, neither atomically nor durably, and returns it open so that the caller can flush it.
    /// </summary>
    public static IDiskFile Put(IDisk disk, string directory, Uuid topicId) =>
        DiskFiles.Replace(disk, PathIn(directory), Encoding.UTF8.GetBytes(Text(topicId)));

    private static string Text(Uuid topicId) => $"version: 0\n{Key}{topicId}";

    private static string PathIn(string directory) => directory + "/partition.metadata";
}
