using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>Decides whether a copy may replace and delete the rows under its source's name in shared tables.</summary>
internal sealed class SharedRows(CopyOrder order, TargetContext context)
{
    private const string ReusedName = "column_name_reused";

    private string Pipeline => context.Config.Name;

    private bool AllowsDrops => context.Deletions.AllowsDrops == true
        || context.Config.Given.GetValueOrDefault(PipelineSettings.RelationalDropsProperty) == "true";

    /// <summary>Other sources may still write the column, so it cannot make way as in a table of one source.</summary>
    public static Finding Reused(string table, DisplacedColumn column, string pipeline) => Finding.Wrong(
        ReusedName, table,
        $"the source has renamed column {column.Name} of table {table} to {column.InSource}, and has given the former "
        + "name to another column. In the shared table, this source's versions and deleted rows from before the "
        + $"rename have the values of {column.InSource} under the name {column.Name}",
        $"in those rows, move the values from {column.Name} to {column.InSource}, or let your queries read them "
        + "there. Then run " + Remedy.Alter(pipeline, "--accept", $"{ReusedName}:{CommandOption.PatternOf(table)}"));

    /// <param name="isKnown">Whether the pipeline has written the table of a full name.</param>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    public void Check(IEnumerable<CopiedTable> tables, Func<string, bool> isKnown)
    {
        foreach (var table in tables.Where(it => it.HasRows))
        {
            var name = table.Layout.Table.Names.FullName;
            if (!isKnown(name) && (order.Foreign.Contains(name) || order.NewNames.Contains(name)))
                throw CollisionOf(table.Layout.Table.Names) ?? new TableRefusedException(name,
                    $"the target has rows of table {name} under this source's name, and the pipeline has no record "
                    + "that it has written them")
                {
                    Remedy = "if no other pipeline has this --source-name, run " + Remedy.Alter(Pipeline, "--adopt"),
                };
            if (table.Layout.IsMirror)
                RequireConsent(name);
        }
    }

    /// <summary>Null for a table with a mode, which loses nothing.</summary>
    public MirrorLosses? LossesOf(CopiedTable table) =>
        table.Layout.IsMirror ? new MirrorLosses(table, context, AllowsDrops) : null;

    private TableRefusedException? CollisionOf(JournalTable table)
    {
        var current = order.View.Tables.Select(it => it.Names).Where(it => order.Current.Contains(it.FullName));
        return TableRules.CollisionAmong(context.Config.Given, table, current) is { } problem
            ? TableRefusedException.OfName(table.FullName, problem, Pipeline) : null;
    }

    private void RequireConsent(string table)
    {
        if (order.Archives.Contains(table))
            throw new TableRefusedException(
                table, $"a copy of the shared table {table} would delete the rows that the connectors' settings keep")
            {
                Remedy = "remove the settings that skip deletes or limit snapshots, and run " + Remedy.Resume(Pipeline),
            };
        if (order.Of(table).DroppedPartition is { } partition && !AllowsDrops)
            throw new TableRefusedException(
                table, $"the source has removed {partition} of {table}, which would delete its rows in the target")
            {
                Remedy = "save what you need of them, and run " + Remedy.Alter(Pipeline, "--allow-drops"),
            };
    }
}
