using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Columns;

/// <summary>A column of a file or table; a whole row is a column of kind Struct. Immutable.</summary>
/// <param name="Type">One of <see cref="ColumnTypes"/>.</param>
/// <param name="Children">A struct's fields, a list's element, or a map's key and value.</param>
internal sealed record Column(string Name, DataType Type, params Column[] Children)
{
    /// <summary>Iceberg's field id; -1 if the column has none.</summary>
    public int Id { get; init; } = -1;

    public bool HasId => Id >= 0;

    public LogicalKind Kind => Type.Kind;

    public bool IsRequired { get; init; }

    /// <summary>Whether the type follows from the current record alone, whose other values may still change it.
    /// </summary>
    public bool IsGuessed { get; init; }

    /// <summary>Whether a struct's field also has the column whose name differs only in case.</summary>
    public bool IgnoresCase { get; init; }

    /// <summary>In a struct: the column's id for each field that a name mapping renames; null for none.</summary>
    public IReadOnlyDictionary<string, int>? MappedIds { get; init; }

    public string? Doc { get; init; }

    /// <summary>Whether a decimal's cells are 16 bytes, not a 64-bit integer.</summary>
    public bool IsWideDecimal => Kind == LogicalKind.Decimal && Type.Precision > 18;

    /// <summary>This column and all below it, in depth-first order.</summary>
    public IEnumerable<Column> All => Children.SelectMany(child => child.All).Prepend(this);

    /// <summary>Returns the index of the child that takes a record's field; -1 if there is none.</summary>
    /// <param name="hint">The index to try first.</param>
    public int IndexOfField(string name, int hint = 0)
    {
        if (MappedIds is not null && MappedIds.TryGetValue(name, out var id))
            return IndexOfId(id);
        var index = IndexOf(name, hint);
        if (index >= 0 || !IgnoresCase || MappedIds is null)
            return index;
        foreach (var (mappedName, mappedId) in MappedIds)
        {
            if (mappedName.Equals(name, StringComparison.OrdinalIgnoreCase))
                return IndexOfId(mappedId);
        }
        return -1;
    }

    private int IndexOfId(int id)
    {
        for (var i = 0; i < Children.Length; i++)
        {
            if (Children[i].Id == id)
                return i;
        }
        return -1;
    }

    /// <summary>Returns the index of a child; -1 if there is none.</summary>
    /// <param name="hint">The index to try first.</param>
    public int IndexOf(string name, int hint = 0)
    {
        if (hint < Children.Length && Children[hint].Name == name)
            return hint;
        var similar = -1;
        for (var i = 0; i < Children.Length; i++)
        {
            if (Children[i].Name == name)
                return i;
            if (IgnoresCase && Children[i].Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                similar = i;
        }
        return similar;
    }

    /// <summary>Returns the column with another child; the same object if it has that child.</summary>
    public Column With(int index, Column child) => ReferenceEquals(child, Children[index]) ? this
        : this with { Children = [.. Children[..index], child, .. Children[(index + 1)..]] };

    /// <summary>Returns the column with types that no later value changes.</summary>
    public Column Settled() => this with { IsGuessed = false, Children = [.. Children.Select(c => c.Settled())] };
}
