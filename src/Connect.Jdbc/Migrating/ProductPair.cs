using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>The facts of a migration that depend on the source's product, and so belong to no target's home.</summary>
internal sealed class ProductPair(Database database)
{
    public static Precedence PrecedenceOf(Migration migration, List<TranslatedColumn> translated, RelationalFacts facts)
    {
        var onlyAdds = migration.Product == TypeMapping.Postgres
            ? translated.TrueForAll(it => it.Fill is not null && it.Fill == it.Default)
            : MySqlColumnEdits.OnlyExtends(migration);
        return CheapestStep.PrecedenceOf(migration, facts with
        {
            OnlyAdds = onlyAdds,
            MayChangeForeignKeys = MySqlStatements.MayChangeForeignKeys(migration),
        });
    }

    /// <summary>PostgreSQL's migration does not say whether a dropped index was unique.</summary>
    public static bool MayDropConstraint(Migration migration) => MySqlStatements.DropsConstraint(migration)
        || (migration.Before?.AllParts ?? []).ExceptBy(migration.Table.AllParts.Select(it => it.Id), it => it.Id).Any();

    /// <summary>
    /// Whether a target's table has a constraint that changes rows instead of refusing one. MySQL's cascades are
    /// repeated by the target's foreign keys, and an upsert in MySQL replaces the row that has a unique value.
    /// </summary>
    public async Task<bool> HasActiveConstraintAsync(TableName table, CancellationToken cancellation) =>
        database.Settings.Url.Product == Product.MySql
            ? await new TargetDefinitions(database).FindAsync(table, cancellation) is { } present
                && present.AllParts.Any(part => part.Role == PartRole.Unique)
            : (await database.CascadedTablesAsync(cancellation)).Contains(table.Name);

    /// <param name="nameOf">Gives the target's name for a schema and table of the source.</param>
    public RelationalFacts FactsOf(
        Migration migration, List<TranslatedColumn> translated, Func<string, string, TableName> nameOf)
    {
        var (product, table) = (database.Settings.Url.Product, migration.Table);
        var facts = new RelationalFacts(DefinitionOrigin.Events) { NeedsKey = !database.Settings.TakesKeyless };
        if (!database.TakesDefinitions)
            return facts;
        var isFromMySql = migration.Product != TypeMapping.Postgres;
        facts = facts with { NamesKeys = !isFromMySql, NamesOtherEngine = MySqlStatements.NamesOtherEngine(migration) };
        var lacksStatement = isFromMySql && migration is { Statement: null, RenamesTable: false };
        if (migration.Product == database.Dialect.Product)
        {
            var isRenamed = migration.Statement is not null && nameOf(table.Schema, table.Name).Name != table.Name;
            return facts with
            {
                Origin = DefinitionOrigin.SameProduct,
                TakesParts = HasParts(migration),
                LacksDetails = lacksStatement || isRenamed,
            };
        }
        var sharesClauses = isFromMySql && product == Product.MySql;
        var isWhollyTranslated = translated.Count > 0
            && (MySqlColumnEdits.OnlyExtends(migration) || MySqlColumnEdits.DroppedDefaultOf(migration) is not null);
        return facts with
        {
            Origin = DefinitionOrigin.OtherProduct,
            LacksDetails = lacksStatement || (MySqlStatements.MayChangeDetails(migration) && !isWhollyTranslated),
            TakesDetailsLater = database.Settings is { FollowsMigrations: true, KeepsFields: true }
                && !database.Settings.HasMode(table.FullName) && !lacksStatement && !sharesClauses,
            TranslatesColumns = translated.Count > 0,
            SharesClauses = sharesClauses,
            AddsCascade = MySqlStatements.AddsCascade(migration),
            SharedName = LowerCase.SharedName(table),
        };
    }

    /// <summary>Only the statement of MySQL's migration has its defaults, and another product does not run it.
    /// </summary>
    public bool LacksDefaults(Migration migration) =>
        migration.Product != TypeMapping.Postgres && migration.Product != database.Dialect.Product;

    /// <inheritdoc cref="RelationalFacts.TakesParts"/>
    public bool HasParts(Migration migration) =>
        migration.Product == TypeMapping.Postgres && database.Dialect.Product == TypeMapping.Postgres;

    public async Task<bool> MayChangeCascadesAsync(Migration migration, TableName table, CancellationToken cancellation)
    {
        var mayDropOne = MySqlStatements.DropsConstraint(migration)
            && (await database.CascadedTablesAsync(cancellation)).Contains(table.Name);
        return mayDropOne || MySqlStatements.AddsCascade(migration);
    }
}
