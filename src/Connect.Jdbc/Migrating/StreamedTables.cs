using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>What a streamed migration needs in a pipeline, whose copies continue from it. Owned by one session.
/// </summary>
/// <param name="nameOf">Gives the target's name for a schema and table of the source.</param>
internal sealed class StreamedTables(Database database, FollowedTables followed, Func<string, string, TableName> nameOf)
{
    private readonly TargetDefinitions _catalog = new(database);
    private string? _defaultSchema;

    /// <summary>Receives each statement that has run.</summary>
    public required Action<string> Altered { get; init; }

    public required DeletionRule Deletions { get; init; }

    /// <summary>Whether the table needs a copy after a migration, for its rows or for the rest of its definition.
    /// </summary>
    public bool NeedsCopy(Migration migration)
    {
        if (migration is not { IsDeparture: false, After: { } table })
            return false;
        if (database.Settings.Url.Product is not (Product.Postgres or Product.MySql))
            return Exceeds(Abilities.OfEventTables);
        var lacksStatement = migration is { Product: not TypeMapping.Postgres, Statement: null, RenamesTable: false };

        // MySQL's foreign keys outlive a dropped table, and refer to the next one that gets its name.
        var mayBecomeParent = migration is { Product: not TypeMapping.Postgres, RenamesTable: true }
            && database.Settings.Url.Product == Product.Postgres;
        if (migration.Product != database.Dialect.Product)
            return Exceeds(Abilities.OfOtherProduct) || lacksStatement || mayBecomeParent
                || MayChangeDetails(migration);
        var isRenamed = migration.Statement is not null && nameOf(table.Schema, table.Name).Name != table.Name;
        return Exceeds(Abilities.OfSameProduct) || lacksStatement || isRenamed;

        bool Exceeds(Alterations abilities) => CheapestStep.For(migration.Changes, abilities) == TargetStep.Copy;
    }

    /// <summary>Why only a copy can make a migration; null if its statements are to be tried.</summary>
    public string? ObstacleOf(Migration migration)
    {
        if (migration.Problem is not null || database.Settings.Url.Product is not (Product.Postgres or Product.MySql))
            return migration.Problem;
        if (migration.ReplacesKeys)
            return "it gives the rows other keys";
        if (migration.Product != database.Dialect.Product)
            return MySqlStatements.AddsCascade(migration) ? "it adds a cascading foreign key"
                : TranslationObstacleOf(migration);
        if (!HasParts(migration) || migration is not { Before: { } before, After: { } after })
            return null;
        if (!migration.ChangesKey && after.Key.Count > 0 && !before.KeyIds.SequenceEqual(after.KeyIds))
            return "it reorders the key";
        var domains = (before.Uses ?? []).SelectMany(
            old => (after.Uses ?? []).Where(now => now.Id == old.Id || now.Name == old.Name), (old, now) => (old, now));
        return domains.All(it => RulesOf(before, it.old).SequenceEqual(RulesOf(after, it.now))) ? null
            : "it changes a domain";

        static IEnumerable<string> RulesOf(TableDefinition table, UsedObject domain) =>
            (table.DomainRules ?? []).Where(rule => rule.Domain == domain.Id).Select(rule => rule.Add);
    }

    /// <summary>The user's columns that have the names of those which a migration adds.</summary>
    public async Task<List<UsersColumn>> TakenByAsync(
        Migration migration, Table existing, CancellationToken cancellation)
    {
        var added = migration.Added.Where(it => it.Generated is null && migration.Before?.Find(it.Name) is null);
        var taken = await UsersColumn.ReadAsync(database, existing, added.Select(it => it.Name), cancellation);
        var known = taken.Count == 0 ? null : await followed.FindAsync(existing.Name, cancellation);
        return taken.FindAll(column => known?.Source.Find(column.Definition.Name) is null);
    }

    /// <summary>Whether a migration meets a column with a type of the user's choice, which only a copy keeps.
    /// </summary>
    public async Task<bool> MeetsUsersTypeAsync(Migration migration, Table existing, CancellationToken cancellation)
    {
        if (database.Settings.Url.Product is not (Product.Postgres or Product.MySql))
            return false;
        if (migration.Added.Any(column => migration.Before?.Find(column.Name) is null && HasOtherType(column)))
            return true;
        var redeclared = migration.Kept.Where(it => it.Old.Type != it.New.Type
            || (database.Settings.Url.Product == Product.MySql && DetailsOf(it.Old) != DetailsOf(it.New)));
        return redeclared.Any(it => HasOtherType(it.Old))
            && await followed.FindAsync(existing.Name, cancellation) is { IsPrepared: true } or { IsUsers: true };

        bool HasOtherType(ColumnDefinition column)
        {
            var mapped = CopiedColumns.TypeOf(migration.Product, migration.Table, column, database.Dialect);
            var usual = database.Dialect.Parse(mapped?.Type ?? column.BaseType ?? column.Type);
            return existing.Columns.FirstOrDefault(it => it.Name == column.Name)?.Logical is { } own
                && !(own.Covers(usual) && usual.Covers(own));
        }
    }

