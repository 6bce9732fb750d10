using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Reads the outlines of PostgreSQL's tables. What only a partition has counts among the others.</summary>
internal static partial class PostgresOutlines
{
    private const string Roots = """
        WITH t AS (SELECT c.oid, nspname || '.' || r.relname AS name, c.oid = r.oid AS is_root FROM pg_class c
          JOIN pg_class r ON r.oid = coalesce(pg_partition_root(c.oid)::oid, c.oid)
          JOIN pg_namespace n ON n.oid = r.relnamespace WHERE c.relkind IN ('r', 'p') AND c.oid >= 16384)
        """;

    private const string Columns = $"""
        {Roots} SELECT name, attname, attnotnull, attidentity <> '', pg_get_expr(adbin, adrelid),
          EXISTS (SELECT FROM pg_enum WHERE enumtypid IN (atttypid, typbasetype, typelem))
        FROM t JOIN pg_attribute ON attrelid = t.oid JOIN pg_type y ON y.oid = atttypid
          LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum AND attgenerated = ''
        WHERE is_root AND attnum > 0 AND NOT attisdropped
        """;

    private const string Indexes = $"""
        {Roots} SELECT name, relname, indisunique,
          is_root AND amname = 'btree' AND indimmediate AND indexprs IS NULL AND indpred IS NULL,
          (SELECT json_agg(attname ORDER BY n) FROM unnest(indkey::int2[]) WITH ORDINALITY k(number, n)
            JOIN pg_attribute ON attrelid = indrelid AND attnum = number WHERE n <= indnkeyatts)
        FROM t JOIN pg_index ON indrelid = t.oid JOIN pg_class i ON i.oid = indexrelid JOIN pg_am m ON m.oid = relam
        WHERE indisvalid AND NOT indisprimary AND NOT relispartition ORDER BY 1, 2
        """;

    private const string Constraints = $"""
        {Roots} SELECT t.name, conname, contype = 'f' AND t.is_root AND 'd' NOT IN (confupdtype, confdeltype),
          (SELECT json_agg(attname ORDER BY n) FROM unnest(conkey) WITH ORDINALITY k(number, n)
            JOIN pg_attribute ON attrelid = conrelid AND attnum = number),
          parent.name,
          (SELECT json_agg(attname ORDER BY n) FROM unnest(confkey) WITH ORDINALITY k(number, n)
            JOIN pg_attribute ON attrelid = confrelid AND attnum = number),
          confupdtype, confdeltype
        FROM t JOIN pg_constraint ON conrelid = t.oid LEFT JOIN t parent ON parent.oid = confrelid
        WHERE contype IN ('c', 'f') AND conparentid = 0 AND coninhcount = 0 ORDER BY 1, 2
        """;

    /// <summary>Returns the outlines by the tables' full names.</summary>
    public static async Task<Dictionary<string, TableOutline>> ReadAsync(
        Database database, CancellationToken cancellation)
    {
        var tables = new Dictionary<string, TableOutline>();
        foreach (var row in await database.QueryAsync(Columns, cancellation))
            Of(row).Columns[row[1]!] = ColumnOf(row);
        foreach (var row in await database.QueryAsync(Indexes, cancellation))
        {
            if (row[3] == "t")
                Of(row).Indexes.Add(new IndexOutline(row[1]!, row[2] == "t", Names(row[4])));
            else
                Of(row).Others.Add(row[1]!);
        }
        foreach (var row in await database.QueryAsync(Constraints, cancellation))
        {
            if (row[2] == "t")
                Of(row).ForeignKeys.Add(new ForeignKeyOutline(row[1]!, Names(row[3]), row[4]!, Names(row[5]),
                    $"ON UPDATE {Action(row[6])} ON DELETE {Action(row[7])}"));
            else
                Of(row).Others.Add(row[1]!);
        }
        return tables;

        TableOutline Of(string?[] row) => tables.TryGetValue(row[0]!, out var known) ? known : tables[row[0]!] = new();
    }

    private static string[] Names(string? json) => JsonSerializer.Deserialize<string[]>(json!)!;

    private static string Action(string? code) =>
        code switch { "c" => "CASCADE", "n" => "SET NULL", "r" => "RESTRICT", _ => "NO ACTION" };

    private static ColumnOutline ColumnOf(string?[] row)
    {
        var given = row[4];
        var column = new ColumnOutline(IsRequired: row[2] == "t")
        {
            IsEnum = row[5] == "t",
            IsCounted = row[3] == "t" || given?.StartsWith("nextval(", StringComparison.Ordinal) == true,
        };
        if (given is null || column.IsCounted || given.StartsWith("NULL::", StringComparison.Ordinal))
            return column;
        if (given is "true" or "false")
            return column with { Default = DefaultKind.Constant, Constant = given == "true" ? "1" : "0" };
        if (Constant().Match(given) is not { Success: true } constant)
            return column with { Default = Now().IsMatch(given) ? DefaultKind.Now : DefaultKind.Expression };
        var text = constant.Groups["text"].Value.Replace("''", "'", StringComparison.Ordinal);
        return column with { Default = DefaultKind.Constant, Constant = text };
    }

    [GeneratedRegex("""\A((?<text>[0-9.]+)|'(?<text>([^']|'')*)'::[\w ."]+)\z""")]
    private static partial Regex Constant();

    [GeneratedRegex(@"\A(now\(\)|(CURRENT_|LOCAL)TIMESTAMP(\([0-6]\))?)\z")]
    private static partial Regex Now();
}
