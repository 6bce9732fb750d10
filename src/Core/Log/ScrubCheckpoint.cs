using System.Globalization;
using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <summary>
/// How far the scrub of a data directory has come, so that restarts neither repeat a pass nor keep it from its end. The
/// file has the line "0", then the time, and during a pass "topic partition offset".
/// </summary>
/// <param name="Began">When the current or last pass began, by the wall clock.</param>
/// <param name="Partition">The log at which the pass continues; null once it has ended.</param>
internal sealed record ScrubCheckpoint(Instant Began, TopicPartition? Partition, Offset Offset)
{
    public const string FileName = "scrub-checkpoint";

    /// <summary>Null if the file is missing or damaged.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static ScrubCheckpoint? Read(IDisk disk)
    {
        if (!disk.Exists(FileName) || DiskFiles.ReadLines(disk, FileName) is not ["0", var time, .. var rest]
            || !long.TryParse(time, CultureInfo.InvariantCulture, out long began))
            return null;
        if (rest is not [var place])
            return new ScrubCheckpoint(new Instant(began), null, Offset.Zero);
        return place.Split(' ') is [var topic, var index, var at]
            && int.TryParse(index, CultureInfo.InvariantCulture, out int partition)
            && long.TryParse(at, CultureInfo.InvariantCulture, out long offset)
            ? new ScrubCheckpoint(new Instant(began), new TopicPartition(topic, partition), new Offset(offset))
            : null;
    }

    /// <exception cref="IOException">The former file remains in effect.</exception>
    public void Write(IDisk disk)
    {
        string place = Partition is { } log ? $"{log.Topic} {log.Partition} {Offset}\n" : "";
        DiskFiles.WriteAtomically(
            disk, FileName, string.Create(CultureInfo.InvariantCulture, $"0\n{Began.Milliseconds}\n{place}"));
    }
}
