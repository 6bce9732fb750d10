using System.Data.Common;
using Millrace.Base;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Postgres.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;
using Npgsql;

namespace Millrace.Connect.Jdbc.Postgres.Migrating;

/// <summary>Applies a migration in the open transaction, together with the changes of its table's types.</summary>
internal sealed class PostgresMigrator(
    Database database, Action<Notice> log, Action<Finding>? found, StreamedTables? pipeline)
    : Migrator(database, log, found, pipeline)
{
    protected override bool IsOutOfOrder(MigrationStep step, DbException refusal) => StepRunner.IsDuplicate(refusal)
        ? step.NamesPart
        : refusal.SqlState is PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.UndefinedColumn
            or PostgresErrorCodes.DatatypeMismatch
            or PostgresErrorCodes.InvalidTextRepresentation or PostgresErrorCodes.InvalidObjectDefinition;

    protected override bool IsAboutParent(DbException refusal) =>
        refusal.SqlState is PostgresErrorCodes.ForeignKeyViolation or PostgresErrorCodes.InvalidForeignKey;

    protected override async Task AlterAsync(Run run, Table? existing, CancellationToken cancellation)
    {
        if (Pipeline is not null && await Pipeline.MayBecomeParentAsync(run.Migration, run.Name, cancellation))
            throw LeftToCopy(run, "foreign keys may refer to its new name");
        if (Pipeline is not null && await Pipeline.DropsInheritedAsync(run.Migration, run.Former, cancellation))
            throw LeftToCopy(run, "it drops an inherited column");
        await RenameUsedAsync(run, cancellation);
        var labels = await EnumLabels.StatementsAsync(Database, run.Migration, cancellation);
        if (labels.Exists(EnumLabels.NeedsCommit))
        {
            var wasOpen = await Database.AbortAsync(cancellation);

            // The rollback may have undone a rename.
            var committed = await EnumLabels.StatementsAsync(Database, run.Migration, cancellation);
            if (committed.Exists(EnumLabels.NeedsCommit))
                labels = committed;
            else if (Pipeline is not null)
                throw LeftToCopy(run, "it changes an enum that its transaction has created");
            foreach (var sql in labels)
                await RunAsync(run, new MigrationStep(sql), cancellation);
            if (wasOpen)
                throw Repeated(run);
            labels.Clear();
        }
        var placed = Pipeline?.Relocated(run.Migration) ?? run.Migration;
        if (run.Migration.PromotedIndex is not null && placed.PromotedIndex is null)
            throw LeftToCopy(run, "its new primary key needs another name in the target");
        if (placed.After is { } after && !Database.Settings.CopiesRowSecurity)
            placed = placed with { After = after with { HasRowSecurity = false } };
        var plan = new PostgresPlan(placed, run.Name, existing, Database.Dialect)
        {
            Translated = run.Translated,
            RetainedColumns = run.RetainedColumns,
        };
        var steps = await StepsAsync(run, plan, existing, cancellation);
        if (Pipeline is not null)
            steps.InsertRange(0, UsedObjects.Loosening(run.Migration));
        await InTransactionAsync(run, [.. labels.Select(sql => new MigrationStep(sql)), .. steps], cancellation);
        if (Pipeline is null)
            return;

        // The statements above follow the labels of an enum that the table has used before.
        var followed = run.Migration.KeptUses.Where(it => it.Old == it.New || it.New.Kind == UsedKind.Enum);
        var others = (run.Migration.After?.Uses ?? []).Except(followed.Select(it => it.New));
        if (await UsedObjects.DifferingAsync(Database, others, cancellation) is [var type, ..])
            throw LeftToCopy(run, $"it replaces or changes type {type.Name}");
    }

    private async Task RenameUsedAsync(Run run, CancellationToken cancellation)
    {
        if (run.Migration.KeptUses.All(it => it.Old.Name == it.New.Name))
            return;
        var name = run.Former with { Schema = run.Former.Schema ?? run.Migration.Table.Schema };
        var present = await new TargetDefinitions(Database).FindAsync(name, cancellation);
        foreach (var renamed in UsedObjects.Renamed(run.Migration.Before, run.Migration.Table, present))
        {
            await Runner.BeginAsync(cancellation);
            foreach (var step in UsedObjects.Rename(renamed.Present.Kind, renamed.Present.Name, renamed.Name))
                await RunAsync(run, step with { IsOptional = step.IsOptional || Pipeline is null }, cancellation);
        }
    }
}
