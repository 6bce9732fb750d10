namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>
/// Identifies the history that a position belongs to, by a row of cdc.lsn_time_mapping. A restored database uses its
/// LSNs a second time, but for commits of another time.
/// </summary>
internal sealed record HistoryMark(Lsn Commit, string Time)
{
    /// <exception cref="FormatException">The text is no mark.</exception>
    public static HistoryMark Parse(string text) => text.Split('@') is [var commit, var time]
        ? new HistoryMark(Lsn.Parse(commit), time) : throw new FormatException($"'{text}' is not LSN@TIME");

    public override string ToString() => $"{Commit}@{Time}";
}
