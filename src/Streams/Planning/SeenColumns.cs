namespace Millrace.Streams.Planning;

/// <summary>A relation's columns as a view knows them, which was created before they changed.</summary>
/// <param name="Columns">Those that still exist, in the order that they had.</param>
/// <param name="Lost">The names of the others.</param>
internal sealed record SeenColumns(IReadOnlyList<SeenColumn> Columns, IReadOnlyList<string> Lost)
{
    /// <param name="all">A column that no longer exists has a negative index.</param>
    public static SeenColumns Of(List<SeenColumn> all) =>
        new(all.FindAll(it => it.Index >= 0), [.. all.Where(it => it.Index < 0).Select(it => it.Name)]);
}

/// <param name="Index">Its place in the relation now.</param>
/// <param name="Name">The name that it had.</param>
internal sealed record SeenColumn(int Index, string Name);
