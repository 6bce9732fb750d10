using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.MySql.Ddl;
using Millrace.Connect.Jdbc.Postgres.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// The difference between a target's table and the wanted one, as migrations within the target's product. Each starts
/// from the catalog as it is then, so all can be repeated. Before the rows come <see cref="Creation"/>, or
/// <see cref="Renames"/> and <see cref="Shape"/>. After them come <see cref="Tightening"/> and the additions. Pure.
/// </summary>
internal sealed class TableDifference
{
    private readonly SqlDialect _dialect;
    private readonly TableDefinition _source;
    private readonly ColumnDifference _columns;

    /// <param name="table">It has a definition.</param>
    /// <param name="former">See <see cref="Lineage"/>; null if nothing is known.</param>
    public TableDifference(WantedTable table, FollowedTable? former, SqlDialect dialect)
    {
        var creation = table.Described.Creation!;
        (Table, Wanted, _source, _dialect) = (table, table.Definition!, creation.Table, dialect);
        former ??= new FollowedTable(_source, []);
        (Former, IsUsers) = (former.Source, former.IsUsers);

        // A check may not suit the user's types.
        if (IsUsers)
            Wanted = Wanted with { Parts = [.. Wanted.AllParts.Where(part => part.Role != PartRole.Check)] };
        _columns = new ColumnDifference(creation, Former, Wanted, dialect)
        {
            IsUsers = IsUsers,
            IsPrepared = former.IsPrepared,
            Conversions = new(creation.Product, _source, dialect, table.WayBack),
        };
        Parts = new PartDifference(Wanted, former, table.IsTranslated) { Originals = _source.AllParts };
    }

    public WantedTable Table { get; }

    public TableName Name => Table.Name;

    public TableDefinition Wanted { get; }

    public TableDefinition Former { get; }

    public PartDifference Parts { get; }

    /// <inheritdoc cref="FollowedTable.IsUsers"/>
    public bool IsUsers { get; }

    /// <summary>Whether <see cref="Creation"/> leaves the primary key to the additions. <see cref="Shape"/> never does,
    /// because an interrupted copy compares the rows by their keys.</summary>
    public bool GetsKeyLast { get; init; }

    private bool FollowsOptions => !Table.IsTranslated && Wanted.Options is not null;

    /// <summary>What to store once the table has its shape.</summary>
    public FollowedTable Followed(TableDefinition present) =>
        new(_source with { Partitions = Wanted.Partitions }, Parts.Names(present))
        {
            IsUsers = IsUsers,
            IsPrepared = _columns.IsPrepared,
        };

    /// <summary>Names each column of the user's that <see cref="Shape"/> would retype, which then must not run.
    /// </summary>
    public IEnumerable<Finding> TypeConflicts(TableDefinition present) =>
        from column in _columns.Renamed(present)
        where _columns.IsInTheWay(column)
        let type = Wanted.Find(column.Name)?.Type
        select new Finding(SchemaPlan.TypeConflict,
            $"the target's own column {Name}.{column.Name} is {column.Type}, but the source's values need {type}",
            $"change {Name}.{column.Name} to {type} in the target");

    /// <summary>The columns that the source has never had.</summary>
    public List<string> OwnColumns(TableDefinition present) =>
        [.. present.Columns.Select(it => it.Name).Where(name => (Wanted.Find(name) ?? Former.Find(name)) is null)];

    /// <summary>The definitions of the user's that a migration takes away, so that they can be restored.</summary>
    /// <param name="isNew">Whether the pipeline has never changed the table, so that all of it is the user's.</param>
    public IEnumerable<string> Displaced(Migration migration, bool isNew)
    {
        var parts = (migration.Before?.AllParts ?? [])
            .ExceptBy(migration.Table.AllParts.Select(part => part.Id), part => part.Id)
            .ExceptBy(Wanted.AllParts.Select(part => part.Sql), part => part.Sql)
            .Where(part => isNew
                || (!Parts.IsFromSource(part) && part.Role != PartRole.PrimaryKey && Table.MayBeUsers));
        var columns = migration.Kept.Where(it => isNew || _source.Find(it.New.Name) is null)
            .Where(it => (it.Old.NotNull && !it.New.NotNull) || it.Old.Clause != it.New.Clause
                || (it.Old.Default is not null && it.Old.Default != it.New.Default));
        return parts.Select(part => part.Sql).Concat(columns.Select(it => _dialect.Declare(it.Old)));
    }

    /// <inheritdoc cref="ColumnDifference.Takes"/>
    public bool Takes(ColumnDefinition present, ColumnDefinition goal) => _columns.Takes(present, goal);

    /// <summary>PostgreSQL cannot divide a table otherwise, so the source's is another table of the same name.
    /// </summary>
    public bool NeedsNewTable(TableDefinition present) => !Table.IsTranslated && Former.Id != _source.Id
        && Former.PartitionKey != _source.PartitionKey && present.PartitionKey != Wanted.PartitionKey;

    /// <summary>Whether the table can get its shape without a new, dropped, renamed or retyped column.</summary>
    public bool KeepsColumns(TableDefinition present) =>
        Alterations.AllowNull.HasFlag(Renames(present).Changes | Shape(present).Changes);

