using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Keyless;

/// <summary>
/// Gives the tables without a key their <see cref="RowIds"/>, so that the target takes them for tables with one.
/// Invariant: a copy replaces all rows of such a table, because it gives them other ids.
/// </summary>
internal sealed class RowIdTarget(ITarget target, StoreSession session)
    : RewritingTarget<bool>(target, session, "row_ids")
{
    private readonly StoreEvents _events = new();
    private readonly Dictionary<string, RowIdChanges> _open = [];

    public override CopyReason? CopyReasonAfter(Migration migration) => Inner.CopyReasonAfter(migration)
        ?? (migration is { Before: { } before, After: not null, IsDeparture: false }
            && Tables.ContainsKey(before.FullName) && migration.Changes.HasAny(~Alterations.Extensions)
            ? CheapestStep.ReasonFor(migration.Changes & ~Alterations.Extensions) : null);

    public override async Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        var copied = order.Tables.Select(it => it.Table.Names.FullName).ToHashSet();
        var keyless = order.Tables.Where(GetsIds).ToDictionary(it => it.Table.Names.FullName);
        foreach (var name in copied)
            Tables.Remove(name);
        await Effects.ForgetAsync(copied, cancellation);
        if (keyless.Count == 0)
            return await Inner.BeginCopyAsync(order, cancellation);
        foreach (var (name, table) in keyless)
        {
            if (RowIds.TakeNameIn(table.Row))
                throw Refusal(name, $"it has a column {RowIds.Hash} or {RowIds.Id}", "rename that column");
            Tables[name] = true;
        }
        var extended = order with
        {
            View = new RewrittenView(order.View, Describe, NewRewriter),
            Tables = [.. order.Tables.Select(Describe)],
            Limit = order.Limit?.Without(keyless.Keys),
        };
        var copy = await Inner.BeginCopyAsync(extended, cancellation);
        if (keyless.Keys.FirstOrDefault(KeepsData) is { } kept)
        {
            await copy.DisposeAsync();
            throw Refusal(kept, "its copy cannot keep rows or columns that only the target has",
                "give it a key, or end the option that keeps them");
        }
        return new WatchedCopy(copy) { Staged = token => ReportOverlapAsync(order.View, [.. keyless.Keys], token) };

        bool KeepsData(string table) => copy.Overwritten.Contains(table) || Session.Context.Kept.Of(table) is not null;

        DescribedTable Describe(DescribedTable table) => GetsIds(table) ? RowIds.Describe(table) : table;

        Func<ChangeEntry, ChangeEntry>? NewRewriter(JournalTable table) =>
            keyless.ContainsKey(table.FullName) ? new RowIds(table).Copied : null;
    }

    protected override async Task<IReadOnlyList<ChangeEntry>> RewriteAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        if (Tables.Count == 0)
            return changes;
        var events = new List<ChangeEntry>();
        foreach (var entry in changes)
        {
            if (entry.Table is not { } table || !Concerns(table, entry.Migration))
            {
                events.Add(entry);
                continue;
            }
            var change = _events.Read(entry);
            if (entry.Migration is not null || change.Operation == ChangeOperation.Truncate)
            {
                await FlushAsync(events, cancellation);
                events.Add(entry.Migration is { IsDeparture: false } it ? Follow(table, it, entry) : entry);
                await Inner.WriteAsync(events, cancellation);
                events = [];
            }
            else if (change is { IsEnvelope: true, Operation: not ChangeOperation.Control })
            {
                if (!_open.TryGetValue(table.FullName, out var open))
                    _open[table.FullName] = open = new RowIdChanges(table, Session, Effects);
                open.Add(entry, change);
            }
        }
        await FlushAsync(events, cancellation);
        return events;
    }

    private bool Concerns(JournalTable table, Migration? migration) =>
        Tables.ContainsKey(table.FullName) || Tables.ContainsKey(migration?.Before?.FullName ?? "");

    private bool GetsIds(DescribedTable table) => Session.Definition.RowIds == true && RowIds.AreNeeded(table)
        && Session.Rules.ModeOf(table.Table.Names.FullName) is null;

    private async Task FlushAsync(List<ChangeEntry> events, CancellationToken cancellation)
    {
        foreach (var table in _open.Values)
            await table.FlushAsync(events, cancellation);
    }

    private ChangeEntry Follow(JournalTable table, Migration migration, ChangeEntry entry)
    {
        if (migration is not { Before: { } before, After: { } after } || !Tables.ContainsKey(before.FullName))
        {
            Tables.Remove(table.FullName);
            return entry;
        }
        var reason = CopyReasonAfter(migration);
        if (reason is not null || _events.RowSchemaOf(entry) is not { } row || RowIds.TakeNameIn(row))
            throw TableRefusedException.CopyFirst(before.FullName, reason ?? CopyReasons.NotInPlace);
        var extended = new RowIds(table).TableOf(row);
        return extended.EventOf(
            migration with { Before = extended.Extend(before), After = extended.Extend(after) }, entry);
    }

    private async Task ReportOverlapAsync(ISourceSnapshot view, List<string> tables, CancellationToken cancellation)
    {
        var context = Session.Context;
        context.Withdraw(it => it is { Name: TableCaveats.Overlap, Table: { } table } && tables.Contains(table));
        if (!view.Position.Covers(await view.EndAsync(cancellation)))
            tables.ForEach(table => context.Found(TableCaveats.OfOverlap(context.Config.Name, table)));
    }

    private TableRefusedException Refusal(string table, string reason, string fix) =>
        new(table, $"table {table} has no key, and {reason}")
        {
            Remedy = $"{fix}. To continue without the table, run "
                + Remedy.Alter(Session.Context.Config.Name, "--exclude", CommandOption.PatternOf(table)),
        };
}
