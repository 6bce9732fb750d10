using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// A stored column that the source has renamed, and whose name another column has taken. A copy matches columns by
/// their names, so it would show the earlier versions' values as those of the other column.
/// </summary>
/// <param name="InSource">Its present name in the source.</param>
/// <param name="InTarget">The name that it needs in the target: the source's, if that is free.</param>
internal sealed record DisplacedColumn(string Name, string InSource, string InTarget)
{
    /// <summary>Whether events have both names before and after the rename, as in a swap.</summary>
    public bool IsAmbiguous { get; init; }

    /// <param name="missed">The table's migrations that the target has not got, in their order.</param>
    public static List<DisplacedColumn> AllOf(
        RetainedColumns kept, RetainedColumns later, IReadOnlyList<Migration> missed)
    {
        var displaced = new List<DisplacedColumn>();
        foreach (var column in kept.Columns.Where(it => !kept.Key.Contains(it.Name) && later.Find(it.Name) is not null))
        {
            var successor = column.Origin is null ? SuccessorOf(column, missed)
                : later.Columns.FirstOrDefault(it => it.Origin == column.Origin)?.Name;
            if (successor is null || successor == column.Name)
                continue;
            var namesake = kept.Find(successor);
            var free = namesake is null ? successor : column.Name;
            while (namesake is not null && (kept.Find(free) ?? later.Find(free)) is not null)
                free += "_former";
            var isAmbiguous = namesake is not null && (column.Origin is null || namesake.Origin != column.Origin);
            displaced.Add(new DisplacedColumn(column.Name, successor, free) { IsAmbiguous = isAmbiguous });
        }

        return displaced;
    }

    /// <summary>Stores the new names of the columns that the source has renamed, because a later migration may reuse
    /// the former ones.</summary>
    public static RetainedColumns WithSuccessors(
        RetainedColumns kept, RetainedColumns later, IReadOnlyList<Migration> missed)
    {
        var columns = kept.Columns.Select(column => column.Origin is null && later.Find(column.Name) is null
            ? column with { Successor = SuccessorOf(column, missed) } : column);
        return kept with { Columns = [.. columns] };
    }

    /// <summary>Those that the journal shows. An interrupted copy may have stored their new names already.</summary>
    public static IEnumerable<DisplacedColumn> InJournal(RetainedColumns later, IReadOnlyList<Migration> missed)
    {
        foreach (var name in later.Columns.Select(it => it.Name).Except(later.Key))
        {
            if (LastNameOf(name, missed) is { } last && last != name)
                yield return new(name, last, last) { IsAmbiguous = missed[0].Before?.Find(last) is not null };
        }
    }

    /// <summary>An interrupted copy may have stored the result of the same migrations already.</summary>
    private static string? SuccessorOf(RetainedColumn column, IReadOnlyList<Migration> missed) =>
        LastNameOf(column.Successor ?? column.Name, missed) ?? column.Successor;

    /// <summary>Null if the column is dropped.</summary>
    private static string? LastNameOf(string first, IReadOnlyList<Migration> missed)
    {
        string? name = first;
        foreach (var migration in missed)
            name = migration.Kept.Where(it => it.Old.Name == name).Select(it => it.New.Name).FirstOrDefault();
        return name;
    }
}