    /// <summary>Returns a table's name as the copy knows it: in PostgreSQL with its schema.</summary>
    public async Task<TableName> QualifiedAsync(TableName name, CancellationToken cancellation)
    {
        _defaultSchema ??= await _catalog.DefaultSchemaAsync(cancellation);
        return Qualified(name);
    }

    /// <summary>Gives the statements of a migration within PostgreSQL the target's names.</summary>
    public Migration Relocated(Migration migration)
    {
        var relocation = new Relocation(database.Dialect, (schema, table) => Qualified(nameOf(schema, table)));
        return !HasParts(migration) ? migration : migration with
        {
            Before = migration.Before is null ? null : relocation.Of(migration.Before),
            After = migration.After is null ? null : relocation.Of(migration.After),
        };
    }

    public async Task<bool> AwaitsCopyAsync(TableName name, CancellationToken cancellation) =>
        (await followed.FindAsync(name, cancellation))?.AwaitsCopy == true;

    /// <summary>In MySQL only the catalog shows what the source's statement does. Returns null elsewhere.</summary>
    public async Task<TableDefinition?> ShownAsync(TableName name, CancellationToken cancellation) =>
        database.Settings.Url.Product == Product.MySql ? await _catalog.FindAsync(name, cancellation) : null;

    /// <summary>Stores that the target has followed a migration.</summary>
    /// <param name="names">The target's table before and after it.</param>
    /// <param name="shown">The result of <see cref="ShownAsync"/> before it.</param>
    public async Task RecordAsync(Migration migration, (TableName Old, TableName New) names, TableDefinition? shown,
        CancellationToken cancellation)
    {
        var known = await followed.FindAsync(names.Old, cancellation);
        if (migration.After is null || names.Old != names.New)
            await followed.WriteAsync(names.Old, null, cancellation);
        if (migration.After is not { } source)
            return;
        var (placed, now) = (Relocated(migration), await ShownAsync(names.New, cancellation));
        var (removed, added) = HasParts(migration) ? (PartsOf(placed.Before), PartsOf(placed.After))
            : (PartsOf(shown).Except(PartsOf(now)), PartsOf(now).Except(PartsOf(shown)));
        var table = now is null ? source with { Partitions = placed.Table.Partitions } : source with
        {
            Options = now.Options == shown?.Options ? known?.Source.Options : now.Options,
            PartitionKey = now.PartitionKey == shown?.PartitionKey ? known?.Source.PartitionKey : now.PartitionKey,
        };
        await followed.WriteAsync(names.New, new(table, [.. (known?.Parts ?? []).Except(removed).Union(added)])
        {
            IsUsers = known?.IsUsers == true,
            IsPrepared = known?.IsPrepared == true,
            AwaitsCopy = known?.AwaitsCopy == true || NeedsCopy(migration),
        }, cancellation);
    }

    /// <summary>A bare statement would replace the user's types, or lose what MySQL and MariaDB share.</summary>
    private string? TranslationObstacleOf(Migration migration)
    {
        if (LowerCase.SharedName(migration.Table) is { } shared)
            return $"two columns get the name {shared}";
        if (migration.Kept.FirstOrDefault(it => it.Old.Cast != it.New.Cast).New is { } column)
            return $"column {column.Name} gains or loses a cast rule";
        var isWithinMySql = migration.Product != TypeMapping.Postgres && database.Settings.Url.Product == Product.MySql;
        var setsTypes = migration.Before is null || migration.Kept.Any(it => it.Old.Type != it.New.Type);
        return (isWithinMySql || setsTypes) && NeedsCopy(migration) ? "its definition must be translated" : null;
    }

    /// <summary>Only a copy translates defaults, NOT NULL, indexes and constraints for another product.</summary>
    private static bool MayChangeDetails(Migration migration) => MySqlStatements.MayChangeDetails(migration)
        || migration.Added.Any(column => column.NotNull || column.Default is not null)
        || migration.Kept.Any(it => DetailsOf(it.Old) != DetailsOf(it.New))
        || !PartIdsOf(migration.Before).SequenceEqual(PartIdsOf(migration.After));

    private static IEnumerable<string> PartIdsOf(TableDefinition? table) =>
        (table?.Parts ?? []).Where(part => !part.IsTrait).Select(part => part.Id);

    private static (string, bool, string?) DetailsOf(ColumnDefinition column) =>
        (column.Type, column.NotNull, column.Default);

    private static IEnumerable<string> PartsOf(TableDefinition? table) =>
        (table?.Parts ?? []).Select(part => part.BareName);

    private bool HasParts(Migration migration) =>
        migration.Product == TypeMapping.Postgres && database.Dialect.Product == TypeMapping.Postgres;

    private TableName Qualified(TableName name) => name with { Schema = name.Schema ?? _defaultSchema };
}
