using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Ddl;

/// <summary>One statement of a migration in the target.</summary>
internal sealed record MigrationStep(string Sql)
{
    /// <summary>Whether the rows stay right without it, so that a refusal is only reported.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether it adds or renames an index or a constraint, whose name no other object may have.</summary>
    public bool NamesPart { get; init; }

    /// <summary>The source's key to which it adds a reference; null unless it adds a foreign key.</summary>
    public ReferencedKey? Parent { get; init; }

    /// <summary>What runs in its place if it is refused.</summary>
    public string? Fallback { get; init; }

    /// <summary>Whether the fallback does less, so that the refusal is reported.</summary>
    public bool IsFallbackReported { get; init; }

    /// <summary>The data that it removes from the target; null if none.</summary>
    public string? Drops { get; init; }

    /// <summary>The kinds of that data. Each needs the user's consent.</summary>
    public IReadOnlyList<Removal> Removals { get; init; } = [Removal.UnfitRows];

    /// <summary>Whether it removes values that only the source's present rows bring back.</summary>
    public bool NeedsSourceRows { get; init; }

    /// <summary>The same for the fallback.</summary>
    public bool FallbackNeedsSourceRows { get; init; }

    /// <summary>Whether it gives a column a type to which the database rounds values without an error.</summary>
    public bool MayRound { get; init; }

    /// <summary>The user's own columns, if it removes their values from rows that the source still has.</summary>
    public IReadOnlyList<string> OwnColumns { get; init; } = [];

    /// <summary>
    /// The steps in its place if it has code of the source that must not run: none if the rows are right without it,
    /// or else its parts. Null if the rows need all of it.
    /// </summary>
    public IReadOnlyList<MigrationStep>? WithoutCode { get; init; }

    /// <summary>The quoted name of another table that it drops. The step is skipped if the target has none.</summary>
    public string? Table { get; init; }

    /// <summary>The later statement that gives another column the name of the one that it drops.</summary>
    public string? Replacement { get; init; }

    /// <summary>Runs each drop together with its replacement, so that the views of the column fit again.</summary>
    public static IEnumerable<MigrationStep> Joined(List<MigrationStep> steps)
    {
        var joined = steps.Select(it => it.Replacement).Intersect(steps.Select(it => (string?)it.Sql)).ToHashSet();
        return steps.Where(step => !joined.Contains(step.Sql)).Select(step =>
            joined.Contains(step.Replacement) ? step with { Sql = $"{step.Sql}; {step.Replacement}" } : step);
    }
}

/// <summary>A column that another product declares in full, without a copy. Its SQL is the target's.</summary>
/// <param name="Fill">The value of the old rows; null unless the column is added.</param>
/// <param name="Default">The default after the migration; null for none.</param>
internal sealed record TranslatedColumn(int Id, string? Fill, string? Default);

/// <summary>Turns a migration into the statements of one target product. Single use.</summary>
/// <param name="name">The target's table after the migration.</param>
/// <param name="existing">That table as the target has it now, under its old name; null if it has none.</param>
internal abstract class MigrationPlan(Migration migration, TableName name, Table? existing, SqlDialect dialect)
{
    public IReadOnlyList<TranslatedColumn> Translated { get; init; } = [];

    /// <summary>The names of the dropped columns that stay.</summary>
    public IReadOnlyList<string> RetainedColumns { get; init; } = [];

    protected Migration Migration => migration;

    protected TableName Name => name;

    protected Table? Existing => existing;

    protected SqlDialect Dialect => dialect;

    protected bool IsSameProduct => migration.Product == dialect.Product;

    /// <summary>The columns to drop. The user may have dropped one already, or renamed it to keep its values.</summary>
    protected List<ColumnDefinition> Dropped =>
        [.. migration.Dropped.Where(column => Has(column.Name) && !RetainedColumns.Contains(column.Name))];

    protected string KeyColumns => string.Join(", ", migration.Table.Key.Select(dialect.Quote));

