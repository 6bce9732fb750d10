using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Gives the tables of an interrupted copy the changes that were passed over while the other tables continued. They
/// then have the source's deletes, so the next attempt can keep the user's rows. Single use.
/// </summary>
internal sealed class PassedChanges(TargetCursor cursor, RetainedRows retained)
{
    /// <summary>The tables that have got each of their changes so far.</summary>
    private readonly HashSet<string> _whole = [];

    /// <summary>The tables that have met a migration, which is left to their copy.</summary>
    private readonly HashSet<string> _migrated = [];

    public async Task ReplayAsync(CancellationToken cancellation)
    {
        if (cursor.State.PassedFrom is not { } start)
            return;
        var passed = cursor.State.Tables.Where(it => it.Value.PassedFrom is not null).Select(it => it.Key).ToList();
        cursor.Progress.Await("the journal");
        if (start.Journal == cursor.Position.Journal && await cursor.Parts.Journal.ContainsAsync(start, cancellation))
        {
            _whole.UnionWith(passed);
            await WriteAsync(start, cancellation);
        }

        cursor.State = cursor.State.Change(passed, table => table with { PassedFrom = null })
            .Change(_whole, table => table with { Phase = TablePhase.Stale, KeepsUsersRows = true });
        await cursor.CommitAsync([], cancellation);
    }

    private async Task WriteAsync(JournalPosition start, CancellationToken cancellation)
    {
        var search = new JournalSearch(cursor.Parts, cursor.Progress);
        try
        {
            await foreach (var entries in search.ReadAsync(start, cursor.Position, JournalContent.Rows, cancellation))
                await cursor.WriteAsync(FittingRowsOf(entries), mayOverlap: false, cancellation);
        }
        catch (TableRefusedException refused)
        {
            throw retained.Skip(refused);
        }
    }

    private List<ChangeEntry> FittingRowsOf(List<JournalEntry> entries)
    {
        var rows = new List<ChangeEntry>();
        foreach (var entry in entries)
        {
            if (entry is not ChangeEntry { Table.FullName: var name } change || !_whole.Contains(name))
                continue;
            if (change.Migration is not null)
                _migrated.Add(name);
            else if (_migrated.Contains(name))
                _whole.Remove(name);
            else
                rows.Add(change);
        }
        return rows;
    }
}
