using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.MySql.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Explaining;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Predicts what <see cref="TargetWriter"/> and <see cref="Migrator"/> do about the migrations of one script, by
/// calling their decisions. Those need only the settings and the dialect, so the session may be closed.
/// </summary>
internal sealed class JdbcForecast(Database database, TargetContext context)
{
    private const Alterations Unpredictable = Alterations.ChangeKey | Alterations.RearrangeKey
        | Alterations.DropGeneratedColumn | Alterations.ReplacePartition;

    /// <summary>In MySQL, the names of the columns that begin a foreign key; null if any column may.</summary>
    private HashSet<string?>? _foreignColumns;

    private StreamedTables Streamed => field ??= new TargetSchema(
        database, context, new Tables(database, context.Log).NameOf, new StoredTexts(database, StoredTexts.Definitions))
        .ForStream();

    /// <summary>A URL does not tell MySQL from MariaDB. No other product needs a connection.</summary>
    public async Task PrepareAsync(CancellationToken cancellation)
    {
        if (database.Settings.Url.Product != Product.MySql)
            return;
        database.IsProbe = true;
        await database.OpenAsync(cancellation);
        if (database.Dialect.Product != "MySQL")
            return; // MariaDB locks each table's definition to answer the query.
        var rows = await database.QueryAsync("SELECT column_name FROM information_schema.key_column_usage WHERE "
            + "table_schema = DATABASE() AND referenced_table_name IS NOT NULL AND ordinal_position = 1", cancellation);
        _foreignColumns = new HashSet<string?>(rows.Select(row => row[0]), StringComparer.OrdinalIgnoreCase);
    }

    public Cost Of(PlannedChange change, Migration migration)
    {
        var settings = database.Settings;
        if (!settings.FollowsMigrations)
            return Cost.Unknown("the sink does not follow migrations");
        if (migration.Changes.HasAny(Alterations.RenameColumn)
            || migration.Statement?.Contains("REFERENCES", StringComparison.OrdinalIgnoreCase) == true)
            _foreignColumns = null;
        var policy = context.Deletions with { AllowsDrops = settings.AppliesDrops };
        var step = CheapestStep.For(migration.Changes, FollowedAlterations.OfSameProduct, policy).Step;
        if (step == TargetStep.Stop)
            return Cost.Stop("it drops data, which needs --allow-drops or your own statement in the target");
        if (policy.Policies.Column == Verdict.Keep && migration.After is not null
            && Streamed.Kept.ColumnsOf(migration).Count < migration.Dropped.Count())
            return Cost.Stop("it drops a column that the target cannot keep");
        if (migration.After is not null && !database.HasTransactionalDdl && Streamed.Kept.Concerns(migration))
            return Cost.Copy(ObstacleOf(settings.Casts.Apply(migration)) ?? CopyReasons.KeptDrop);
        if (migration.Changes.HasAny(Unpredictable) || migration.ReplacesKeys
            || (!settings.TakesKeyless && (migration.MayRemoveKeys || migration.After is { Key.Count: 0 })))
            return Cost.Unknown("this change of a key, generated column or partition can cause a copy or a stop");

        // A script has a default's expression, whose value only PostgreSQL knows.
        var dependsOnValue = step == TargetStep.Fill && migration.Product == TypeMapping.Postgres
            && settings.Url.Product == Product.MySql;
        if ((ObstacleOf(settings.Casts.Apply(migration)) ?? Streamed.CopyReasonAfter(migration)) is { } reason)
            return dependsOnValue ? Cost.Unknown("the table is copied unless the whole change can be translated")
                : Cost.Copy(reason);
        if (MayRefuseType(migration))
            return Cost.Unknown("the column's default and indexes in the target decide whether the table is copied");
        if (change.Cascades)
            return Cost.Unknown("CASCADE may drop foreign keys of other tables, which can cause a copy");

        // A script's definition keeps the parts of a dropped column.
        var loosened = migration.Dropped.Any() ? migration with { After = migration.Table with { Parts = [] } }
            : migration;
        if (Streamed.LacksDetailsAfter(loosened) && ProductPair.MayDropConstraint(loosened))
            return Cost.Unknown("the table is copied if the target has " + (settings.Url.Product == Product.MySql
                ? "a unique index on it" : "a cascading foreign key on it"));
        if (!change.IsOfNewTable && MayReplaceIndex(migration))
            return Cost.Unknown("the table is copied if the statement may replace the index of a foreign key");
        return step switch
        {
            TargetStep.Fill => Cost.Fill,
            TargetStep.Nothing when Streamed.LacksDetailsAfter(migration) => Cost.Alter,
            TargetStep.Nothing when migration.Product != database.Dialect.Product => Cost.Nothing,
            _ => Cost.Alter,
        };
    }

    /// <summary>Why the target refuses a migration, in the order in which it asks.</summary>
    private CopyReason? ObstacleOf(Migration migration) => migration.After is null ? null
        : Streamed.DefinitionObstacleOf(migration)
            ?? Streamed.ObstacleOf(database.Settings.LowersNames ? LowerCase.Of(migration) : migration);

    /// <summary>MySQL declares a wider column again, and PostgreSQL's identity cannot become a numeric.</summary>
    private bool MayRefuseType(Migration migration) => migration.Product != database.Dialect.Product
        && migration.Kept.Any(it => it.Old.Type != it.New.Type && (database.Settings.Url.Product != Product.Postgres
            || (it.New.Type.EndsWith(" unsigned", StringComparison.Ordinal)
                && it.New.Type.StartsWith("bigint", StringComparison.Ordinal))));

    /// <summary>Assumes an index and a foreign key on each column that may have them.</summary>
    private bool MayReplaceIndex(Migration migration)
    {
        if (database.Settings.Url.Product != Product.MySql || migration.Before is not { } table)
            return false;
        var parts = table.Columns.Where(column => _foreignColumns?.Contains(column.Name) != false)
            .Select(column => new PartDefinition(column.Name, "INDEX", column.Name, Sql: "")
            {
                Role = PartRole.Index,
                Columns = [column.Id],
                Parent = new ReferencedKey(table.Schema, table.Name, table.Key, Actions: ""),
            });
        return MySqlStatements.MayReplaceIndex(migration, table with { Parts = [.. parts] });
    }
}