    public IEnumerable<MigrationStep> Steps() => (migration.Before, migration.After, existing) switch
    {
        (_, null, null) => [],
        (_, null, _) => Drop(),
        (_, { Columns.Count: > 0 }, null) => Create(),
        (null, _, _) or (_, _, null) => [],
        _ => Alter(),
    };

    protected abstract IEnumerable<MigrationStep> Create();

    protected abstract IEnumerable<MigrationStep> Alter();

    protected abstract IEnumerable<MigrationStep> Drop();

    protected virtual string ColumnOf(string sourceColumn) => sourceColumn;

    protected bool Has(string column) => existing!.Columns.Any(it => it.Name == ColumnOf(column));

    /// <summary>A column whose new name another still has waits under a name of its own.</summary>
    protected IEnumerable<MigrationStep> RenamedColumns()
    {
        var renamed = migration.Kept.Where(it => ColumnOf(it.Old.Name) != ColumnOf(it.New.Name) && Has(it.Old.Name))
            .ToList();
        var waiting = renamed.FindAll(it => renamed.Exists(other => other.Old.Name == it.New.Name));
        return
        [
            .. waiting.Select(it => Renamed(it.Old.Name, $"millrace_{it.Old.Id}")),
            .. renamed.Except(waiting).Select(it => Renamed(it.Old.Name, it.New.Name)),
            .. waiting.Select(it => Renamed($"millrace_{it.Old.Id}", it.New.Name)),
        ];

        MigrationStep Renamed(string from, string to) => new(dialect.RenameColumn(name, ColumnOf(from), ColumnOf(to)));
    }

    /// <summary>Whether an added column is absent once the others are dropped and renamed.</summary>
    protected bool IsMissing(ColumnDefinition added) =>
        !Has(added.Name) || migration.Before!.Columns.Any(old => old.Name == added.Name);

    /// <summary>Another product cannot compute a column whose values are not in the events.</summary>
    protected bool IsCopied(ColumnDefinition column) => IsSameProduct || column.Generated is null;

    /// <summary>A remembered table lacks the columns of its indexes, so only the key limits a type.</summary>
    protected string TypeOf(ColumnDefinition column, TableDefinition table) => IsSameProduct ? column.Type
        : CopiedColumns.TypeOf(migration.Product, table with { Parts = null }, column, dialect)?.Type ?? column.Type;

    /// <summary>Whether a column's new type has fewer digits than the target's column has now.</summary>
    protected bool MayRound(ColumnDefinition old, ColumnDefinition now)
    {
        if (old.Type == now.Type || existing?.Columns.FirstOrDefault(it => it.Name == old.Name)?.Logical is not { } own)
            return false;
        var next = dialect.Parse(TypeOf(now, migration.Table));
        var hasFraction = own is { Kind: LogicalKind.Decimal or LogicalKind.Float, Scale: not 0 };
        return next.Kind switch
        {
            LogicalKind.Integer => hasFraction,
            LogicalKind.Float => hasFraction && !next.Covers(own),
            LogicalKind.Decimal => hasFraction && next.Scale < (own.Scale ?? int.MaxValue),
            LogicalKind.Date => own.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp,
            _ => own.IsTemporal && next.Scale < own.Scale,
        };
    }

    /// <summary>A column with only its name and its type in the target.</summary>
    protected ColumnDefinition Bare(ColumnDefinition column) =>
        new(column.Id, column.Name, TypeOf(column, migration.Table));

    /// <summary>A translated column with its fill, or else its default; null for any other column.</summary>
    protected ColumnDefinition? TranslationOf(ColumnDefinition column) =>
        Translated.FirstOrDefault(it => it.Id == column.Id) is { } found
            ? Bare(column) with { NotNull = column.NotNull, Default = found.Fill ?? found.Default } : null;

    protected static string? ColumnsNamed(List<ColumnDefinition> columns) =>
        columns.Count == 0 ? null : $"column {string.Join(", ", columns.Select(column => column.Name))}";
}
