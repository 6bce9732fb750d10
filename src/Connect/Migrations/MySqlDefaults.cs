using System.Globalization;
using System.Text;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Migrations;

/// <summary>
/// Corrects the defaults in SHOW CREATE TABLE, in a source and in a target alike. It rounds a float to six digits. In
/// MariaDB it also loses emoji and bytes that are no UTF-8, and names a sequence with its database.
/// </summary>
internal static class MySqlDefaults
{
    /// <param name="database">Null for the session's database.</param>
    /// <param name="created">The result of SHOW CREATE TABLE.</param>
    public static async Task<string> ExactAsync(
        string? database, string table, string created, Func<string, Task<List<string?[]>>> query)
    {
        var name = database is null ? Quote(table) : $"{Quote(database)}.{Quote(table)}";
        foreach (var column in MySqlDefinitions.Parse("", table, created).Columns)
        {
            if (column.Default is not { } shown || ReadingOf(column, shown) is not { } reading)
                continue;

            // Only a derived table gives the default of a NOT NULL column without a row.
            var rows = await query($"SELECT {reading} FROM (SELECT 1) one "
                + $"LEFT JOIN (SELECT {Quote(column.Name)} AS c FROM {name} LIMIT 0) t ON FALSE");
            if (rows is not [[{ Length: > 0 } value]])
                continue;
            var line = created.IndexOf($"\n  {Quote(column.Name)} ", StringComparison.Ordinal);
            var at = MySqlDefinitions.Blanked(created).IndexOf(" DEFAULT ", line, StringComparison.Ordinal)
                + " DEFAULT ".Length;
            created = created.Remove(at, shown.Length).Insert(at, LiteralOf(column, shown, value));
        }
        if (!created.Contains("val(`", StringComparison.Ordinal))
            return created;
        database ??= (await query("SELECT DATABASE()"))[0][0];
        return created.Replace($"val({Quote(database ?? "")}.", "val(", StringComparison.Ordinal);
    }

    private static string Quote(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private static bool IsFloat(ColumnDefinition column) => column.Type.Split(' ')[0] == "float";

    private static float NumberOf(string text) =>
        float.TryParse(text.Trim('\''), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The expression that reads the default of the column c; null if the shown one is exact.</summary>
    private static string? ReadingOf(ColumnDefinition column, string shown)
    {
        var mayBeDamaged = shown[0] == '\'' && shown.AsSpan().ContainsAny('?', '\uFFFD');
        return column.Type.Split('(')[0] switch
        {
            "char" or "varchar" when mayBeDamaged => "HEX(CONVERT(DEFAULT(c) USING utf8mb4))",
            "binary" or "varbinary" when mayBeDamaged => "HEX(DEFAULT(c))",
            _ => IsFloat(column) && NumberOf(shown) != 0 ? "DEFAULT(c) + 0e0" : null,
        };
    }

    private static string LiteralOf(ColumnDefinition column, string shown, string value)
    {
        if (IsFloat(column))
        {
            var number = NumberOf(value);
            return number == 0 || number == NumberOf(shown) ? shown
                : $"'{number.ToString(CultureInfo.InvariantCulture)}'";
        }
        if (column.Type.Contains("binary", StringComparison.Ordinal))
            return $"0x{value}";
        var text = new StringBuilder(Encoding.UTF8.GetString(Convert.FromHexString(value)))
            .Replace(@"\", @"\\").Replace("'", "''").Replace("\n", @"\n").Replace("\r", @"\r").Replace("\0", @"\0");
        return $"'{text}'";
    }
}
