using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Chooses the tables whose extra rows a copy retains, because they are an archive's, may be the user's, or are outside
/// the partitions that it reads. The view cannot stand for their changes since the target's position, so they get those
/// from the journal, and with them the source's deletes. Owned by one run.
/// </summary>
internal sealed class RetainedRows
{
    /// <summary>The tables of which the target has refused such a change since the last copy.</summary>
    private readonly HashSet<string> _refused = [];

    /// <summary>The tables that keep all rows because of the pipeline's settings.</summary>
    public HashSet<string> Archives { get; private set; } = [];

    /// <summary>The copied tables that get their changes from the journal too.</summary>
    public HashSet<string> Replayed { get; private set; } = [];

    /// <summary>The copied tables in which the journal tells the source's deletes from the user's rows.</summary>
    public HashSet<string> WithUsersRows { get; private set; } = [];

    public bool Includes(string table) => Archives.Contains(table) || Replayed.Contains(table);

    /// <param name="between">The entries from the target's position to the view's; read only after a migration.</param>
    public async Task ChooseAsync(TargetCursor cursor, CopyPlan plan, IReadOnlyList<DescribedTable> tables,
        IAsyncEnumerable<List<JournalEntry>> between)
    {
        var (parts, rule) = (cursor.Parts, cursor.Parts.Deletions);
        var keepsAll = rule.Decide(Removal.ExtraRows) != Verdict.Delete;
        Archives = [.. plan.Names.Where(
            name => keepsAll || parts.SnapshotLimitOf(name) is not null || parts.Kept?.Of(name)?.HasRows == true)];
        Replayed = [.. Archives.Intersect(plan.NamesWhere(it => it is { Phase: TablePhase.Stale, WasComplete: true }))];
        WithUsersRows = [.. tables.Where(TellsUsersRows).Select(table => table.Table.Names.FullName)];
        if (parts.Target.Abilities.ComparesRows || !rule.Defaults.CopyDeletesExtraRows)
            Replayed.UnionWith(WithUsersRows);

        var mayBeOutdated = Replayed.Overlaps(plan.Migrated) && !parts.Target.Abilities.OverwritesKeptTables;
        var skipped = mayBeOutdated ? await FindOutdatedAsync(between) : [];
        skipped.UnionWith(_refused);
        foreach (var name in Archives)
        {
            if (parts.SnapshotLimitOf(name) is { } limit)
                cursor.Progress.Find(Limited(name, limit));
            if (skipped.Contains(name))
                cursor.Progress.Find(Skipped(name));
        }
        Replayed.ExceptWith(skipped);
        Replayed.UnionWith(plan.Partial);

        // Such a target has looked for the user's rows in the interrupted copy, and would now replace their table.
        var endangered = plan.NamesWhere(it => it.AsksBeforeDeleting).Except(WithUsersRows).Except(Archives);
        if (parts.Target.Abilities.OverwritesKeptTables && endangered.FirstOrDefault() is { } replaced)
            throw ExtraRowLog.AskAfterInterruption(cursor.Policy.Pipeline, replaced, "the rows");
        if (parts.Target.Abilities.OverwritesKeptTables && rule.Defaults.StopsAtPossibleRestore
            && plan.NamesWhere(it => it.MayBeOnlyCopy).FirstOrDefault() is { } unsaved)
            throw ExtraRowLog.AskAfterRestart(cursor.Policy.Pipeline, unsaved, "This target cannot save them");

        // Without a key, an outdated row looks like the user's. So does one that a migration takes out of a filter.
        bool TellsUsersRows(DescribedTable table)
        {
            var name = table.Table.Names.FullName;
            var mayLeaveFilter = plan.Migrated.Contains(name) && parts.Rules.GetValueOrDefault(name)?.Where is not null;
            return plan.AtView.Tables[name].KeepsUsersRows && table is { Key.Count: > 0 } or { Row: null }
                && !mayLeaveFilter;
        }
    }

    /// <summary>Returns the exception that has the copy begin again, without the refused table's changes.</summary>
    public TableRefusedException Skip(TableRefusedException refused)
    {
        _refused.Add(refused.Table);
        return new TableRefusedException(refused.Table, refused.Message, refused) { IsExpected = true };
    }

    public bool IsRefused(string table) => _refused.Contains(table);

    public void Finish() => _refused.Clear();

    private static Finding Limited(string table, string property) => new("copy_limited",
        $"the copy of {table} reads only the rows that {property} chooses, so any others keep their old values",
        "none is needed. To copy all rows, remove that property from the source connector, and resync the table")
    { Severity = Severity.Hint };

    private static Finding Skipped(string table) => new("changes_skipped",
        $"the last changes of {table} before its copy do not fit the target, so rows that the copy does not read "
        + "may lack them", "if you need those changes, read them from the table's topic")
    { Severity = Severity.Hint };

    /// <summary>The tables that have a change in another form than the copy gives them.</summary>
    private async Task<HashSet<string>> FindOutdatedAsync(IAsyncEnumerable<List<JournalEntry>> between)
    {
        var (changed, outdated) = (new HashSet<string>(), new HashSet<string>());
        await foreach (var entries in between)
        {
            foreach (var entry in entries)
            {
                if (entry is not ChangeEntry { Table.FullName: var name } change)
                    continue;
                if (change.Migration is { } migration)
                {
                    if (!changed.Overlaps([name, (migration.Before ?? migration.Table).FullName]))
                        continue;
                    if (!Archives.Contains(name) || !MigratedRows.KeepColumns(migration))
                        outdated.Add(name);
                }
                changed.Add(name);
            }
        }
        return outdated;
    }
}
