namespace Millrace.Pipelines.Verifying;

/// <summary>How far the steady comparison is. It has users' keys, so only a note of the state topic keeps it.</summary>
internal sealed class ComparisonCursor
{
    public const string Note = "comparison";

    /// <summary>The table that has had the last turn; null before the first one of a round.</summary>
    public string? LastTable { get; set; }

    /// <summary>When the source's uptime was last read; 0 for never.</summary>
    public long SourceSeenAtMs { get; set; }

    /// <summary>The passes that have begun and not ended, by their tables' full names.</summary>
    public Dictionary<string, TablePass> Passes { get; init; } = [];
}

/// <summary>One reading of a table from its first key to its last, which can take days.</summary>
/// <param name="CopiedAtMs">See <see cref="TableVerdict.CopiedAtMs"/>.</param>
internal sealed record TablePass(long BeganAtMs, long CopiedAtMs, SliceStart Next)
{
    public bool Differs { get; init; }

    public bool HasExtraRows { get; init; }

    /// <inheritdoc cref="Slice.MissesExtraRows"/>
    public bool MissesExtraRows { get; init; }

    /// <summary>How often the next slice has failed.</summary>
    public int Failures { get; init; }
}
