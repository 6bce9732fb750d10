using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>
/// Identifies the history that a position belongs to. A server that returns from a disk snapshot keeps its system ID,
/// timeline and slot, and writes other transactions at the same LSNs. Invariant: the stream has no change after the
/// mark and before its position.
/// </summary>
/// <param name="Lsn">The start of the last commit with changes; before the first one, where the stream began.</param>
/// <param name="CommitMicros">The time of that commit, or <see cref="NoCommit"/> or <see cref="NewSlot"/>.</param>
/// <param name="Filter">The settings that decide which changes the stream has. The mark holds only for them.</param>
internal sealed record HistoryMark(Lsn Lsn, long CommitMicros, string Filter)
{
    /// <summary>The stream began at a position of which nothing earlier is known.</summary>
    public const long NoCommit = 0;

    /// <summary>The stream began where the connector created its slot.</summary>
    public const long NewSlot = -1;

    public bool IsCommit => CommitMicros is not (NoCommit or NewSlot);

    public static string FilterOf(ConnectorConfig config) =>
        $"{config[PostgresProperties.PublicationName]};{config[PostgresProperties.SlotStreamParams]}";

    /// <summary>The mark with which a stream starts at a position.</summary>
    public static HistoryMark At(LsnPosition start, ConnectorConfig config) =>
        start.Mark is { } mark && mark.Filter == FilterOf(config) ? mark : new(start.End, NoCommit, FilterOf(config));
}
