namespace Millrace.Connect.Jdbc.Mapping;

internal enum GapKind
{
    Default,

    /// <summary>One that only makes queries faster.</summary>
    Index,

    /// <summary>Also a unique or full-text index.</summary>
    Constraint,
}

/// <summary>Something of a source's table that its translation lacks.</summary>
/// <param name="Table">The table's full name in the source.</param>
/// <param name="Name">The column, index or constraint.</param>
/// <param name="Sql">The source's text of it.</param>
internal sealed record Gap(GapKind Kind, string Table, string Name, string Sql)
{
    public override string ToString() =>
        Kind == GapKind.Default ? $"the default of {Table}.{Name}" : $"{Name} of {Table}";
}
