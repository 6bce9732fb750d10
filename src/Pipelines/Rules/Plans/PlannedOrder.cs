using Millrace.Connect.Journal;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Plans;

/// <summary>A copy's order with the plans of its tables. Immutable.</summary>
internal sealed class PlannedOrder
{
    private readonly CopyOrder _order;
    private readonly PlannedChanges _changes;
    private readonly Func<JournalTable, TablePlan> _planOf;

    private PlannedOrder(CopyOrder order, PlannedChanges changes, Func<JournalTable, TablePlan> planOf) =>
        (_order, _changes, _planOf) = (order, changes, planOf);

    /// <summary>Checks the source's tables against the rules, and gives them their present casts.</summary>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    public static async Task<PlannedOrder> OfAsync(
        CopyOrder order, TablePlans plan, PlannedChanges changes, StoredCasts? casts, CancellationToken cancellation)
    {
        if (!plan.Pseudonyms.IsEmpty)
            changes.HiddenColumns.Require(order);
        order = order with { Missed = [.. order.Missed.Select(plan.Shown)] };
        var shown = order with { Tables = [.. order.Tables.Select(table => plan.Pseudonyms.Apply(table))] };
        order = order with { Filters = await changes.Names.CheckAsync(shown, cancellation) };
        MissedCascades.RequireNone(shown, plan.Tables, changes.Pipeline);
        casts?.Begin(shown);
        changes.ForgetPlans();

        // Loads run on other threads, while migrations of other tables may go on.
        var copied = shown.Tables.ToDictionary(
            table => table.Table.Names.FullName,
            table => casts is null ? plan.Of(table) with { Casts = null } : plan.Of(table));
        var stored = casts?.All.ToDictionary() ?? [];
        return new PlannedOrder(order, changes, table =>
            copied.GetValueOrDefault(table.FullName)
            ?? plan.Of(table.FullName, stored.GetValueOrDefault(table.FullName)));
    }

    /// <summary>The order in which all tables, rows and changes have passed the plans.</summary>
    /// <param name="rules">They give tables their layouts; none for the order that those rules themselves get.</param>
    public CopyOrder With(IReadOnlyList<CopySteps> rules)
    {
        var plans = _order.Tables.Select(table => table.Table.Names).ToDictionary(it => it.FullName, LaidOut);
        var planned = _order with
        {
            View = new PlannedView(_order, table => plans.GetValueOrDefault(table.FullName) ?? LaidOut(table)),
            Tables = [.. _order.Tables.Select(table => plans[table.Table.Names.FullName].Describe(table))],
            ChangesOf = ChangesOf,
            Of = name => plans.GetValueOrDefault(name)?.Amend(_order.Of(name)) ?? _order.Of(name),

            // A watermark is a key of the source, and the journal's changes follow it as they are.
            Limit = _order.Limit is not { } limit ? null : limit with
            {
                Tables = limit.Tables.Where(it => plans.GetValueOrDefault(it.Key)?.KeepsSourceValues == true)
                    .ToDictionary(),
            },
        };
        return rules.Aggregate(planned, (order, rule) => rule.Amend(order));

        TablePlan LaidOut(JournalTable table) => _planOf(table) with
        {
            Layout = rules.Select(rule => rule.LayoutOf(table)).FirstOrDefault(layout => layout is not null),
        };
    }

    private IAsyncEnumerable<List<ChangeEntry>> ChangesOf(string name, CancellationToken cancellation)
    {
        var runner = new PlanRunner();
        TablePlan? plan = null;
        return _order.ChangesOf(name, cancellation)
            .Select(changes => changes.Select(Apply).OfType<ChangeEntry>().ToList());

        ChangeEntry? Apply(ChangeEntry change)
        {
            if (change.Table is not { } table)
                return change;

            // A value that the source has since corrected must not stop a resync.
            plan ??= _planOf(table) with { MarksUnfit = _order.Of(name).HasConsent };
            return _changes.Apply(runner, plan, table, change);
        }
    }
}
