using Millrace.Streams.Planning;

namespace Millrace.Streams.Catalogs;

/// <summary>
/// Finds what the names in a view stand for after its inputs have changed. A name stands for the column that had it
/// when the view was created. If that is dropped, it stands for a later column that gets the same name, as in a
/// migration that copies a column to change its type.
/// </summary>
internal static class ColumnHistory
{
    /// <param name="declared">The columns before the first alteration.</param>
    public static Func<int, SeenColumns?>? OfTable(List<string> declared, IReadOnlyList<Alteration>? alterations) =>
        alterations is null ? null : generation => Replay(declared, alterations, generation);

    public static Func<int, SeenColumns?>? OfView(List<string> names, IReadOnlyList<FormerColumns>? former) =>
        former is null ? null : generation => former.FirstOrDefault(it => generation < it.Until) is { } seen
            ? SeenColumns.Of([.. seen.Names.Select(name => new SeenColumn(names.IndexOf(name), name))]) : null;

    /// <summary>A materialized view as an earlier query reads its topic, so that the query's state stays valid.
    /// </summary>
    public static Relation AsReadIn(int generation, Relation view)
    {
        if (view.Layout is not null || view.ColumnsIn?.Invoke(generation) is not { } seen)
            return view;
        var order = seen.Columns.Select(it => it.Index).Union(view.Key ?? []).ToList();
        return view with
        {
            Columns = order.ConvertAll(index => view.Columns[index]),
            Key = view.Key?.Select(index => order.IndexOf(index)).Order().ToList(),
            ColumnsIn = null,
        };
    }

    private static SeenColumns? Replay(
        IEnumerable<string> declared, IReadOnlyList<Alteration> alterations, int generation)
    {
        var earlier = alterations.TakeWhile(it => it.Generation <= generation).Count();
        if (earlier == alterations.Count)
            return null;
        var columns = declared.Select(name => new Slot { Name = name }).ToList();
        foreach (var alteration in alterations.Take(earlier))
            Apply(alteration, columns);
        var names = columns.ConvertAll(it => it.Name);
        var seen = columns.ToList();
        foreach (var alteration in alterations.Skip(earlier))
        {
            Apply(alteration, columns);
            foreach (var (index, lost) in seen.Index().Where(it => it.Item.IsDropped).ToList())
                seen[index] =
                    columns.Except(seen).FirstOrDefault(it => it.Name == lost.Name || it.Name == names[index]) ?? lost;
        }
        return SeenColumns.Of([.. seen.Zip(names, (slot, name) => new SeenColumn(columns.IndexOf(slot), name))]);
    }

    private static void Apply(Alteration alteration, List<Slot> columns)
    {
        if (columns.Find(it => it.Name == alteration.Column) is not { } column)
        {
            if (alteration.Type is not null)
                columns.Add(new Slot { Name = alteration.Column });
        }
        else if (alteration.NewName is { } name)
        {
            column.Name = name;
        }
        else if (alteration.Type is null)
        {
            column.IsDropped = true;
            columns.Remove(column);
        }
    }

    private sealed class Slot
    {
        public required string Name { get; set; }

        public bool IsDropped { get; set; }
    }
}
