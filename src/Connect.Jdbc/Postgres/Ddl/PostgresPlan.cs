using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Postgres.Ddl;

/// <summary>
/// A migration for PostgreSQL, as statements of one transaction. From PostgreSQL it includes defaults, collations,
/// partitions, indexes and constraints.
/// </summary>
internal sealed class PostgresPlan(Migration migration, TableName name, Table? existing, SqlDialect dialect)
    : MigrationPlan(migration, name, existing, dialect)
{
    private string Quoted => Dialect.Quote(Name);

    private string Regclass => $"{Dialect.Literal(Quoted)}::regclass";

    /// <summary>The statements of parts name the source's table.</summary>
    private bool HasParts => IsSameProduct && Name == new TableName(Migration.Table.Schema, Migration.Table.Name);

    protected override IEnumerable<MigrationStep> Create()
    {
        var table = Migration.Table;
        var links = table.AllParts.Where(part => HasParts && part.Kind == PartDefinition.Inherit).ToList();
        var inherited = table.Columns.Where(column => column.IsInherited && links.Count > 0).ToList();
        var columns = table.Columns.Where(IsCopied).Except(inherited).Select(InTarget);
        var created = new TableDefinition(table.Schema, table.Name, [.. columns], Key: [])
        {
            Parts = links,
            PartitionKey = HasParts ? table.PartitionKey : null,
        };
        var needsKey = table.Key.Count > 0 && !(HasParts && table.KeyPart is { IsRequired: true });
        return
        [
            .. Prerequisites(), Creation(created), .. RowSecurity(), .. needsKey ? AddedKey() : [],
            .. inherited.Where(column => column.Generated is null).Select(WithDefault),

            // A child may have dropped its parent's NOT NULL.
            .. table.Columns.Where(column => links.Count > 0 && IsCopied(column) && !column.NotNull).Select(column =>
                Altered($"ALTER COLUMN {Dialect.Quote(column.Name)} DROP NOT NULL") with { IsOptional = true }),
            .. AddedParts(before: table with { Parts = links, Partitions = [] }),
        ];
    }

    /// <summary>CASCADE would also drop the user's views.</summary>
    protected override IEnumerable<MigrationStep> Drop() =>
    [
        new(ForEach("format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint "
            + $"WHERE confrelid = {Regclass} AND conparentid = 0 "
            + "UNION ALL SELECT format('ALTER TABLE %s NO INHERIT %s', oid::regclass, inhparent::regclass) "
            + $"FROM pg_inherits JOIN pg_class ON oid = inhrelid AND NOT relispartition AND inhparent = {Regclass}")),
        ReleasedSequences(column: null),
        new($"DROP TABLE {Quoted}") { Drops = "the table", Removals = [Removal.DroppedTable] },
    ];

    protected override IEnumerable<MigrationStep> Alter() =>
    [
        // A table takes its sequences along to another schema, so they must not be created there first.
        .. Prerequisites().Where(CreatesSchema), .. RenamedTable(),
        .. Prerequisites().Where(step => !CreatesSchema(step)), .. RemovedParts(), .. RowSecurity(),
        .. Dropped.Where(_ => Migration.Before?.Uses?.Any(used => used.Kind == UsedKind.Sequence) == true)
            .Select(column => ReleasedSequences(column.Name)),
        .. Dropped.OrderBy(column => column.Generated is null).Select(column =>
            Altered($"DROP COLUMN {Dialect.Quote(column.Name)}") with
            {
                Drops = ColumnsNamed([column]),
                Removals = [Removal.DroppedColumn],
                Replacement = Migration.Kept.Where(it => it.New.Name == column.Name)
                    .Select(it => Dialect.RenameColumn(Name, it.Old.Name, column.Name)).FirstOrDefault(),
            }),
        .. RetainedColumns.Where(Has).Select(column => Dialect.Quote(column))
            .Select(column => Altered($"ALTER COLUMN {column} DROP NOT NULL, ALTER COLUMN {column} DROP DEFAULT")),
        .. RenamedColumns(), .. RemovedKey(),
        .. Migration.Kept.Where(it => Has(it.Old.Name) || Has(it.New.Name)).SelectMany(it => Changed(it.Old, it.New)),
        .. Migration.Added.Where(IsCopied).Where(IsMissing).SelectMany(Added),
        .. Migration.ChangesKey ? AddedKey() : RenamedKey(),
        .. PromotedKey(), .. AddedParts(Migration.Before),
    ];

    private static bool CreatesSchema(MigrationStep step) =>
        step.Sql.StartsWith("CREATE SCHEMA ", StringComparison.Ordinal);

    private MigrationStep Creation(TableDefinition table)
    {
        var bare = table with { Columns = [.. table.Columns.Select(column => column with { Default = null })] };
        var defaults = table.Columns.Where(column => column is { Default: not null, Generated: null });
        return new(Dialect.CreateTable(Name, table, isIndented: true))
        {
            WithoutCode = [new(Dialect.CreateTable(Name, bare, isIndented: true)), .. defaults.Select(WithDefault)],
        };
    }

    private MigrationStep Altered(string clause) => new($"ALTER TABLE {Quoted} {clause}");

    /// <summary>A statement that runs the statements which a query returns.</summary>
    private string ForEach(string query) =>
        "DO " + Dialect.Literal($"DECLARE s text; BEGIN FOR s IN SELECT {query} LOOP EXECUTE s; END LOOP; END");

    /// <summary>A table or column that replaces another may call its sequence, which must outlive the drop.</summary>
    private MigrationStep ReleasedSequences(string? column) => new(ForEach(
        "format('ALTER SEQUENCE %s OWNED BY NONE', seqrelid::regclass) FROM pg_sequence "
        + "JOIN pg_depend o ON o.classid = 'pg_class'::regclass AND o.objid = seqrelid AND o.deptype = 'a' "
        + "JOIN pg_attribute ON (attrelid, attnum) = (o.refobjid, o.refobjsubid) "
        + "JOIN pg_depend u ON u.classid = 'pg_attrdef'::regclass AND u.refobjid = seqrelid "
        + $"JOIN pg_attrdef d ON d.oid = u.objid WHERE attrelid = {Regclass} "
        + "AND (coalesce(pg_partition_root(adrelid)::oid, adrelid) <> attrelid"
        + (column is null ? ")" : $" OR adnum <> attnum) AND attname = {Dialect.Literal(column)}")));

    /// <summary>It is never turned off here, because the target's user may rely on it.</summary>
    private IEnumerable<MigrationStep> RowSecurity() =>
        IsSameProduct && Migration.Table.HasRowSecurity && Migration.Before?.HasRowSecurity != true
            ? [Altered("ENABLE ROW LEVEL SECURITY")] : [];

    private IEnumerable<MigrationStep> Prerequisites() => (IsSameProduct ? Migration.Prerequisites ?? [] : [])
        .Select(sql => SourceCode.Prerequisite(sql, Migration.Table));

    private IEnumerable<MigrationStep> RenamedTable()
    {
        var current = Existing!.Name;
        if (current.Schema != Name.Schema && Name.Schema is { } schema)
        {
            yield return new($"ALTER TABLE {Dialect.Quote(current)} SET SCHEMA {Dialect.Quote(schema)}");
            current = current with { Schema = schema };
        }
        if (current.Name != Name.Name)
            yield return new(Dialect.RenameTable(current, Name.Name));
    }

    private IEnumerable<MigrationStep> AddedKey()
    {
        var unnamed = Altered($"ADD PRIMARY KEY ({KeyColumns})");
        yield return HasParts && Migration.Table.KeyName is { } key
            ? Altered($"ADD CONSTRAINT {key} PRIMARY KEY ({KeyColumns})") with { Fallback = unnamed.Sql } : unnamed;
    }

    private IEnumerable<MigrationStep> RenamedKey() =>
        HasParts && Migration is { Before.KeyName: { } old, After.KeyName: { } now } && old != now
            ? [Altered($"RENAME CONSTRAINT {old} TO {now}") with { IsOptional = true, NamesPart = true }] : [];

    private IEnumerable<MigrationStep> PromotedKey() => HasParts && Migration.PromotedIndex is { BareName: var index }
        ? [Altered($"ADD CONSTRAINT {Migration.Table.KeyName} PRIMARY KEY USING INDEX {Dialect.Quote(index)}")] : [];

    private IEnumerable<MigrationStep> RemovedKey() => !Migration.ChangesKey ? [] :
    [
        new(ForEach("format('ALTER TABLE %s DROP CONSTRAINT %I CASCADE', conrelid::regclass, conname) "
            + $"FROM pg_constraint WHERE conrelid = {Regclass} AND contype = 'p'")),
    ];

    private IEnumerable<MigrationStep> Changed(ColumnDefinition old, ColumnDefinition now)
    {
        var column = $"ALTER COLUMN {Dialect.Quote(now.Name)}";
        var (type, isKey) = (TypeOf(now, Migration.Table), Migration.Table.Key.Contains(now.Name));
        var isRetyped = type != TypeOf(old, Migration.Before!) || (IsSameProduct && old.Collation != now.Collation);
        if (old.Generated is not null && now.Generated is null && IsSameProduct)
            yield return Altered($"{column} DROP EXPRESSION IF EXISTS");
        if (now is { Generated: { } clause, IsRewritten: true })
            yield return Altered($"{column} SET EXPRESSION AS {clause[clause.IndexOf('(')..clause.LastIndexOf(' ')]}");
        if (!isKey && old.NotNull && (!now.NotNull || (isRetyped && now.IsRewritten)))
            yield return Altered($"{column} DROP NOT NULL");
        if (isRetyped)
            yield return Retyped(now, type) with { MayRound = MayRound(old, now) };
        if (IsSameProduct && (old.Default != now.Default || (isRetyped && now.Default is not null)))
            yield return WithDefault(now);
        if (old.Type == now.Type && TranslationOf(now) is { } translated)
            yield return WithDefault(translated);
        if (IsSameProduct && !old.NotNull && now.NotNull)
            yield return Altered($"{column} SET NOT NULL") with { IsOptional = true };
    }

    /// <summary>Values that cannot be converted are left out if a backfill brings the source's.</summary>
    private MigrationStep Retyped(ColumnDefinition column, string type)
    {
        var name = Dialect.Quote(column.Name);
        var change = $"ALTER COLUMN {name} TYPE {type}{CollationOf(column)}";
        if (column.Generated is not null)
            return Altered(change);
        var hasDefault = IsSameProduct && Migration.Before!.Find(column.Id)!.Default is not null;
        var sql = Altered((hasDefault ? $"ALTER COLUMN {name} DROP DEFAULT, " : "") + change).Sql;

        // Only users' types have a schema, and two of them have no cast.
        var needsText = type.Contains('.') && Migration.Before!.Find(column.Id)!.Type.Contains('.');

        // A cast would cut a longer text, which an assignment refuses.
        var mayCut = ColumnTypes.IsText(type) && type.EndsWith(')')
            && !ColumnTypes.KeepsValues(TypeOf(Migration.Before!.Find(column.Id)!, Migration.Before), type);
        return new MigrationStep($"{sql} USING {name}{(needsText ? "::text" : "")}::{(mayCut ? "text" : type)}")
        {
            Fallback = column.IsRewritten || Migration.ReplacesKeys ? $"{sql} USING NULL"
                : $"{sql} USING {name}::text::{type}",
            FallbackNeedsSourceRows = column.IsRewritten,
        };
    }

    /// <summary>The default with which a column is added is the value of the old rows.</summary>
    private IEnumerable<MigrationStep> Added(ColumnDefinition column)
    {
        var fill = IsSameProduct && column.Fill is { } text ? Dialect.Literal(text) : null;

        // A later SET NOT NULL scans the table under an exclusive lock, unless the column is required already.
        var isRequiredAtOnce = column.NotNull && fill is not null;
        var added = TranslationOf(column) ?? InTarget(column) with { Default = fill, NotNull = isRequiredAtOnce };
        yield return new(Dialect.AddColumn(Name, added));
        if (IsSameProduct && (column.Default is not null || fill is not null))
            yield return WithDefault(column);
        if (IsSameProduct && column.NotNull)
            yield return Altered($"ALTER COLUMN {Dialect.Quote(column.Name)} SET NOT NULL") with { IsOptional = true };
    }

    private MigrationStep WithDefault(ColumnDefinition column)
    {
        var action = column.Default is { } value ? $"SET DEFAULT {value}" : "DROP DEFAULT";
        var step = Altered($"ALTER COLUMN {Dialect.Quote(column.Name)} {action}");
        return step with { IsOptional = true, WithoutCode = [] };
    }

    private ColumnDefinition InTarget(ColumnDefinition column) =>
        IsSameProduct ? column with { Clause = null } : Bare(column) with { NotNull = column.NotNull };

    private string CollationOf(ColumnDefinition column) =>
        IsSameProduct && column.Collation is { } collation ? $" COLLATE {collation}" : "";

    private IEnumerable<MigrationStep> RemovedParts()
    {
        if (!HasParts || Migration.Before is not { } before)
            return [];
        if (Migration.PromotedIndex is { } promoted)
            before = before with { Parts = [.. before.AllParts.Where(part => part.Id != promoted.Id)] };
        return PostgresParts.Removed(before, Migration.Table, Quoted);
    }

    private IEnumerable<MigrationStep> AddedParts(TableDefinition? before) =>
        HasParts ? PostgresParts.Added(before, Migration.Table) : [];
}
