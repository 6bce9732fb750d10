using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Cascades;

/// <summary>Finds the cascades that a target cannot repeat, because a rule takes their foreign key from it. Pure.
/// </summary>
internal static class MissedCascades
{
    /// <summary>Names a cascade into a table that a mode or shared tables would lose; null if there is none.</summary>
    public static string? OfVersions(DescribedTable child, TableRules rules)
    {
        var name = child.Table.Names.FullName;
        var link = CascadeLink.AllOf(child)
            .FirstOrDefault(it => (rules.ModeOf(name) ?? rules.ModeOf(it.Parent.FullName)) is not null);
        return link is null || !rules.RepeatsCascades ? null
            : Problem(name, link.Parent, rules.SharesTables ? "shared tables" : "a table with a mode");
    }

    /// <summary>Whether a migration may give a table with versions a cascade, which only a copy would show.</summary>
    public static bool MayBeginWith(Migration migration, TableRules rules) => rules.RepeatsCascades
        && migration is { After.FullName: var table, IsDeparture: false } && rules.ModeOf(table) is not null
        && (migration.MayMissChanges || migration.MayHideDeletes);

    /// <param name="order">Its tables have passed their pseudonyms.</param>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    public static void RequireNone(CopyOrder order, TableRules rules, string pipeline)
    {
        foreach (var table in order.Tables.Where(_ => rules.RepeatsCascades))
        {
            var name = table.Table.Names.FullName;
            if ((OfVersions(table, rules) ?? OfHidden(table)) is { } problem)
                throw new TableRefusedException(name, problem)
                {
                    Remedy = "to continue without the table, run "
                        + Remedy.Alter(pipeline, "--exclude", CommandOption.PatternOf(name))
                        + ". If those actions never run, run " + Remedy.Alter(pipeline, "--ignore-cascades"),
                };
        }
    }

    private static string? OfHidden(DescribedTable child) =>
        CascadeLink.AllOf(child).Select(link => link.Parent)
            .FirstOrDefault(parent => child.Creation?.Table.LeftOut?.Any(it => it.Parent == parent) == true) is { } lost
            ? Problem(child.Table.Names.FullName, lost, "its hidden columns") : null;

    private static string Problem(string child, ReferencedKey parent, string cause) =>
        $"the source does not log what the foreign key to {parent.FullName} changes in {child}, and the target cannot "
        + $"repeat that with {cause}";
}
