using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Journal;
using Millrace.Connect.Postgres.Migrations;
using Millrace.Connect.Postgres.Migrations.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Streaming;

/// <summary>
/// Writes to a journal what other lists and column rules mean for its readers. A table that joins or leaves the
/// selection is neither created nor dropped, so it joins or leaves the tracked tables without a migration.
/// </summary>
internal sealed class SelectionChanges(
    NpgsqlConnection sql, TableFilter filter, Selection selection, JournalStart journal)
{
    /// <summary>The tables that are captured whatever the lists say.</summary>
    public required IReadOnlyList<string> Requested { get; init; }

    /// <summary>Returns the tables to track from now on.</summary>
    /// <param name="captured">The tables that are selected now.</param>
    /// <param name="tracked">The stored tables; null if no migrations are published.</param>
    /// <param name="cancellation">Cancels the queries.</param>
    public async Task<TrackedTables?> NoteAsync(
        IReadOnlyList<TableDescription> captured, TrackedTables? tracked, CancellationToken cancellation)
    {
        var tables = new Catalog(sql) { ListsUnlogged = filter.HasUnlogged };
        var all = await tables.NamesAsync(null, cancellation);
        if (filter.Captured(all).Where(table => table.IsUnlogged).Select(table => table.Oid).ToArray() is [_, ..] oids)
            captured = [.. captured, .. await tables.TablesAsync(oids, cancellation)];
        var changed = captured.Where(table => IsChanged(table, tracked));
        journal.Copy([.. changed.Select(table => table.FullName)], CopyCause.ChangedColumns);
        if (selection.Former is not { } former)
            return tracked;

        var before = new TableFilter(former) { ViaRoot = filter.ViaRoot };
        foreach (var name in Requested)
            before.Add(name);
        var (chosenBefore, chosen) = (before.Captured(all), filter.Captured(all).Select(it => it.Oid).ToHashSet());
        var removed = chosenBefore.ExceptBy(chosen, it => it.Oid).ToDictionary(it => it.Oid, it => it.FullName);

        // Readers know a table by its tracked name, also if it was dropped or renamed while the capture was stopped.
        foreach (var (oid, state) in tracked?.Tables.Values.ExceptBy(chosen, it => it.Oid) ?? [])
        {
            if (removed.ContainsKey(oid) || !filter.IsListed(state.Schema, state.Name))
                removed[oid] = state.FullName;
        }
        var added = captured.ExceptBy(chosenBefore.Select(it => it.Oid), it => it.Oid).ToList();
        journal.Deselect([.. removed.Values]);
        journal.Copy(added.ConvertAll(table => table.FullName), CopyCause.NewTables);
        if (tracked is null)
            return null;

        var catalog = new Definitions(sql, filter);
        uint[] untracked = [.. added.Select(table => table.Oid).Except(tracked.Tables.Keys)];
        var joined = await catalog.InTransactionAsync(() => catalog.TablesAsync(untracked, cancellation), cancellation);
        return TrackedTables.Of([.. tracked.Tables.RemoveRange(removed.Keys).Values, .. joined]);
    }

    /// <summary>Readers have a table's rows as the rules of its tracked names have written them.</summary>
    private bool IsChanged(TableDescription table, TrackedTables? tracked)
    {
        var columns = table.Columns.Select(column => column.Name).ToList();
        var isChanged = selection.Changes(table, columns);
        if (tracked is null || !tracked.Tables.TryGetValue(table.Oid, out var known))
            return isChanged;
        var state = known.State;
        var renamesColumn = table.Columns.Any(column => state.Find(column.Id) is { } old && old.Name != column.Name);
        if (state.FullName == table.FullName && !renamesColumn)
            return isChanged;
        var former = new SourceTable(state.Schema, state.Name) { Originals = [.. TableStep.AliasesOf(state)] };
        var formerColumns = state.Columns.Select(column => column.Name).ToList();
        var followsRename = table.Columns.Select(column => column.Id).SequenceEqual(state.Columns.Select(it => it.Id))
            && selection.TreatsAlike(former, table, formerColumns.Zip(columns));
        return selection.Changes(former, formerColumns) || (isChanged && !followsRename);
    }
}
