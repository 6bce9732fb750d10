namespace Millrace.Connect.Cdc;

/// <summary>What every source says about the origin of a change. A source's own fields are in its source block.
/// </summary>
internal struct SourcePosition
{
    /// <summary>The source.snapshot marker of an incremental snapshot's rows.</summary>
    public const string Incremental = "incremental";

    /// <summary>Microseconds since the Unix epoch.</summary>
    public long CommitMicros { get; set; }

    /// <summary>The commit's place in the log, for a source that sets <see cref="TableColumn.DefaultSince"/>.</summary>
    public ulong CommitOrder { get; set; }

    /// <summary>The ID in transaction metadata; null without metadata.</summary>
    public string? Transaction { get; set; }

    /// <summary>The marker of a snapshot row; null for a streamed change.</summary>
    public string? Snapshot { get; set; }

    /// <summary>The event's order in its transaction, across all tables; 0 without transaction metadata.</summary>
    public long TotalOrder { get; set; }

    public long CollectionOrder { get; set; }
}
