namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>Writes the source's SQL for a table in the order of its key, whose values are integers or UUIDs.</summary>
/// <param name="table">The quoted name.</param>
/// <param name="columns">The key's quoted columns, separated by commas.</param>
internal sealed class KeyOrder(string table, string columns)
{
    /// <summary>The query for the last key of the next so many rows. It returns no row if fewer are left.</summary>
    public string BoundAfter(IReadOnlyList<string>? key, int rows) =>
        $"SELECT {columns} FROM {table} WHERE {Within(key, upTo: null)} ORDER BY {columns} LIMIT 1 OFFSET {rows - 1}";

    /// <summary>The condition for the keys after one and up to another. A missing bound does not apply.</summary>
    public string Within(IReadOnlyList<string>? after, IReadOnlyList<string>? upTo) =>
        (after is null ? "TRUE" : $"({columns}) > {ConstantOf(after)}")
        + (upTo is null ? "" : $" AND ({columns}) <= {ConstantOf(upTo)}");

    public string Among(IEnumerable<IReadOnlyList<string>> keys) =>
        $"({columns}) IN ({string.Join(", ", keys.Select(ConstantOf))})";

    private static string ConstantOf(IReadOnlyList<string> key) => $"('{string.Join("', '", key)}')";
}
