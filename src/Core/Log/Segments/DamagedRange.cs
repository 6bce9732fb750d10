using Millrace.Core.Model;

namespace Millrace.Core.Log.Segments;

/// <summary>Why some offsets of a log cannot be read.</summary>
internal enum DamageKind
{
    /// <summary>The bytes are present but corrupt.</summary>
    Damaged,

    /// <summary>The bytes are missing.</summary>
    Missing,

    /// <summary>The offsets followed the last readable batch and were truncated; new records reuse them.</summary>
    Cut,
}

/// <summary>
/// A range of unreadable offsets, from <paramref name="From"/> up to <paramref name="End"/>, exclusive.
/// </summary>
/// <param name="Kind">Why the offsets cannot be read.</param>
/// <param name="From">The first unreadable offset.</param>
/// <param name="End">The next readable offset; after a truncation, the last known offset plus 1.</param>
/// <param name="File">The segment file.</param>
/// <param name="Position">The file position where the damage begins.</param>
/// <param name="EndPosition">The file position where valid batches resume.</param>
internal sealed record DamagedRange(
    DamageKind Kind, Offset From, Offset End, string File, long Position, long EndPosition)
{
    /// <summary>The message for the operator: which offsets are lost, in which file, and what to do.</summary>
    public string Describe(TopicPartition partition)
    {
        string what = Kind switch
        {
            DamageKind.Damaged => "damaged",
            DamageKind.Missing => "missing",
            _ => "truncated",
        };
        if (Kind != DamageKind.Cut && End <= From)
            return $"{partition}: skipped bytes that hold no record ({File}, {Position} to {EndPosition}).";
        string place = $"({File} at position {Position})";
        string offsets = End > From
            ? $"offsets {From} to {End + -1} are {what} {place}"
            : $"an unfinished batch at offset {From} is {what} {place}";
        string remedy = Kind == DamageKind.Cut
            ? "Data that was not yet on stable storage when the machine stopped may be incomplete."
            : $"Consumers can resume at offset {End}. {Remedies.ForRecords}";
        return $"{partition}: {offsets}. {remedy}";
    }
}
