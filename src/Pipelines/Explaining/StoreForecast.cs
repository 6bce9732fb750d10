using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Explaining;

/// <summary>Predicts the step of <see cref="MigrationRules"/> without a connection to the target.</summary>
/// <param name="context">Its kept data has been read.</param>
internal sealed class StoreForecast(TargetContext context, Alterations abilities)
{
    private bool HasUsersTransforms => ConnectorConfig
        .Split(context.Config.Given.GetValueOrDefault(SinkProperties.Transforms, ""))
        .Any(name => name != "name" && !name.StartsWith(TargetProperties.RenamingRouter, StringComparison.Ordinal));

    public Cost Of(PlannedChange change, Migration migration)
    {
        var table = migration.Table;
        var names = new JournalTable(table.FullName, table.Schema, table.Name, Topic: "");
        var meetsKeptData = change.ReusesName || context.Kept.Of(table.FullName) is not null;
        var changesFields = migration.Changes.HasAny(Alterations.RenameColumn | Alterations.FillColumn);
        var (step, reason) = MigrationRules.StepIn(context.Capture, migration, abilities, context.Deletions);
        return step switch
        {
            _ when HasUsersTransforms => Cost.Unknown("the sink has transforms of its own"),
            TargetStep.Stop => Cost.Stop("it drops data, which needs your consent unless the table is empty"),
            TargetStep.Nothing => Cost.Nothing,
            _ when migration.After is { Key.Count: 0 } => Cost.Unknown("the pipeline stops unless a key follows"),
            _ when meetsKeptData => Cost.Unknown("dropped data that the target keeps can cause a copy or a stop"),
            _ when reason is not null => Cost.Copy(reason),
            TargetStep.Fill when MigrationRules.MayKeepRowsIn(context, context.Deletions, names) =>
                Cost.Copy(CopyReasons.KeptRows),
            _ when migration.RenamesTable && context.Config.ToleratesErrors => Cost.Copy(CopyReasons.NotRenamed),
            _ when changesFields && !MigrationRules.HasPlainRecordsIn(context.Capture, migration) =>
                Cost.Unknown("some stores copy the table if the capture changes its key or its fields' names"),
            _ when MayRefuseType(migration) || migration.Added.Any(IsList) =>
                Cost.Unknown("the column's type in the target decides whether the table is altered or copied"),
            TargetStep.Fill => Cost.Fill,
            _ => Cost.Alter,
        };
    }

    /// <summary>A target that refines a type in place also widens each outside its key, within one kind of value.
    /// </summary>
    private bool MayRefuseType(Migration migration) =>
        migration.Changes.HasAny(Alterations.WidenColumn | Alterations.RefineColumn)
        && (!abilities.HasFlag(Alterations.RefineColumn) || CheapestStep.ColumnsWithOtherJson(migration).Any()
            || migration.Kept.Any(it => it.Old.Type != it.New.Type && migration.Table.Key.Contains(it.New.Name)));

    private static bool IsList(ColumnDefinition column) =>
        column.Type.EndsWith(']') || column.Type.StartsWith("vector", StringComparison.Ordinal);
}
