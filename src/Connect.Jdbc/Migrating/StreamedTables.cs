using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>What a streamed migration needs in a pipeline, whose copies continue from it. Owned by one session.
/// </summary>
/// <param name="nameOf">Gives the target's name for a schema and table of the source.</param>
internal sealed class StreamedTables(Database database, FollowedTables followed, Func<string, string, TableName> nameOf)
{
    private readonly TargetDefinitions _catalog = new(database);
    private readonly ProductPair _pair = new(database);
    private string? _defaultSchema;

    /// <summary>Receives each statement that has run.</summary>
    public required Action<string> Altered { get; init; }

    public required DeletionRule Deletions { get; init; }

    public required KeptObjects Kept { get; init; }

    /// <summary>During a copy: receives each followed migration that has the table's whole definition.</summary>
    public Action<Migration>? Migrated { get; set; }

    public CopyReason? CopyReasonAfter(Migration migration) =>
        CheapestStep.CopyReasonAfter(migration, FactsOf(database.Settings.Casts.Apply(migration)));

    /// <inheritdoc cref="ITarget.LacksDetailsAfter"/>
    public bool LacksDetailsAfter(Migration migration) =>
        FactsOf(database.Settings.Casts.Apply(migration)) is { TakesDetailsLater: true } facts
        && CheapestStep.LacksDetailsAfter(migration, facts);

    public CopyReason? ObstacleOf(Migration migration) => CheapestStep.ObstacleOf(migration, FactsOf(migration));

    public CopyReason? DefinitionObstacleOf(Migration migration) =>
        CheapestStep.DefinitionObstacleOf(migration, FactsOf(migration));

    /// <summary>For a target whose DDL commits, and whose marks keep a migration from running twice.</summary>
    public Precedence PrecedenceOf(Migration migration) => Kept.Concerns(migration) ? Precedence.None
        : ProductPair.PrecedenceOf(migration, TranslatedBy(migration), FactsOf(migration));

    /// <summary>Returns the migration as the target applies it between the rows.</summary>
    /// <exception cref="TableRefusedException">The table is copied instead, without the user.</exception>
    public Migration Admit(Migration migration)
    {
        var table = migration.Table;
        if (DefinitionObstacleOf(migration) is { } reason)
            throw TableRefusedException.CopyFirst((migration.Before ?? table).FullName, reason);

        // Its unique index follows as a part, and must not become a primary key.
        var hasOtherKey = _pair.HasParts(migration) && table is { KeyId: not null, KeyName: null };
        return hasOtherKey && migration.Before is null ? migration with { After = table with { Key = [] } } : migration;
    }

    /// <summary>Only the target's catalog shows whether a dropped column has come from a parent.</summary>
    public async Task<bool> DropsInheritedAsync(Migration migration, TableName name, CancellationToken cancellation) =>
        _pair.HasParts(migration) && migration.Table.Ancestors is not null && migration.Dropped.Any()
        && await _catalog.FindAsync(name, cancellation) is { } present
        && migration.Dropped.Any(column => present.Find(column.Name)?.IsInherited == true);

    /// <summary>The columns that another product gets without a copy. An archive's deleted rows get no fill.</summary>
    public List<TranslatedColumn> TranslatedBy(Migration migration) =>
        database.Settings is { FollowsMigrations: true, KeepsFields: true } && database.TakesDefinitions
        && !Deletions.SkipsDeletes ? new ColumnTranslation(migration, database.Dialect).Columns() : [];

    /// <summary>Whether the target's table takes the translated columns. Only a copy respects a user's table.</summary>
    public async Task<bool> FitsTranslationAsync(Migration migration, TableName name, CancellationToken cancellation)
    {
        if (TranslatedBy(migration) is not [_, ..] columns)
            return true;
        var translation = new ColumnTranslation(migration, database.Dialect);
        return await followed.FindAsync(name, cancellation) is { IsUsers: false, IsPrepared: false }
            && await _catalog.FindAsync(name, cancellation) is { } present
            && columns.TrueForAll(column => translation.Fits(column, present));
    }

    /// <summary>Whether a constraint that a migration may drop would act on rows until the table has its details.
    /// </summary>
    public async Task<bool> KeepsActiveConstraintAsync(
        Migration migration, TableName name, CancellationToken cancellation) =>
        LacksDetailsAfter(migration) && ProductPair.MayDropConstraint(migration)
        && CopyReasonAfter(migration) is null && await _pair.HasActiveConstraintAsync(name, cancellation);

