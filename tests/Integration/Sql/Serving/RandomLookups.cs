namespace Millrace.Integration.Sql.Serving;

/// <summary>Pages of a <see cref="ServedShop"/>'s orders, with conditions and sort keys for its indexes.</summary>
internal sealed class RandomLookups(Random random)
{
    /// <summary>Each # becomes a digit.</summary>
    private static readonly (string Column, string[] Values)[] Columns =
    [
        ("o.id", ["#", "##", "#.5", "-#", "'#'", "NULL", "#e30"]),
        ("o.customer", ["#", "#::int8", "#.0::float8"]),
        ("o.total", ["#", "#.25", "#.2500", "#.749", "#.751", "#e12"]),
        ("o.at", ["'2026-01-01 0#:00Z'", "date '2026-01-02'"]),
        ("o.day", ["'2026-01-1#'", "timestamp '2026-01-0#'", "timestamptz '2026-01-0# 23:00Z'"]),
        ("o.state", ["'new'", "'paid'", "'done'"]),
        ("o.wait", ["'# days'", "'1 month'", "'48 hours'"]),
        ("s.customer", ["#", "o.id"]),
        ("s.name", ["'c#'", "'C#'", "'c1#'"]),
        ("s.total", ["#", "4.750", "o.total"]),
    ];

    public string Next()
    {
        var join = Pick("JOIN", "JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN");
        var on = Pick("o.customer", "o.id") + " = s.customer" + Pick("", "", $" AND {Condition(0)}");
        var order = string.Concat(Enumerable.Range(0, random.Next(3)).Select(
            _ => $"{Pick(Columns).Column}{Pick("", " DESC")}{Pick("", "", " NULLS FIRST", " NULLS LAST")}, "));
        return $"SELECT o.id, s.customer FROM orders o {join} spent s ON {on} WHERE {Condition(2)} "
            + $"ORDER BY {order}o.id{Pick("", " DESC")}, s.customer LIMIT {Pick(1, 5, 50)} OFFSET {Pick(0, 0, 2)}";
    }

    private string Condition(int depth, int? given = null)
    {
        var index = given ?? random.Next(Columns.Length);
        if (depth > 0 && random.Next(2) == 0)
            return $"({Condition(depth - 1, index)} {Pick("AND", "OR")} "
                + $"{Condition(depth - 1, Pick<int?>(index, null))})";
        var (column, values) = Columns[index];
        var comparison = Pick("=", "<", "<=", ">", ">=");
        return Pick($"{column} {comparison} {Value()}", $"{Value()} {comparison} {column}", $"{column} IS NULL",
            $"{column} IN ({Value()}, {Value()})", $"({column}, o.id) {comparison} ({Value()}, {random.Next(50)})");

        string Value() => string.Concat(Pick(values).Select(it => it == '#' ? (char)('1' + random.Next(9)) : it));
    }

    private T Pick<T>(params T[] items) => items[random.Next(items.Length)];
}
