using Millrace.Integration.Life;

namespace Millrace.Integration.Pipelines;

/// <summary>Draws tables, writes and conditions from few values, so that comparisons often meet their bounds.</summary>
internal sealed class FilteredRows(Random random, bool isPostgres)
{
    private const int Keys = 60;

    private readonly Column[] _columns =
    [
        new("n", "bigint DEFAULT 1", ["-1", "0", "1", "9007199254740992", "9007199254740993"]),
        new("price", "decimal(8,2)", ["-0.5", "1", "1.50", "1.505"]) { Odd = isPostgres ? "'NaN'" : "0" },
        new("paid", "boolean", ["TRUE", "FALSE"]) { IsOrdered = false },
        new("label", isPostgres ? "text" : "varchar(20) COLLATE utf8mb4_0900_bin",
            ["''", "'a'", "'A'", "'a '", "'é😀'", "'it''s; --'", "'${env:X}'"]) { IsOrdered = false },
        new("token", isPostgres ? "uuid" : "char(36)", [$"'{Guid.Empty}'", $"'{Guid.AllBitsSet}'"])
        { IsOrdered = false },
        new("due", "date", ["'1969-12-31'", "'2024-02-29'"]) { Odd = isPostgres ? "'infinity'" : "'0000-00-00'" },
        new("seen", isPostgres ? "timestamp" : "datetime(6)",
            ["'1969-12-31 23:59:59.5'", "'2024-01-01'", "'2024-01-01 00:00:00.000001'"])
        { Odd = isPostgres ? "'-infinity'" : "'0000-00-00'" },

        // MySQL's own IN does not find a time by a text with another offset than the session's.
        new("sent", isPostgres ? "timestamptz" : "timestamp NULL", isPostgres
            ? ["'2024-01-01 12:00:00+02:00'", "'2024-01-01 10:00:00+00:00'", "'2024-01-01 10:00:00-01:30'"]
            : ["'2024-01-01 09:59:59+00:00'", "'2024-01-01 10:00:00+00:00'", "'2024-01-01 11:30:00+00:00'"]),
    ];

    private int _lastKey = Keys;

    /// <summary>All columns, in a form that the drivers read whatever their values.</summary>
    public string AsText => $"id, {string.Join(", ", _columns.Select(column => $"concat({column.Name}, '.')"))}";

    /// <summary>Lets MySQL take zero dates, and read times in UTC.</summary>
    public string Session => isPostgres ? "" : "SET sql_mode = '', time_zone = '+00:00'; ";

    public string Creation(string table) => $"{Session}CREATE TABLE {table} (id int PRIMARY KEY, "
        + $"{string.Join(", ", _columns.Select(column => $"{column.Name} {column.Type}"))}); "
        + $"INSERT INTO {table} VALUES {string.Join(", ", Enumerable.Range(0, Keys).Select(Row))}";

    public string Writes(string table) =>
        $"{Session}BEGIN; {string.Join("; ", Enumerable.Range(0, Keys).Select(_ => Write(table)))}; COMMIT";

    public string Condition(int depth) => (depth == 0 ? 0 : random.Next(4)) switch
    {
        0 => Test(random.Pick(_columns)),
        1 => $"NOT ({Condition(depth - 1)})",
        _ => $"{Condition(depth - 1)} {random.Pick("AND", "or")} {Condition(depth - 1)}",
    };

    private string Test(Column column) => column.Name + random.Next(6) switch
    {
        0 => random.Pick(" IS NULL", " IS NOT NULL"),
        1 => $" {random.Pick("IN", "NOT IN")} ({random.Pick(column.Values)}, {random.Pick(column.Values)})",
        > 2 when column.IsOrdered => $" {random.Pick("<", "<=", ">", ">=")} {random.Pick(column.Values)}",
        _ => $" {random.Pick("=", "<>")} {random.Pick(column.Values)}",
    };

    private string Write(string table)
    {
        var assignments = string.Join(", ", _columns.Select(column => $"{column.Name} = {ValueOf(column)}"));
        return random.Next(6) switch
        {
            0 => $"INSERT INTO {table} VALUES {Row(++_lastKey)}",
            1 => $"DELETE FROM {table} WHERE id = {random.Next(Keys)}",
            2 => $"UPDATE {table} SET id = {++_lastKey}, {assignments} WHERE id = {random.Next(Keys)}",
            _ => $"UPDATE {table} SET {assignments} WHERE id = {random.Next(Keys)}",
        };
    }

    private string Row(int key) => $"({key}, {string.Join(", ", _columns.Select(ValueOf))})";

    private string ValueOf(Column column) => random.Pick<string>([.. column.Values, column.Odd, "NULL"]);

    private sealed record Column(string Name, string Type, string[] Values)
    {
        public bool IsOrdered { get; init; } = true;

        /// <summary>A value that a row can have, and a filter cannot.</summary>
        public string Odd { get; init; } = "NULL";
    }
}