    /// <summary>What the user has built on a table, if a migration may drop or move some of it.</summary>
    public async Task<UsersWork?> WorkAtRiskAsync(Migration migration, TableName name, CancellationToken cancellation)
    {
        if (migration is { After: not null, RenamesTable: false } && !migration.Dropped.Any())
            return null;
        return await UsersWork.ReadAsync(database, name, await followed.FindAsync(name, cancellation), cancellation);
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
        if (!database.TakesDefinitions)
            return false;
        if (migration.Added.Any(column => migration.Before?.Find(column.Name) is null && HasOtherType(column)))
            return true;
        var redeclared = migration.Kept.Where(it => it.Old.Type != it.New.Type
            || (database.RedeclaresColumns && !it.Old.IsDeclaredLike(it.New)));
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
        return !_pair.HasParts(migration) ? migration : migration with
        {
            Before = migration.Before is null ? null : relocation.Of(migration.Before),
            After = migration.After is null ? null : relocation.Of(migration.After),
        };
    }

    /// <summary>
    /// Leaves a foreign key to its parent's copy, if the target lacks that table. PostgreSQL's new tables always come
    /// by a copy, and <see cref="MayBecomeParentAsync"/> causes one for a table that gets the name by a rename.
    /// </summary>
    public async Task<bool> TryAwaitParentAsync(ReferencedKey key, CancellationToken cancellation)
    {
        var parent = Qualified(nameOf(key.Schema, key.Name));
        if (await followed.FindAsync(parent, cancellation) is not null
            || await _catalog.FindAsync(parent, cancellation) is not null)
            return false;
        await followed.NoteAwaitedAsync(parent, cancellation);
        return true;
    }

    /// <summary>Whether foreign keys may await a table's new name. MySQL's outlive a dropped table.</summary>
    public async Task<bool> MayBecomeParentAsync(Migration migration, TableName name, CancellationToken cancellation) =>
        migration.RenamesTable && await (_pair.HasParts(migration)
            ? followed.IsAwaitedAsync(name, cancellation)
            : followed.MayHaveBeenDroppedAsync(name, cancellation));

    public async Task<bool> AwaitsCopyAsync(TableName name, CancellationToken cancellation) =>
        (await followed.FindAsync(name, cancellation))?.AwaitsCopy == true;

    /// <summary>In MySQL only the catalog shows what the source's statement does. Returns null elsewhere.</summary>
    public async Task<TableDefinition?> ShownAsync(TableName name, CancellationToken cancellation) =>
        database.ReplaysStatements ? await _catalog.FindAsync(name, cancellation) : null;

    /// <summary>Stores that the target has followed a migration.</summary>
    /// <param name="names">The target's table before and after it.</param>
    /// <param name="shown">The result of <see cref="ShownAsync"/> before it.</param>
    public async Task RecordAsync(Migration migration, (TableName Old, TableName New) names, TableDefinition? shown,
        CancellationToken cancellation)
    {
        if (_pair.HasParts(migration))
            Migrated?.Invoke(migration);
        var known = await followed.FindAsync(names.Old, cancellation);
        if (migration.After is null)
            await followed.WriteAsync(names.Old, null, cancellation);
        else if (names.Old != names.New)
            await followed.NoteRenamedAsync(names.Old, cancellation);
        if (migration.After is null)
            return;
        var source = WithKnownDefaults(migration, known);
        var (placed, now) = (Relocated(migration), await ShownAsync(names.New, cancellation));
        var (removed, added) = _pair.HasParts(migration) ? (PartsOf(placed.Before), PartsOf(placed.After))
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
            AwaitsCopy = known?.AwaitsCopy == true
                || CheapestStep.OmissionOf(migration, FactsOf(migration)) is not null,
        }, cancellation);
    }

    /// <summary>A copy needs the former defaults, to tell a dropped default from the user's.</summary>
    private TableDefinition WithKnownDefaults(Migration migration, FollowedTable? known)
    {
        if (!_pair.LacksDefaults(migration))
            return migration.Table;
        var translated = TranslatedBy(migration);
        return migration.Table with
        {
            Columns = [.. migration.Table.Columns.Select(column => column with { Default = DefaultOf(column) })],
        };

        string? DefaultOf(ColumnDefinition column)
        {
            var old = migration.Before?.Find(column.Id);
            var isRetyped = old is not null && old.Type != column.Type;
            return !isRetyped && translated.Find(it => it.Id == column.Id) is { } set ? set.Default
                : known?.Source.Find(old?.Name ?? "")?.Default;
        }
    }

    private RelationalFacts FactsOf(Migration migration) => _pair.FactsOf(migration, TranslatedBy(migration), nameOf);

    private static IEnumerable<string> PartsOf(TableDefinition? table) =>
        (table?.Parts ?? []).Select(part => part.BareName);

    private TableName Qualified(TableName name) => name with { Schema = name.Schema ?? _defaultSchema };
}
