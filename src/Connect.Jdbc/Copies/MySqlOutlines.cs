using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Reads the outlines of the tables of MySQL and MariaDB.</summary>
internal static class MySqlOutlines
{
    private const string Columns = "SELECT table_name, column_name, is_nullable, extra, column_default "
        + "FROM information_schema.columns WHERE table_schema = DATABASE()";

    private const string Indexes = "SELECT table_name, index_name, non_unique, column_name, "
        + "index_type = 'BTREE' AND sub_part IS NULL AND column_name IS NOT NULL FROM information_schema.statistics "
        + "WHERE table_schema = DATABASE() AND index_name <> 'PRIMARY' ORDER BY 1, 2, seq_in_index";

    private const string ForeignKeys = """
        SELECT k.table_name, k.constraint_name, column_name,
          CONCAT(referenced_table_schema, '.', k.referenced_table_name), referenced_column_name,
          CONCAT('ON UPDATE ', update_rule, ' ON DELETE ', delete_rule)
        FROM information_schema.key_column_usage k JOIN information_schema.referential_constraints r
          ON r.constraint_schema = k.constraint_schema AND r.constraint_name = k.constraint_name
            AND r.table_name = k.table_name
        WHERE k.table_schema = DATABASE() AND r.constraint_schema = DATABASE() AND referenced_column_name IS NOT NULL
        ORDER BY 1, 2, ordinal_position
        """;

    private const string Checks = "SELECT table_name, constraint_name FROM information_schema.table_constraints "
        + "WHERE table_schema = DATABASE() AND constraint_type = 'CHECK' ORDER BY 1, 2";

    /// <summary>Returns the outlines by the tables' full names.</summary>
    public static async Task<Dictionary<string, TableOutline>> ReadAsync(
        Database database, CancellationToken cancellation)
    {
        var tables = new Dictionary<string, TableOutline>();
        foreach (var row in await database.QueryAsync(Columns, cancellation))
        {
            Of(row[0]).Columns[row[1]!] = ColumnOf(row, database.Dialect.Product == TypeMapping.MariaDb);
            if (row[3]?.Contains("on update", StringComparison.OrdinalIgnoreCase) == true)
                Of(row[0]).Others.Add($"ON UPDATE of {row[1]}");
        }
        foreach (var index in (await database.QueryAsync(Indexes, cancellation)).GroupBy(row => (row[0], row[1]!)))
        {
            var (table, name) = index.Key;
            if (index.All(row => row[4] == "1"))
                Of(table).Indexes.Add(new IndexOutline(name, index.First()[2] == "0", At(index, 3)));
            else
                Of(table).Others.Add(name);
        }
        foreach (var key in (await database.QueryAsync(ForeignKeys, cancellation)).GroupBy(row => (row[0], row[1])))
        {
            var row = key.First();
            Of(row[0]).ForeignKeys.Add(new ForeignKeyOutline(row[1]!, At(key, 2), row[3]!, At(key, 4), row[5]!));
        }
        foreach (var row in await database.QueryAsync(Checks, cancellation))
            Of(row[0]).Others.Add(row[1]!);
        return tables;

        TableOutline Of(string? table) => $"{database.Settings.Url.Database}.{table}" is var name
            && tables.TryGetValue(name, out var known) ? known : tables[name] = new();
    }

    private static string[] At(IEnumerable<string?[]> rows, int column) => [.. rows.Select(row => row[column]!)];

    /// <summary>MySQL gives a constant as its text and marks expressions. MariaDB gives all as SQL.</summary>
    private static ColumnOutline ColumnOf(string?[] row, bool isMariaDb)
    {
        var (extra, given) = (row[3] ?? "", row[4]);
        var column = new ColumnOutline(IsRequired: row[2] == "NO")
        {
            IsCounted = extra.Contains("auto_increment", StringComparison.Ordinal),
        };
        if (given is null || (isMariaDb && given == "NULL"))
            return column;
        var constant = given switch
        {
            "b'0'" or "b'1'" => given[2..3],
            _ when !isMariaDb => extra.Contains("DEFAULT_GENERATED", StringComparison.Ordinal) ? null : given,
            ['\'', .. var text, '\''] when !text.Contains('\\', StringComparison.Ordinal) =>
                text.Replace("''", "'", StringComparison.Ordinal),
            _ => given.All(c => char.IsAsciiDigit(c) || c is '.' or '-') ? given : null,
        };
        if (constant is not null)
            return column with { Default = DefaultKind.Constant, Constant = constant };
        var isNow = given.Split('(')[0].Equals("current_timestamp", StringComparison.OrdinalIgnoreCase);
        return column with { Default = isNow ? DefaultKind.Now : DefaultKind.Expression };
    }
}
