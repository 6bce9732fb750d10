using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Changes columns of whole numbers to doubles, for a field without a declared type that gets its first fraction.
/// Iceberg has no such promotion, so one commit replaces those columns with new ones, and every file of the table.
/// </summary>
internal static class Retyping
{
    /// <summary>The task writes no records meanwhile.</summary>
    private const long MaxTableBytes = 1L << 30;

    /// <summary>Whether a column or one below it has become a double.</summary>
    public static bool Changes(Column old, Column column) => old.Kind != column.Kind
        || old.Children.Zip(column.Children).Any(pair => Changes(pair.First, pair.Second));

    /// <summary>Returns false if the table cannot be rewritten, or a stored number is no double.</summary>
    /// <param name="columns">The table's columns in their order, and possibly new ones after them.</param>
    public static async Task<bool> TryAsync(
        RestCatalog catalog, Table table, Column columns, CancellationToken cancellation)
    {
        var replaced = table.Root.Children.Where((old, i) => Changes(old, columns.Children[i])).ToList();
        var neededIds = table.LayoutIds.Concat(table.IdentifierIds)
            .Concat(table.Root.All.SelectMany(c => c.MappedIds?.Values ?? [])).ToHashSet();
        if (!table.HasOneBranch || replaced.SelectMany(column => column.All).Any(c => neededIds.Contains(c.Id)))
            return false;
        using var files = new TableFiles(catalog, table);
        var content = await TableContent.ReadAsync(table, files, cancellation);
        var all = content.Files.ToList();
        if (!content.HasKnownDeletes || !all.TrueForAll(content.CanRemove) || all.Sum(f => f.Bytes) > MaxTableBytes)
            return false;

        var lastId = table.LastColumnId;
        var root = IcebergTypes.Numbered(columns with
        {
            Children = [.. columns.Children.Select(c => replaced.Exists(old => old.Id == c.Id) ? Unnumbered(c) : c)],
        }, ref lastId);
        var snapshot = new Snapshot(table.With(root), files, cancellation);
        var deleted = await content.ReadDeletesAsync(all.Where(file => file.Content == 1), cancellation);
        var added = new List<ContentFile>();
        foreach (var file in all.Where(file => file.Content == 0))
        {
            var rows = await content.ReadRowsAsync(file, deleted.GetValueOrDefault(file.Path), cancellation);
            if (rows is null || !rows.TrueForAll(row => Holds(root, row)))
            {
                await files.DeleteWrittenAsync(cancellation);
                return false;
            }
            if (rows.Count > 0)
                added.Add(await snapshot.WriteAsync(0, file.SpecId, file.Partition, root, rows));
        }
        var changes = content.Replace(all, added) with
        {
            Requirements = Evolution.Requirements(table),
            Updates = Evolution.Updates(table, table.With(root)),
        };
        if (!await snapshot.CommitAsync(catalog, changes))
            await files.DeleteWrittenAsync(cancellation);
        return true;
    }

    private static Column Unnumbered(Column column) =>
        column with { Id = -1, Children = [.. column.Children.Select(Unnumbered)] };

    private static bool Holds(Column column, Value cell) => cell.IsNull || column.Kind switch
    {
        LogicalKind.Float when cell.Kind == DataKind.Integer =>
            Fit.Check(ColumnTypes.Long, cell, column.Type) == Loss.None,
        LogicalKind.Struct => column.Children.Index().All(child => Holds(child.Item, cell.At(child.Index))),
        LogicalKind.Array => cell.Items.All(item => Holds(column.Children[0], item)),
        LogicalKind.Map => cell.Items.All(pair => Holds(column.Children[1], pair.At(1))),
        _ => true,
    };
}
