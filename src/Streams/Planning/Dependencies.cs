using System.Collections.Immutable;

namespace Millrace.Streams.Planning;

/// <summary>Rows that agree in some attributes agree in others. NULL agrees with NULL.</summary>
internal sealed record Dependency(int[] From, int[] To)
{
    /// <summary>It holds only among the rows in which none of these is NULL, as a unique constraint does.</summary>
    public int[] UnlessNull { get; init; } = [];
}

/// <summary>
/// The functional dependencies of a plan's step. An attribute is a number for a value of each row: a column, a column
/// that an earlier step had, or the identity of a step's row.
/// </summary>
/// <param name="Row">The attribute in which all rows differ. It is never NULL.</param>
/// <param name="Columns">The attribute of each column.</param>
internal sealed record Dependencies(int Row, int[] Columns)
{
    public ImmutableList<Dependency> All { get; init; } = [];

    public ImmutableHashSet<int> NotNull { get; init; } = [Row];

    public Dependencies With(params IEnumerable<Dependency> more) => this with { All = All.AddRange(more) };

    public int[] AttributesOf(IEnumerable<int> columns) => [.. columns.Select(column => Columns[column])];

    /// <summary>Whether no two rows agree in these columns.</summary>
    public bool IsKey(IEnumerable<int> columns) => ClosureOf(columns).Contains(Row);

    public bool Determines(IEnumerable<int> columns, int other) => ClosureOf(columns).Contains(Columns[other]);

    /// <summary>What still holds when an outer join adds rows in which all attributes are NULL.</summary>
    /// <param name="isPresent">A new attribute, which tells the step's own rows from the added ones.</param>
    public IEnumerable<Dependency> BesideNullRows(int isPresent) =>
    [
        .. NotNull.Select(attribute => new Dependency([attribute], [isPresent])),
        .. All.Select(it => it with
        {
            From = [.. it.From, isPresent],
            UnlessNull = [.. it.UnlessNull.Except(NotNull)],
        }),
    ];

    private HashSet<int> ClosureOf(IEnumerable<int> columns)
    {
        var known = AttributesOf(columns).ToHashSet();
        var unused = All.Where(it => NotNull.IsSupersetOf(it.UnlessNull)).ToHashSet();
        while (unused.Where(it => known.IsSupersetOf(it.From)).ToList() is [_, ..] usable)
        {
            known.UnionWith(usable.SelectMany(it => it.To));
            unused.ExceptWith(usable);
        }
        return known;
    }
}