    public Migration Creation() => new(_dialect.Product, null, Wanted with
    {
        Key = GetsKeyLast ? [] : Wanted.Key,
        Parts = [.. Wanted.AllParts.Where(part => Parts.IsEarly(part) || part.Role == PartRole.Identity
                || (part.Kind == PartDefinition.Inherit && Wanted.Columns.Any(column => column.IsInherited)))
            .Where(part => !GetsKeyLast || part.Role != PartRole.PrimaryKey)
            .Select(PartDifference.AsNew)],
        Partitions = [.. (Wanted.Partitions ?? []).Select(PartDifference.AsNew)],
    });

    /// <summary>
    /// Renames and drops columns. MySQL would keep the rest of a dropped column's index, and cannot rename a column
    /// that a check uses. It prints a column's character set only if the table has another.
    /// </summary>
    public Migration Renames(TableDefinition present)
    {
        var renamed = Change(present, present with { Columns = _columns.Renamed(present) });
        var dropped = renamed.Dropped.Select(column => column.Id).ToHashSet();
        var moved = renamed.Kept.Where(it => it.Old.Name != it.New.Name).Select(it => it.Old.Id).ToHashSet();
        var hasNewOptions = Wanted.Options is not null && Former.Options is not null
            && Former.Options != (Table.IsTranslated ? _source : Wanted).Options;
        return Change(present, renamed.Table with
        {
            Parts = [.. present.AllParts.Where(part => !part.UsesAny(dropped)
                && !(Wanted.Options is not null && part.Role == PartRole.Check && part.UsesAny(moved)
                    && Parts.IsOurs(part)))],
            Partitions = Parts.RenamedPartitions(present),
            Options = hasNewOptions ? Wanted.Options : present.Options,
        });
    }

    /// <summary>Gives the table its columns, key and partitions, and drops the parts that could refuse rows.</summary>
    public Migration Shape(TableDefinition present)
    {
        var loose = Change(present, present with { Columns = _columns.Loose(present) });
        var kept = Parts.Kept(present, Retyped(loose));
        var early = Parts.Missing(present with { Parts = kept }).Where(Parts.IsEarly).Select(PartDifference.AsNew);
        var hasNewPartitions = FollowsOptions && Former.PartitionKey != Wanted.PartitionKey;
        return Change(present, loose.Table with
        {
            Parts = [.. kept, .. early],
            Partitions = Parts.Partitions(present),
            HasRowSecurity = present.HasRowSecurity || Wanted.HasRowSecurity,
            PartitionKey = hasNewPartitions ? Wanted.PartitionKey : present.PartitionKey,
        });
    }

    public Migration Tightening(TableDefinition present) => Change(present, present with
    {
        Columns = _columns.Tight(present),
        Parts = [.. present.AllParts.Select(part => Parts.WithKeyName(present, part))],
    });

    /// <summary>A statement for each missing part of some kinds.</summary>
    public List<MigrationStep> Additions(TableDefinition present, Func<PartDefinition, bool> selects) =>
    [
        .. Parts.Missing(present).Where(selects).SelectMany(part =>
            Steps(Change(present, present with { Parts = [.. present.AllParts, PartDifference.AsNew(part)] }))),
    ];

    /// <summary>Drops those of the selected foreign keys that have come from the source.</summary>
    public Migration Unlinking(TableDefinition present, Func<PartDefinition, bool> selects)
    {
        var wanted = Parts.Names(present);
        return Change(present, present with { Parts = [.. present.AllParts.Where(part => !IsDropped(part))] });

        bool IsDropped(PartDefinition part) =>
            part.Parent is not null && selects(part) && (Parts.IsOurs(part) || wanted.Contains(part.BareName));
    }

    /// <summary>The names of the columns whose foreign keys would prevent a migration.</summary>
    public static HashSet<string> Disturbed(Migration migration)
    {
        var before = migration.Before ?? migration.Table;
        var indexes = before.AllParts.Where(part => part.IsUnique || part.Role == PartRole.Index)
            .ExceptBy(migration.Table.AllParts.Select(part => part.Id), part => part.Id);
        return [.. before.NamesOf(Retyped(migration).Concat(indexes.SelectMany(part => part.Columns ?? [])))];
    }

    public List<MigrationStep> Steps(Migration migration)
    {
        var columns = migration.Before?.Columns.Select(it => new Column(it, it.Type, _dialect.Parse(it.Type)));
        var existing = columns is null ? null : new Table(Name, [.. columns]) { Version = "" };
        MigrationPlan plan = Wanted.Options is null ? new PostgresPlan(migration, Name, existing, _dialect)
            : new MySqlPlan(migration, Name, existing, _dialect);
        return [.. plan.Steps()];
    }

    private static HashSet<int> Retyped(Migration migration) =>
    [
        .. migration.Kept.Where(it => it.Old.Type != it.New.Type
            || (it.New.Clause is not null && it.Old.Collation != it.New.Collation)).Select(it => it.Old.Id),
        .. migration.Dropped.Select(column => column.Id),
    ];

    /// <summary>The key is among the parts.</summary>
    private Migration Change(TableDefinition before, TableDefinition after) =>
        new(_dialect.Product, before with { Key = [] }, after with { Key = [] });
}
