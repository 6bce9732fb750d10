using System.Collections.Concurrent;

namespace Millrace.Connect.Journal;

/// <summary>
/// The progress marks of captures whose readers are all in this process. While a source commits nothing, a mark only
/// gives the journal's last commit a later time, and so needs no record and no flush. Thread-safe.
/// Invariant: a mark has the offset of a commit on stable storage, so no crash loses a position that a reader has.
/// </summary>
internal static class IdleMarks
{
    private static readonly ConcurrentDictionary<Guid, JournalPosition> Latest = new();

    public static void Set(JournalPosition mark) => Latest[mark.Journal] = mark;

    public static void Remove(Guid journal) => Latest.TryRemove(journal, out _);

    /// <summary>Returns a commit's position with the latest time at which it was current.</summary>
    public static JournalPosition Renew(JournalPosition commit) =>
        Latest.TryGetValue(commit.Journal, out var mark) && (mark.Offset, mark.Source) == (commit.Offset, commit.Source)
        && mark.CurrentAtMs > commit.CurrentAtMs ? commit with { CurrentAtMs = mark.CurrentAtMs } : commit;
}
