using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Gives a table the columns of its source. A column keeps its id wherever Iceberg allows that, because partitions and
/// sort orders refer to it. Immutable.
/// </summary>
/// <param name="Root">The columns of a new table for these rows, without ids.</param>
internal sealed record SourceColumns(Column Root, Schema Row, IReadOnlyList<string> Key)
{
    /// <summary>Marks a table whose types are derived from its source, and not chosen by its user.</summary>
    public const string DerivedProperty = "millrace.derived";

    /// <summary>A column that a table is partitioned or sorted by, and that it would lose; null for none.</summary>
    public static string? FindLostLayout(Table stored, Table shape)
    {
        var lost = stored.LayoutIds.Except(shape.Root.All.Select(column => column.Id)).ToHashSet();
        return stored.Root.All.FirstOrDefault(column => lost.Contains(column.Id))?.Name;
    }

    /// <summary>The table for a load, which replaces all of its files.</summary>
    /// <param name="isFirst">Whether no migration has come since a user has made the table.</param>
    public Table Replacing(Table stored, bool isFirst, IEnumerable<Column> usersColumns)
    {
        var mayBeUsers = !stored.Properties.ContainsKey(DerivedProperty);
        var columns = new List<Column>();
        var ids = new HashSet<string>();
        foreach (var wanted in Root.Children)
        {
            var old = stored.Root.Children.ElementAtOrDefault(stored.Root.IndexOfField(wanted.Name));
            var column = old is null ? wanted
                : Promoted(old, wanted) ?? (mayBeUsers && (isFirst || Holds(old, wanted)) ? old : wanted);
            if (Key.Contains(wanted.Name))
                ids.Add(column.Name);
            columns.Add(column with { IsRequired = ids.Contains(column.Name) || StaysRequired(column, wanted) });
        }
        var own = mayBeUsers && isFirst ? stored.Root.Children : [];
        var all = own.Select(old => columns.Find(column => column.Id == old.Id) ?? old).Union(columns)
            .Union(usersColumns);
        return stored.With(stored.Root with { Children = [.. all] }, ids);
    }

    /// <summary>The table after a migration; null if its files would not fit that.</summary>
    public Table? Altering(Table stored, Migration migration)
    {
        var columns = stored.Root.Children.ToList();
        foreach (var (before, after) in migration.Kept)
        {
            var at = stored.Root.IndexOfField(before.Name);
            if (at < 0 || Root.Children.FirstOrDefault(it => it.Name == after.Name) is not { } wanted)
                continue;
            var old = columns[at];
            var keepsType = before.Type == after.Type || Holds(old, wanted);
            if ((keepsType ? old : Promoted(old, wanted)) is not { } column)
                return null;
            columns[at] = column with
            {
                Name = before.Name == after.Name ? old.Name : after.Name,
                IsRequired = StaysRequired(old, wanted),
            };
        }
        var dropped = migration.Dropped.Select(column => stored.Root.IndexOfField(column.Name)).ToHashSet();
        var root = stored.Root with { Children = [.. columns.Where((_, at) => !dropped.Contains(at))] };

        // A column that the source had dropped earlier still has its values.
        var reusesName = root.Children.CountBy(column => column.Name).Any(same => same.Value > 1)
            || migration.Added.Any(column => root.IndexOfField(column.Name) >= 0);
        var added = Root.Children.Where(wanted => root.IndexOfField(wanted.Name) < 0).ToList();
        var lacksOldColumn = migration.Kept.Any(kept => added.Exists(column => column.Name == kept.New.Name));
        return reusesName || lacksOldColumn ? null : stored.With(root with { Children = [.. root.Children, .. added] });
    }

    /// <summary>A column with the wanted type; null if Iceberg has no such promotion.</summary>
    private static Column? Promoted(Column old, Column wanted)
    {
        if (old.All.Select(it => it.Type).SequenceEqual(wanted.All.Select(it => it.Type))
            && old.All.Skip(1).Select(it => it.Name).SequenceEqual(wanted.All.Skip(1).Select(it => it.Name)))
            return old;
        return old.Type.IsNumeric && wanted.Type.Covers(old.Type) && wanted.Type.Scale == old.Type.Scale
            ? old with { Type = wanted.Type } : null;
    }

    /// <summary>Whether a column has a type that a user may have chosen for the source's.</summary>
    private bool Holds(Column old, Column wanted) => old.Children.Length == 0 && (old.Type.Covers(wanted.Type)
        || (old.Kind == LogicalKind.Uuid && SchemaOf(wanted).Logical.Kind == LogicalKind.Uuid));

    private bool StaysRequired(Column old, Column wanted) =>
        old.IsRequired && (Key.Contains(wanted.Name) || !SchemaOf(wanted).Optional);

    private Schema SchemaOf(Column wanted) => Row.Fields![Row.IndexOf(wanted.Name)].Schema;
}
