using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Model;

/// <summary>Changes that the connector has missed and can no longer read.</summary>
/// <param name="Name">The cause's code in logs and metrics, such as binlog_purged.</param>
/// <param name="Missing">A sentence that describes the cause and the missing changes.</param>
internal sealed record LogGap(string Name, string Missing)
{
    /// <summary>
    /// The affected tables, if the stream can continue at its position for the others. Null means that the position is
    /// lost, so a resync starts at the end of the log and reads every table.
    /// </summary>
    public IReadOnlyList<string>? Tables { get; init; }

    /// <summary>The source's state with which the stream passes a gap of some tables; null to keep it.</summary>
    public ISourceOffset? State { get; init; }

    /// <summary>False if changes may be missing but the stream can continue; gap.policy=warn then only logs.</summary>
    public bool IsCertain { get; init; } = true;

    /// <summary>Whether the database may lack transactions that were read from it.</summary>
    public bool IsRewind { get; init; } = Name is "history_changed" or "server_changed" or "binlog_reset"
        or "transactions_lost" or "other_deployment" or "position_ahead" or "log_rewound";

    public override string ToString() => $"{Name}: {Missing}";
}

/// <summary>Ends a stream that has met a gap. The connector starts again and applies gap.policy.</summary>
internal sealed class LogGapException(LogGap gap, Exception? cause = null) : Exception(gap.ToString(), cause)
{
    public LogGap Gap { get; } = gap;
}
