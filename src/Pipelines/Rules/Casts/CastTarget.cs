using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>
/// Applies --cast before a target that derives its types from events.
/// Invariant: a column that has values gets another cast only by a copy of its table.
/// </summary>
internal sealed class CastTarget(ITarget target, StoreSession session)
    : RewritingTarget<TableCasts>(target, session, "column_casts")
{
    private readonly Dictionary<string, CastEvents> _open = [];

    private CastRules Rules => field ??= new(Session.Definition.Cast);

    private bool IsUnused => Rules.Texts.Count == 0 && Tables.Count == 0;

    public override CopyReason? CopyReasonAfter(Migration migration) =>
        Inner.CopyReasonAfter(migration) ?? (Recasts(migration) ? CopyReasons.ConcernsCasts : null);

    public override async Task<List<string>> RecastAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        if (tables.Count == 0)
            return [];
        var pseudonyms = new PseudonymRules(Session.Definition);
        var recast = (await Session.Source.DescribeAsync(cancellation)).Select(it => pseudonyms.Apply(it))
            .Where(it => !CastsOf(it).HasSameColumns(StoredOf(it.Table.Names.FullName)));
        return [.. recast.Select(it => it.Table.Names.FullName).Intersect(tables.Select(it => it.FullName))];
    }

    public override Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (IsUnused)
            return Inner.BeginCopyAsync(order, cancellation);
        foreach (var table in order.Tables)
        {
            var name = table.Table.Names.FullName;
            if (TableCasts.ProblemOf(Rules, table) is { } problem)
                throw new TableRefusedException(name, problem) { Remedy = FieldCast.Possible };
            if (!CastsOf(table).HasSameColumns(StoredOf(name)))
                Session.Context.Withdraw(it => it.Name == CastRules.LostFinding && it.Table == name);
            Set(name, CastsOf(table));
        }
        foreach (var warning in order.Missed.SelectMany(Rules.LostIn))
            Session.Context.Found(warning);

        // Loads run on other threads, while migrations of other tables may go on.
        var casts = Tables.ToDictionary();
        var converted = order with
        {
            View = new RewrittenView(order.View, Describe, NewRewriter),
            Tables = [.. order.Tables.Select(Describe)],
            Limit = order.Limit?.Without(casts.Keys),
            ChangesOf = (name, token) => order.ChangesOf(name, token)
                .Select(changes => changes.ConvertAll<ChangeEntry>(order.HasConsent(name) ? ApplyIfPossible : Apply)),
            IsOnlyBehind = name => order.IsOnlyBehind(name) && !casts.ContainsKey(name),
            KeepsValues = (name, column) => order.KeepsValues(name, column)
                && casts.GetValueOrDefault(name)?.Columns.ContainsKey(column) != true,
        };
        return Inner.BeginCopyAsync(converted, cancellation);

        DescribedTable Describe(DescribedTable table) => CastsOf(table).Describe(table);

        Func<ChangeEntry, ChangeEntry>? NewRewriter(JournalTable table) =>
            casts.TryGetValue(table.FullName, out var own) ? NewEvents(table, own).Apply : null;
    }

    protected override Task<IReadOnlyList<ChangeEntry>> RewriteAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<ChangeEntry>>(IsUnused ? changes : changes.Select(Apply).ToList());

    private ChangeEntry Apply(ChangeEntry change)
    {
        if (change.Migration is { IsDeparture: false } migration)
            change = change with { Migration = Follow(migration, change) };
        if (change.Table is not { } table || !Tables.TryGetValue(table.FullName, out var casts))
            return change;
        if (!_open.TryGetValue(table.FullName, out var events))
            _open[table.FullName] = events = NewEvents(table, casts);
        return events.Apply(change);
    }

    /// <summary>
    /// A value that the source has since corrected must not stop a resync. Its change keeps the source's types, so it
    /// still names its row, and a history takes it for a gap.
    /// </summary>
    private ChangeEntry ApplyIfPossible(ChangeEntry change)
    {
        try
        {
            return Apply(change);
        }
        catch (TableRefusedException) when (change.Migration is null)
        {
            var record = change.Record;
            return change with { Record = record with { Headers = [.. record.Headers, new(CopyOrder.Unfit, [])] } };
        }
    }

    private Migration Follow(Migration migration, ChangeEntry change)
    {
        var former = (migration.Before ?? migration.Table).FullName;
        var before = StoredOf(former);
        var after = TableCasts.Of(Rules, migration.After);
        var isPossible = after.FindImpossible(new StoreEvents().RowSchemaOf(change)) is null;
        if (migration.Before is not null && !(isPossible && before.Survive(migration, after)))
            throw TableRefusedException.CopyFirst(former, CopyReasons.ConcernsCasts);
        Set(former, TableCasts.None);
        Set(migration.Table.FullName, after);
        return migration with { Before = before.Define(migration.Before), After = after.Define(migration.After) };
    }

    private bool Recasts(Migration migration) => !IsUnused && !migration.IsDeparture
        && !TableCasts.Of(Rules, migration.Before).Survive(migration, TableCasts.Of(Rules, migration.After));

    private CastEvents NewEvents(JournalTable table, TableCasts casts) =>
        new(table, casts, Session.Context.Config.AllowedLosses);

    private TableCasts CastsOf(DescribedTable table) => TableCasts.Of(Rules, table.Creation?.After);

    private TableCasts StoredOf(string table) => Tables.GetValueOrDefault(table) ?? TableCasts.None;

    private void Set(string table, TableCasts casts)
    {
        _open.Remove(table);
        Tables.Remove(table);
        if (casts.Columns.Count > 0)
            Tables[table] = casts;
    }
}
