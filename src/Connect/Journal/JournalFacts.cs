using System.Text.Json;
using System.Text.Json.Serialization;

namespace Millrace.Connect.Journal;

/// <summary>What each checkpoint repeats about the journal and its capture, beside the source's state.</summary>
/// <param name="Id">Identifies the journal.</param>
/// <param name="Origin">The offset of its first checkpoint.</param>
internal sealed record JournalFacts(Guid Id, long Origin)
{
    /// <inheritdoc cref="JournalPosition.Era"/>
    public int Era { get; init; }

    /// <summary>The id of the last request for a repair that a start has taken.</summary>
    public long TakenRepair { get; init; }

    /// <summary>The gap at which the capture has stopped, if only its stream finds it.</summary>
    public string? StreamGap { get; init; }

    /// <summary>Why the capture has stopped at a source from the past. The evidence may vanish with time.</summary>
    public string? Rewind { get; init; }

    /// <summary>Whether a start has found the source's logging turned off, which the log does not show later.</summary>
    public bool WasUnlogged { get; init; }
}

/// <summary>A <see cref="CopyEntry"/> or, without a reason, a <see cref="DeselectEntry"/> as it is stored.</summary>
/// <param name="Cause">Null in a deselection, and in the notes of release 0.5.0.</param>
internal sealed record StoredNote(IReadOnlyList<string>? Tables, string? Reason, CopyCause? Cause)
{
    /// <summary>Releases before 0.7.0 ignore them, and copy all rows.</summary>
    public IReadOnlyList<string>? Partitions { get; init; }

    public static byte[] Encode(JournalEntry entry) => JsonSerializer.SerializeToUtf8Bytes(
        entry is CopyEntry copy
            ? new StoredNote(copy.Tables, copy.Reason, copy.Cause) { Partitions = copy.Partitions }
            : new StoredNote(((DeselectEntry)entry).Tables, Reason: null, Cause: null),
        JournalJson.Default.StoredNote);

    public static JournalEntry Decode(byte[] json) =>
        JsonSerializer.Deserialize(json, JournalJson.Default.StoredNote) switch
        {
            { Reason: { } reason } copy => new CopyEntry(copy.Tables, reason)
            {
                Cause = copy.Cause ?? CauseOf(reason),
                Partitions = copy.Partitions,
            },
            { Tables: { } tables } => new DeselectEntry(tables),
            _ => throw new FormatException("a note has neither tables nor a reason"),
        };

    private static CopyCause CauseOf(string releasedReason) => releasedReason switch
    {
        ReleasedTexts.NewTablesReason => CopyCause.NewTables,
        ReleasedTexts.ChangedColumnsReason => CopyCause.ChangedColumns,
        _ => CopyCause.Other,
    };
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(JournalFacts))]
[JsonSerializable(typeof(StoredNote))]
internal sealed partial class JournalJson : JsonSerializerContext;
