using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Keyless;

/// <summary>
/// Gives the tables without a key their <see cref="RowIds"/>, so that the target takes them for tables with one.
/// Invariant: a copy replaces all rows of such a table, because it gives them other ids.
/// </summary>
/// <param name="getsIds">Whether a table's plan has row ids.</param>
internal sealed class RowIdRule(RuleSession session, IStoredRows stored, Func<DescribedTable, bool> getsIds)
    : ILookupRule
{
    private readonly RuleTables<bool> _tables = session.State.Add<bool>("row_ids");
    private readonly Dictionary<string, RowIdChanges> _open = [];

    public CopyReason? CopyReasonAfter(Migration migration, IRuleOutput output) => output.CopyReasonAfter(migration)
        ?? (HasIds(migration.Before?.FullName) ? RowIds.CopyReasonAfter(migration) : null);

    public async Task<CopySteps> PlanCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        var copied = order.Tables.Select(it => it.Table.Names.FullName).ToHashSet();
        var keyless = order.Tables.Where(getsIds).ToDictionary(it => it.Table.Names.FullName);
        _tables.Remove(copied);
        await _tables.Effects.ForgetAsync(copied, cancellation);
        foreach (var (name, table) in keyless)
        {
            if (RowIds.TakeNameIn(table.Row))
                throw Refusal(name, $"it has a column {RowIds.Hash} or {RowIds.Id}", "rename that column");
            _tables.Set(name, true);
        }

        return keyless.Count == 0 ? CopySteps.None : new CopySteps
        {
            LayoutOf = table => keyless.ContainsKey(table.FullName) ? new RowIds(table) : null,
            Begun = copy => RequireReplaced(copy, keyless.Keys),
            Staged = token => ReportOverlapAsync(order.View, [.. keyless.Keys], token),
        };
    }

    public async Task<IReadOnlyList<ChangeEntry>> ApplyAsync(
        IReadOnlyList<ChangeEntry> changes, IRuleOutput output, CancellationToken cancellation)
    {
        if (_tables.All.Count == 0)
            return changes;
        var events = new List<ChangeEntry>();
        foreach (var entry in changes)
        {
            if (entry.Table is not { } table || !(HasIds(table.FullName) || HasIds(entry.Migration?.Before?.FullName)))
            {
                events.Add(entry);
                continue;
            }
            var change = session.Changes.Read(entry);
            if (change.Migration is not null || change.Operation == ChangeOperation.Truncate)
            {
                await FlushAsync(events, cancellation);
                events.Add(Follow(change, output) ?? entry);
                await output.WriteAsync(events, cancellation);
                events = [];
            }
            else if (change is { Row: not null, Operation: not ChangeOperation.Control })
            {
                if (!_open.TryGetValue(table.FullName, out var open))
                    _open[table.FullName] = open = new RowIdChanges(table, stored, _tables.Effects);
                open.Add(change);
            }
        }
        await FlushAsync(events, cancellation);
        return events;
    }

    private bool HasIds(string? table) => table is not null && _tables.All.ContainsKey(table);

    private async Task FlushAsync(List<ChangeEntry> events, CancellationToken cancellation)
    {
        foreach (var table in _open.Values)
            await table.FlushAsync(events, cancellation);
    }

    /// <summary>Returns null if the target gets the change as it is.</summary>
    private ChangeEntry? Follow(TypedChange change, IRuleOutput output)
    {
        if (change.Migration is not { IsDeparture: false } migration)
            return null;
        if (migration is not { Before: { } before, After: { } after } || !HasIds(before.FullName))
        {
            _tables.Remove([change.Table.FullName]);
            return null;
        }
        var reason = CopyReasonAfter(migration, output);
        if (reason is not null || change.Row is not { } row || RowIds.TakeNameIn(row))
            throw TableRefusedException.CopyFirst(before.FullName, reason ?? CopyReasons.NotInPlace);
        var extended = new RowIds(change.Table).TableOf(row);
        return extended.EntryOf(
            migration with { Before = extended.Extend(before), After = extended.Extend(after) }, change);
    }

    private void RequireReplaced(ITableCopy copy, IEnumerable<string> tables)
    {
        if (tables.FirstOrDefault(KeepsData) is { } kept)
            throw Refusal(kept, "its copy cannot keep rows or columns that only the target has",
                "give it a key, or end the option that keeps them");

        bool KeepsData(string table) => copy.Overwritten.Contains(table) || session.Context.Kept.Of(table) is not null;
    }

    private async Task ReportOverlapAsync(ISourceSnapshot view, List<string> tables, CancellationToken cancellation)
    {
        var context = session.Context;
        context.Withdraw(it => it is { Name: TableCaveats.Overlap, Table: { } table } && tables.Contains(table));
        if (!view.Position.Covers(await view.EndAsync(cancellation)))
            tables.ForEach(table => context.Found(TableCaveats.OfOverlap(context.Config.Name, table)));
    }

    private TableRefusedException Refusal(string table, string reason, string fix) =>
        new(table, $"table {table} has no key, and {reason}")
        {
            Remedy = $"{fix}. To continue without the table, run "
                + Remedy.Alter(session.Context.Config.Name, "--exclude", CommandOption.PatternOf(table)),
        };
}
