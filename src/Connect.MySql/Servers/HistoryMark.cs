namespace Millrace.Connect.MySql.Servers;

/// <summary>
/// Identifies the history that a position belongs to. A server that returns from a disk snapshot uses file names and
/// GTIDs a second time. But every start begins a new file, so the position's file is either too short or newly created.
/// </summary>
internal sealed record HistoryMark(string File, long CreatedSeconds);
