namespace Millrace.Integration.Pairs.Shop;

/// <summary>A column of one table. It keeps its identity when a migration renames it.</summary>
/// <param name="type">Its type in the source's product.</param>
internal sealed class Field(string name, ValueKind kind, string type)
{
    public string Name { get; set; } = name;

    public ValueKind Kind => kind;

    public string Type => type;

    /// <summary>Draws a value as the source's driver takes it. Null if the value follows from the row's number.
    /// </summary>
    public Func<Random, object>? Draw { get; init; }

    public bool IsRequired => type.EndsWith("NOT NULL", StringComparison.Ordinal);
}

/// <summary>The canonical texts of a row's values.</summary>
internal sealed class SourceRow(IEnumerable<KeyValuePair<Field, string?>> values)
{
    private readonly Dictionary<Field, string?> _values = new(values);

    /// <summary>Null also for a column that was added after the row was read.</summary>
    public string? this[Field field] => _values.GetValueOrDefault(field);
}
