using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Chooses the key of a materialized view when it is created or replaced.</summary>
internal static class ViewKeys
{
    private const string Option = Definitions.KeyOption;

    /// <summary>Returns null if the view has the key that the planner has found, or none.</summary>
    /// <param name="view">The view as it is without a chosen key.</param>
    /// <param name="replaced">The definition whose topic it takes over; null for a new view.</param>
    /// <param name="mayChange">Whether the replaced key is kept only if it still identifies the rows.</param>
    /// <param name="infersSmallest">Whether a new key leaves out the columns that its others determine.</param>
    public static ViewKey? Choose(
        Relation view, Relation? replaced, Catalog catalog, bool mayChange = false, bool infersSmallest = true)
    {
        var declared = Declared(view);
        if (view is not { Plan: { } plan, Key: not null, Layout: null })
            return null;
        var proven = new DependencyAnalysis().Of(plan.Root);
        var assumed = new DependencyAnalysis(table => catalog.Entries[table.Name].UniqueKeys).Of(plan.Root);
        var key = declared ?? Kept(replaced, view, assumed)
            ?? (infersSmallest && (replaced is null || mayChange) ? Smallest(view, proven, assumed) : null);
        return key is null || plan.Key?.SequenceEqual(key) == true ? null : new ViewKey(key, !proven.IsKey(key));
    }

    /// <summary>Says how to get the whole GROUP BY in place of a smaller inferred key; null if it is none.</summary>
    /// <param name="view">The view as it is without a chosen key.</param>
    public static string? NoticeOf(Relation view, ViewKey key)
    {
        var isGrouped = view.Plan!.Root.Nodes.Any(node => node is AggregateNode);
        return !isGrouped || view.HasCopies || Declared(view) is not null ? null
            : $"the key of \"{view.Name}\" is ({NamesOf(key.Columns)}), which determines the other grouped columns; to "
                + $"have them in its records' keys too, create it WITH (key = {SqlText.Quote(NamesOf(view.Key!))})";

        string NamesOf(IEnumerable<int> columns) => string.Join(", ", columns.Select(it => view.Columns[it].Name));
    }

    /// <summary>Whether some columns of a view's key identify its rows, whatever its tables hold.</summary>
    public static bool Identify(Relation view, IReadOnlyList<string> names)
    {
        var columns = view.Key!.Where(index => names.Contains(view.Columns[index].Name)).ToList();
        var proven = new DependencyAnalysis().Of(view.Plan!.Root);
        var tellsCopiesApart = !view.HasCopies || names.Contains(Relation.CopyField);
        return proven.IsKey(columns) || (tellsCopiesApart && view.Key!.All(it => proven.Determines(columns, it)));
    }

    private static List<int>? Declared(Relation view)
    {
        var options = new Options(view.View!.Options.Where(it => it.Name.Text == Option), Option);
        if (options.Text(Option) is not { } list)
            return null;
        if (view.Key is null || view.Layout is not null)
            throw options.Invalid(Option, "needs an updating view; DISTINCT ON keeps one row of a stream for each key");
        var names = view.Columns.Select(column => column.Name).ToList();
        return [.. list.Split(',', StringSplitOptions.TrimEntries).Select(IndexOf).Distinct().Order()];

        int IndexOf(string name) => names.IndexOf(name) is >= 0 and var index ? index
            : throw options.Invalid(Option, $"names {SqlType.Quote(name)}, but the view's columns are "
                + string.Join(", ", names));
    }

    private static List<int>? Kept(Relation? replaced, Relation view, Dependencies rows)
    {
        if (replaced is not { HasCopies: false, Key: { } old })
            return null;
        var names = view.Columns.Select(column => column.Name).ToList();
        var key = old.Select(index => names.IndexOf(replaced.Columns[index].Name)).Order().ToList();
        return !key.Contains(-1) && rows.IsKey(key) ? key : null;
    }

    /// <summary>
    /// Removes the columns that the others determine, from the last. Proofs come first, so that a primary key is
    /// preferred to a unique constraint.
    /// </summary>
    private static List<int>? Smallest(Relation view, Dependencies proven, Dependencies assumed)
    {
        var key = view.Key!.ToList();
        if (!assumed.IsKey(key))
            return null;

        // A key's column that a filter makes constant stays, since it separates the rows of such views in one target.
        var removable = key.Where(column => view.HasCopies || !assumed.Determines([], column)).Reverse().ToList();
        foreach (var rows in new[] { proven, assumed })
        {
            foreach (var column in removable)
            {
                if (key.Count > 1 && rows.Determines(key.Except([column]), column))
                    key.Remove(column);
            }
        }
        return key;
    }
}
