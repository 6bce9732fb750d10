namespace Millrace.Connect.Jdbc.Copies;

/// <summary>What a table has besides its columns' types, as far as another product can have it too.</summary>
internal sealed class TableOutline
{
    public Dictionary<string, ColumnOutline> Columns { get; } = [];

    /// <summary>The indexes on whole columns, without that of the primary key.</summary>
    public List<IndexOutline> Indexes { get; } = [];

    public List<ForeignKeyOutline> ForeignKeys { get; } = [];

    /// <summary>The names of the indexes and constraints that only the source's product understands.</summary>
    public List<string> Others { get; } = [];
}

internal sealed record ColumnOutline(bool IsRequired)
{
    public bool IsEnum { get; init; }

    /// <summary>Whether a sequence or AUTO_INCREMENT fills the column.</summary>
    public bool IsCounted { get; init; }

    public DefaultKind Default { get; init; }

    /// <summary>The text of a constant default. A boolean is 0 or 1.</summary>
    public string Constant { get; init; } = "";
}

internal enum DefaultKind
{
    None,
    Constant,
    Now,
    Expression,
}

internal sealed record IndexOutline(string Name, bool IsUnique, IReadOnlyList<string> Columns);

/// <param name="Parent">The full name of the table that it refers to.</param>
/// <param name="Actions">ON UPDATE and ON DELETE, with their actions.</param>
internal sealed record ForeignKeyOutline(
    string Name, IReadOnlyList<string> Columns, string Parent, IReadOnlyList<string> ParentColumns, string Actions);
