using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Splits what SHOW CREATE TABLE prints, which has one line for each column, index and constraint.</summary>
internal sealed partial class MySqlCatalog(Database database) : Catalog(database)
{
    public override async Task<List<CatalogTable>> TablesAsync(CancellationToken cancellation)
    {
        // The server lists unique indexes as it chooses them for a missing primary key.
        var keys = (await Database.QueryAsync("SELECT table_name, index_name, column_name, nullable = 'YES' "
            + "OR column_name IS NULL OR (sub_part IS NOT NULL AND index_name <> 'PRIMARY'), seq_in_index "
            + "FROM information_schema.statistics WHERE table_schema = DATABASE() AND non_unique = 0", cancellation))
            .ToLookup(row => row[0]);
        var tables = new List<CatalogTable>();
        foreach (var row in await Database.QueryAsync("SELECT table_name, COALESCE(table_rows, 0), table_type, engine "
            + "FROM information_schema.tables WHERE table_schema = DATABASE() "
            + "AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1", cancellation))
        {
            var key = keys[row[0]].GroupBy(part => part[1]).Where(index => index.All(part => part[3] == "0"))
                .OrderBy(index => index.Key != "PRIMARY").FirstOrDefault();
            var table = new CatalogTable(new TableName(null, row[0]!), $"{Database.Settings.Url.Database}.{row[0]}")
            {
                EstimatedRows = long.Parse(row[1]!, CultureInfo.InvariantCulture),
                Key = [.. key?.OrderBy(part => part[4]!.PadLeft(2)).Select(part => part[2]!) ?? []],
                Obstacle = row[2] != "BASE TABLE" ? "is system-versioned"
                    : row[3] != "InnoDB" ? $"has the engine {row[3]} instead of InnoDB" : null,
            };
            Split(table, await ShowAsync(table.Name, cancellation), key?.Key);
            tables.Add(table);
        }
        return tables;
    }

    public override Task<Dictionary<string, TableOutline>> OutlinesAsync(
        IReadOnlyList<CatalogTable> tables, CancellationToken cancellation) =>
        MySqlOutlines.ReadAsync(Database, tables, cancellation);

    /// <summary>Each session of the sink holds a lock whose name only it has.</summary>
    public override async Task<bool> IsSameDatabaseAsync(Catalog other, CancellationToken cancellation) =>
        await Database.QueryAsync($"SELECT 1 FROM DUAL WHERE IS_USED_LOCK('{other.Database.Owner}') IS NOT NULL AND "
            + $"DATABASE() = BINARY {Database.Dialect.Literal(other.Database.Settings.Url.Database)}", cancellation)
            is [_];

    public override async Task<int> AdvanceAsync(
        Catalog source, IReadOnlyList<CatalogTable> tables, CancellationToken cancellation)
    {
        var count = 0;
        foreach (var name in tables.Select(table => table.Name))
        {
            if (Counter().Match(await ((MySqlCatalog)source).ShowAsync(name, cancellation)) is not { Success: true } at)
                continue;
            await Database.QueryAsync($"ALTER TABLE {Database.Dialect.Quote(name)}{at.Value}", cancellation);
            count++;
        }
        return count;
    }

    public override async Task<decimal?> NextValueAsync(TableName table, string column, CancellationToken cancellation)
    {
        var created = await ShowAsync(table, cancellation);
        var counted = created.Split('\n').Select(line => CountedColumn().Match(line).Groups[1].Value);
        if (!counted.Contains(Database.Dialect.Quote(column)))
            return null;
        return Counter().Match(created) is { Success: true } at
            ? decimal.Parse(at.Value.Split('=')[1], CultureInfo.InvariantCulture) : 1;
    }

    public override Task SetNextValueAsync(
        TableName table, string column, decimal next, CancellationToken cancellation) =>
        Database.QueryAsync($"ALTER TABLE {Database.Dialect.Quote(table)} AUTO_INCREMENT={next}", cancellation);

