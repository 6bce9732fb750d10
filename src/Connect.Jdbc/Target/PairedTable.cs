using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Target;

/// <param name="Mapped">Null within one product.</param>
internal sealed record PairedColumn(Column Source, Column Target, MappedType? Mapped)
{
    /// <summary>Whether the source's column has been made from the target's, whose type then decides.</summary>
    public bool IsInverse { get; init; }

    public ValueForm FormAs(bool isKey) => CheckedTable.FormOf(IsInverse ? Target : Source, Mapped is not null, isKey);
}

/// <summary>A table whose rows reach the target as the source has them, column for column.</summary>
/// <param name="Columns">The written columns, of which the first <paramref name="Keys"/> are the key.</param>
internal sealed record PairedTable(
    ViewTable Original, SqlDialect SourceDialect, Table Copy, IReadOnlyList<PairedColumn> Columns, int Keys)
{
    public bool SourceHasChildren { get; init; }

    public bool HasSameTypes => Columns.All(column => column.Source == column.Target);

    /// <summary>Whether both databases are certain to sort the keys alike, whatever their collations.</summary>
    public bool SortsAlike => Columns.Take(Keys).All(key =>
        (IsOrdered(key.Source) && IsOrdered(key.Target)) || (key.Source == key.Target && key.Source.Type == "uuid"));

    /// <summary>Returns null for documents, masks and transforms, and for products without checksums.</summary>
    public static PairedTable? Of(DescribedTable table, Table copy, Database target, TargetContext context)
    {
        var keepsValues = target.Settings.KeepsFields && !context.Capture.Family("transforms.").Any()
            && !context.Capture.Family("snapshot.select.statement.overrides.").Any()
            && context.Capture.Regexes(SnapshotProperties.IncludeCollectionList).Count == 0;
        if (table is not { Creation: { } creation, Row.Fields: { } fields } || !keepsValues || fields.Any(IsAltered)
            || target.Dialect is not (PostgresDialect or MySqlDialect))
            return null;
        var columns = new List<PairedColumn>();
        foreach (var name in table.Key.Union(fields.Select(field => field.Name)))
        {
            if (creation.Table.Columns.FirstOrDefault(it => it.Name == name) is not { IsMasked: false } defined
                || copy.Columns.FirstOrDefault(it => it.Name == target.Folded(name)) is not { } stored)
                return null;
            if (!stored.IsComputed || table.Key.Contains(name))
                columns.Add(Pair(creation, defined, stored, target));
        }
        return new PairedTable(table.Table, DialectOf(creation), copy, columns, table.Key.Count)
        {
            SourceHasChildren = creation.Table.HasChildren,
        };
    }

    public static SqlDialect DialectOf(Migration creation) => TypeMapping.DialectOf(creation.Product);

    public static PairedColumn Pair(Migration creation, ColumnDefinition defined, Column stored, Database target)
    {
        var mapped = TypeMapping.Of(creation.Product, defined.BaseType ?? defined.Type, target.Dialect);
        var source = mapped is null && HasType(stored, defined) ? stored : ColumnOf(defined, DialectOf(creation));
        if (mapped is null)
            return new PairedColumn(source, stored, mapped);
        var origin = new Conversions(creation.Product, creation.Table, target.Dialect, target.Settings.WayBack)
            .OriginOf(defined with { Cast = target.Settings.Casts.Of(creation.Table, defined) }, stored.Logical);
        var (own, other, isKey) = (DialectOf(creation), target.Dialect, creation.Table.Key.Contains(defined.Name));
        var sql = new ConvertedSql(own, other);
        if (origin.There is not { } there)
        {
            (source, stored) = sql.Of(source, stored, origin, isKey);
            return new PairedColumn(source, stored, Judged(mapped, origin));
        }

        // A way back compares as the way there did, which shows whether it is the inverse.
        source = source with { Expression = sql.ValueOf(source, origin.Function) };
        (stored, source) = new ConvertedSql(other, own).Of(stored, source, there, isKey);
        var first = TypeMapping.Of(other.Product, there.Source.Type, own) ?? mapped;
        return new PairedColumn(source, stored, Judged(first, there)) { IsInverse = true };
    }

    public static bool IsAltered(Field field) =>
        field.Schema.Parameters?.Any(parameter => parameter.Key is "masked" or "truncateLength") == true;

    private static MappedType Judged(MappedType mapped, ColumnOrigin origin) => mapped with
    {
        IsComparable = origin.IsConverted || (mapped.IsComparable && origin.Conversion != Conversion.Spatial),
    };

    private static bool IsOrdered(Column column) => column.Logical is { IsNumeric: true } or { IsTemporal: true };

    /// <summary>The target names a domain by its base type, and leaves out a schema of its search path.</summary>
    private static bool HasType(Column stored, ColumnDefinition defined) => stored.Declared == defined.BaseType
        || $".{defined.Type}".EndsWith($".{stored.Declared}", StringComparison.Ordinal);

    private static Column ColumnOf(ColumnDefinition column, SqlDialect dialect) =>
        (column.BaseType ?? column.Type) switch
        {
            "money" => new Column(column.Name, Column.Money, new DataType(LogicalKind.Decimal)),
            var type => new Column(column.Name, type, dialect.Parse(type)),
        };
}
