using System.Globalization;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>
/// How far the scrub of a data directory has come, so that restarts neither repeat a pass nor keep it from its end. The
/// file has the line "0", then the time, during a pass "topic partition offset", and "topic partition" for each
/// suspect.
/// </summary>
/// <param name="Began">When the current or last pass began, by the wall clock.</param>
/// <param name="Partition">The log at which the pass continues; null once it has ended.</param>
internal sealed record ScrubCheckpoint(Instant Began, TopicPartition? Partition, Offset Offset)
{
    public const string FileName = "scrub-checkpoint";

    /// <summary>The logs in which damage or a difference was found, and not yet seen to be gone.</summary>
    public IReadOnlyList<TopicPartition> Suspects { get; init; } = [];

    /// <summary>Null if the file is missing or damaged.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static ScrubCheckpoint? Read(IDisk disk)
    {
        if (!disk.Exists(FileName) || DiskFiles.ReadLines(disk, FileName) is not ["0", var time, .. var rest]
            || !long.TryParse(time, CultureInfo.InvariantCulture, out long began))
            return null;
        List<TopicPartition> suspects = [];
        var read = new ScrubCheckpoint(new Instant(began), null, Offset.Zero) { Suspects = suspects };
        foreach (string line in rest)
        {
            if (line.Split(' ') is not [var topic, var index, .. var place]
                || !int.TryParse(index, CultureInfo.InvariantCulture, out int partition))
                return null;
            if (place is [])
                suspects.Add(new TopicPartition(topic, partition));
            else if (place is [var at] && long.TryParse(at, CultureInfo.InvariantCulture, out long offset))
                read = read with { Partition = new TopicPartition(topic, partition), Offset = new Offset(offset) };
            else
                return null;
        }

        return read;
    }

    /// <exception cref="IOException">The former file remains in effect.</exception>
    public void Write(IDisk disk)
    {
        string place = Partition is { } log ? $"{log.Topic} {log.Partition} {Offset}\n" : "";
        string suspects = string.Concat(Suspects.Select(it => $"{it.Topic} {it.Partition}\n"));
        DiskFiles.WriteAtomically(
            disk, FileName, string.Create(CultureInfo.InvariantCulture, $"0\n{Began.Milliseconds}\n{place}{suspects}"));
    }
}
