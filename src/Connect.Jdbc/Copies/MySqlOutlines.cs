using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Reads the outlines of the tables of MySQL and MariaDB.</summary>
internal static partial class MySqlOutlines
{
    private const string Name = "`(?>[^`]|``)+`";

    private const string Columns = "SELECT table_name, column_name, is_nullable, extra, column_default "
        + "FROM information_schema.columns WHERE table_schema = DATABASE()";

    private const string Indexes = "SELECT table_name, index_name, non_unique, column_name, "
        + "index_type = 'BTREE' AND sub_part IS NULL AND column_name IS NOT NULL FROM information_schema.statistics "
        + "WHERE table_schema = DATABASE() AND index_name <> 'PRIMARY' ORDER BY 1, 2, seq_in_index";

    /// <summary>Returns the outlines by the tables' full names.</summary>
    public static async Task<Dictionary<string, TableOutline>> ReadAsync(
        Database database, IReadOnlyList<CatalogTable> definitions, CancellationToken cancellation)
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
                Of(table).Indexes.Add(
                    new IndexOutline(name, index.First()[2] == "0", [.. index.Select(it => it[3]!)]));
            else
                Of(table).Others.Add(name);
        }
        foreach (var table in definitions)
            AddConstraints(Of(table.Name.Name), table.Parts);
        return tables;

        TableOutline Of(string? table) => $"{database.Settings.Url.Database}.{table}" is var name
            && tables.TryGetValue(name, out var known) ? known : tables[name] = new();
    }

    /// <summary>MariaDB's information_schema hides constraints from a user who may only read, but SHOW does not.
    /// </summary>
    private static void AddConstraints(TableOutline outline, List<TablePart> parts)
    {
        foreach (var part in parts)
        {
            if (Constraint().Match(part.Sql) is not { Success: true, Groups: var found })
                continue;
            var name = Names(found["name"])[0];
            if (part.References is { } parent)
                outline.ForeignKeys.Add(new ForeignKeyOutline(
                    name, Names(found["own"]), parent, Names(found["theirs"]), found["actions"].Value.Trim()));
            else
                outline.Others.Add(name);
        }

        static string[] Names(Group quoted) =>
            [.. quoted.Captures.Select(name => name.Value[1..^1].Replace("``", "`", StringComparison.Ordinal))];
    }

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

    [GeneratedRegex($@"\AALTER TABLE {Name} ADD CONSTRAINT (?<name>{Name})( FOREIGN KEY \(((?<own>{Name})(, ?)?)+\) "
        + $@"REFERENCES ({Name}\.)?{Name} \(((?<theirs>{Name})(, ?)?)+\)(?<actions>.*))?")]
    private static partial Regex Constraint();
}