    /// <summary>
    /// The server checks privileges, also those of roles, before it looks for a table. So statements on one that does
    /// not exist show them, and change nothing.
    /// </summary>
    public override async Task<Finding?> CheckPrivilegesAsync(CancellationToken cancellation)
    {
        var absent = Database.Dialect.Quote(Database.Owner);
        (string Privilege, string Sql)[] probes =
        [
            ("SELECT", $"SELECT 1 FROM {absent}"), ("INSERT", $"INSERT INTO {absent} VALUES ()"),
            ("UPDATE", $"UPDATE {absent} SET n = 0"), ("DELETE", $"DELETE FROM {absent}"),
            ("ALTER", $"ALTER TABLE {absent} ADD n int"), ("INDEX", $"CREATE INDEX n ON {absent} (n)"),
        ];
        var missing = new List<string>();
        foreach (var (privilege, sql) in probes)
        {
            Task probe = Database.QueryAsync(sql, cancellation);
            await probe.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var refusal = probe.Exception?.InnerException?.InnerException as MySqlException;
            if (refusal?.ErrorCode == MySqlErrorCode.TableAccessDenied)
                missing.Add(privilege);
        }
        return missing.Count == 0 ? null : new Finding("table_privileges",
            $"the target's user lacks the privileges {string.Join(", ", missing)} for new tables",
            $"GRANT ALL ON {Database.Dialect.Quote(Database.Settings.Url.Database)}.* TO that user;");
    }

    public override bool IsDuplicate(Exception? cause) => cause is MySqlException error
        && (error.Number is 1061 or 1826 or 3822 || error.Message.Contains("errno: 121", StringComparison.Ordinal));

    private static string Unquoted(Group name) => name.Value.Replace("``", "`", StringComparison.Ordinal);

    private async Task<string> ShowAsync(TableName name, CancellationToken cancellation) =>
        (await Database.QueryAsync($"SHOW CREATE TABLE {Database.Dialect.Quote(name)}", cancellation))[0][1]!;

    private void Split(CatalogTable table, string created, string? keyIndex)
    {
        var lines = Counter().Replace(created, "").Split('\n');
        var end = Array.FindIndex(lines, line => line.StartsWith(')'));
        var counted = lines[1..end].Select(line => CountedColumn().Match(line)).FirstOrDefault(it => it.Success);
        var kept = new List<string>();
        foreach (var line in lines[1..end].Select(line => line.TrimEnd(',')))
        {
            var part = Part().Match(line).Groups;

            // An AUTO_INCREMENT column needs its index from the start.
            if (!part[0].Success || Unquoted(part["name"]) == keyIndex || (part["kind"].Value != "CONSTRAINT"
                && counted is not null && line.Contains($"({counted.Groups[1].Value}", StringComparison.Ordinal)))
            {
                kept.Add(line);
                continue;
            }
            var parent = Parent().Match(line).Groups;
            var schema = parent["schema"].Success ? Unquoted(parent["schema"]) : Database.Settings.Url.Database;
            table.Parts.Add(new TablePart($"ALTER TABLE {Database.Dialect.Quote(table.Name)} ADD {line.Trim()}",
                part["kind"].Value is "UNIQUE KEY" or "CONSTRAINT",
                parent[0].Success ? $"{schema}.{Unquoted(parent["table"])}" : null));
        }
        table.Create.Add(string.Join('\n', [lines[0], string.Join(",\n", kept), .. lines[end..]]));
    }

    [GeneratedRegex(@"(?<=\n\) ENGINE=\w+) AUTO_INCREMENT=\d+")]
    private static partial Regex Counter();

    [GeneratedRegex(@"\A  (`(?:[^`]|``)+`) [^']* AUTO_INCREMENT\b")]
    private static partial Regex CountedColumn();

    [GeneratedRegex(@"\A  (?<kind>(UNIQUE |FULLTEXT |SPATIAL )?KEY|CONSTRAINT) `(?<name>([^`]|``)+)`")]
    private static partial Regex Part();

    [GeneratedRegex(@" FOREIGN KEY \(.*\) REFERENCES (`(?<schema>([^`]|``)+)`\.)?`(?<table>([^`]|``)+)`")]
    private static partial Regex Parent();
}
