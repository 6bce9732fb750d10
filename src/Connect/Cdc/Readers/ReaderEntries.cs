using System.Text;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Readers;

/// <summary>
/// Turns a shared journal's entries into those of a capture with only one reader's lists. Owned by one task.
/// Invariants:
/// 1. No entry that it returns has a value of a hidden column, whatever lists the capture had when it wrote that.
/// 2. A change of the capture's masks orders a copy only if the journal has lacked values that the reader wants.
/// </summary>
/// <param name="position">Where the reader starts.</param>
internal sealed class ReaderEntries(
    SourceKind kind, ConnectorConfig config, ReaderSelection own, IJournal journal, JournalPosition position)
{
    private const int MaxTables = 100_000;

    private readonly ReaderColumns _columns = new(kind, config, own);
    private readonly Dictionary<string, ReaderTable?> _tables = [];
    private readonly Dictionary<string, TableDefinition> _definitions = [];
    private JournalPosition _committed = position;

    /// <summary>Null unless the reader hides columns.</summary>
    private MaskCheck? _masks;

    /// <summary>The first entry of a rename. Only the next one has the new name.</summary>
    private ChangeEntry? _departure;

    /// <inheritdoc cref="EntryFilter"/>
    /// <exception cref="ConnectorException">A migration would show a hidden column.</exception>
    public async ValueTask<IReadOnlyList<JournalEntry>> ApplyAsync(
        IReadOnlyList<JournalEntry> entries, CancellationToken cancellation)
    {
        if (_masks is null && own.HidesColumns && !_columns.Hidden.IsEmpty)
            _masks = Remember(_columns.TablesIn(await journal.StateAtAsync(_committed, cancellation)));
        var kept = new List<JournalEntry>(entries.Count);
        foreach (var entry in entries)
        {
            switch (entry)
            {
                case ChangeEntry { Migration.IsDeparture: true } departure:
                    _departure = departure;
                    break;
                case ChangeEntry { Migration: { } migration } change:
                    kept.AddRange(EntriesOf(change, migration));
                    _departure = null;
                    break;
                case ChangeEntry { Table.FullName: var name } change:
                    if (TableOf(name) is { } table)
                        kept.Add(_masks is null ? change : table.Apply(change));
                    break;
                case CopyEntry { Tables: { } tables } copy:
                    if (await CopiedOfAsync(tables, copy.Cause, cancellation) is [_, ..] copied)
                        kept.Add(copy with { Tables = copied });
                    break;
                case DeselectEntry left:
                    if (left.Tables.Where(own.Selects).ToList() is [_, ..] deselected)
                        kept.Add(new DeselectEntry(deselected));
                    break;
                default:
                    _committed = (entry as CommitEntry)?.Position ?? _committed;
                    kept.Add(entry);
                    break;
            }
        }
        return kept;
    }

    private MaskCheck Remember(List<TableDefinition> tables)
    {
        var masks = new MaskCheck(config, _columns.Hidden);
        masks.Remember(tables);
        tables.ForEach(table => _definitions[table.FullName] = table);
        return masks;
    }

    /// <summary>Returns null if the reader does not take the table.</summary>
    private ReaderTable? TableOf(string name)
    {
        if (_tables.TryGetValue(name, out var known))
            return known;
        if (_tables.Count >= MaxTables)
            _tables.Clear();
        var parts = name.Split('.', 2);
        var definition = _definitions.GetValueOrDefault(name) ?? new TableDefinition(parts[0], parts[^1], [], []);
        return _tables[name] = own.Selects(name) ? new ReaderTable(definition, _columns.Hidden, own.Reader) : null;
    }

    private async Task<List<string>> CopiedOfAsync(
        IReadOnlyList<string> tables, CopyCause cause, CancellationToken cancellation) =>
        cause == CopyCause.ChangedColumns && own.HidesColumns
            ? [.. tables.Intersect(_columns.LackingIn(await journal.StateAtAsync(_committed, cancellation)))]
            : [.. tables.Where(own.Selects)];

    /// <summary>A rename out of the selection is a drop, and a rename into it is a new table that has rows.</summary>
    private List<JournalEntry> EntriesOf(ChangeEntry change, Migration migration)
    {
        var (before, after) = (Selected(migration.Before), Selected(migration.After));
        if (before is null && after is null)
            return [];
        if (!migration.RenamesTable)
            return [Published(change, migration)];
        if (before is not null && after is not null)
            return _departure is { Migration: { } departed } departure
                ? [Published(departure, departed), Published(change, migration)] : [Published(change, migration)];

        // A schema-change tool renames the table to one of its copies, and another copy to the table.
        var table = after ?? before!;
        var isSwap = kind.AliasesOf(after is null ? migration.After! : migration.Before!).Contains(table.FullName);
        if (isSwap && after is not null && _definitions.GetValueOrDefault(table.FullName) is { } former)
            _masks?.RequireAfterGap([former], [after]);
        if (isSwap)
            return [CopyEntry.Of([table.FullName], CopyCause.ReplacedTable)];
        if (after is null)
            return [Published(_departure ?? change, new Migration(migration.Product, before, null))];
        var creation = new Migration(migration.Product, null, after) { Prerequisites = migration.Prerequisites };
        return [CopyEntry.Of([table.FullName], CopyCause.RenamedIntoSelection), Published(change, creation)];

        TableDefinition? Selected(TableDefinition? it) => it is not null && own.Takes(it) ? it : null;
    }

    private ChangeEntry Published(ChangeEntry change, Migration migration)
    {
        if (_masks is not null)
        {
            _masks.Require(migration);
            _definitions[migration.Table.FullName] = migration.Table;
            _tables.Remove(migration.Table.FullName);
            change = TableOf(migration.Table.FullName)?.Apply(change) ?? change;
            migration = _columns.Hidden.Apply(WithoutHiddenFills(migration));
            migration = migration with { IsBackfilled = migration.IsBackfilled || migration.RewritesRows };
        }

        var (record, json) = (change.Record, Encoding.UTF8.GetBytes(migration.ToJson()));
        var headers = record.Headers.Select(it => it.Key == Migration.Header ? new(it.Key, json) : it);
        return change with { Record = record with { Headers = [.. headers] }, Migration = Migration.Parse(json) };
    }

    /// <summary>The old rows of a new masked column get the mask from a copy, and never the column's default.</summary>
    private Migration WithoutHiddenFills(Migration migration)
    {
        if (migration.After is not { } table)
            return migration;
        var columns = table.Columns.Select(column =>
            column.IsFilled && _columns.Hidden.RuleOf(table, column.Name) is not null
                ? column with { Fill = null, FillJson = null, IsFilled = false, IsRewritten = true } : column);
        return migration with { After = table with { Columns = [.. columns] } };
    }
}
