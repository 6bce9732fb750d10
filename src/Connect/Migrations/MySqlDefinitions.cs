using System.Text.RegularExpressions;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Migrations;

/// <summary>
/// Reads a table's definition from SHOW CREATE TABLE of MySQL or MariaDB, in a source and in a target alike. That has
/// one line for each column, index and constraint, and needs only the privilege to read the table. Pure.
/// </summary>
internal static partial class MySqlDefinitions
{
    private const string Name = "`_*`";

    public static TableDefinition Parse(string database, string table, string created)
    {
        var whole = Statement().Match(Blanked(created)).Groups;
        var lines = whole["line"].Captures.Select(line => At(created, line)).ToLookup(line => line[0] == '`');
        var ids = lines[true].Index().ToDictionary(it => NamesIn(it.Item)[0], it => it.Index + 1);
        var collation = TableCollation().Match(whole["options"].Value).Value;
        List<ColumnDefinition> columns = [.. lines[true].Select(line => ColumnOf(line, ids, collation))];
        List<PartDefinition> parts = [.. lines[false].Select(line => PartOf(line, database, ids))];

        // The server lists unique indexes as it chooses them for a missing primary key.
        var key = parts.Find(part => part.Role == PartRole.PrimaryKey
            || (part is { IsUnique: true, IsPlain: true } && part.Columns!.All(id => columns[id - 1].NotNull)));
        return new(database, table, columns, [.. (key?.Columns ?? []).Select(id => columns[id - 1].Name)])
        {
            Parts = parts,
            Options = At(created, whole["engine"]) + At(created, whole["options"]),
            PartitionKey = whole["partitions"].Success ? At(created, whole["partitions"]) : null,
        };
    }

    /// <summary>The digits of the next value of the table's AUTO_INCREMENT; null if it has counted nothing.</summary>
    public static string? CounterOf(string created) =>
        Statement().Match(Blanked(created)).Groups["counter"] is { Success: true } counter ? counter.Value : null;

    /// <summary>The text with underscores within its names and strings, so that no keyword is found there.</summary>
    public static string Blanked(string sql) =>
        Quoted().Replace(sql, quoted => quoted.Value[0] + new string('_', quoted.Length - 2) + quoted.Value[0]);

    /// <summary>The collation of a column with text; null for any other, and if the definition does not say it.
    /// </summary>
    public static string? CollationOf(TableDefinition table, ColumnDefinition column)
    {
        if (column.Clause is not { } clause || !ColumnTypes.IsText(column.Type))
            return null;
        var found = CharsetAndCollation().Match($"{Blanked(clause)} {Blanked(table.Options ?? "")}").Groups;
        return found["collation"].Success ? found["collation"].Value : $"{found["charset"].Value}_default";
    }

    private static string At(string text, Capture place) => text.Substring(place.Index, place.Length);

    private static List<string> NamesIn(string sql) =>
    [
        .. Quoted().Matches(sql).Where(quoted => quoted.Value[0] == '`')
            .Select(quoted => quoted.Value[1..^1].Replace("``", "`", StringComparison.Ordinal)),
    ];

    /// <summary>An expression keeps the case in which its author has written a name.</summary>
    private static List<int> IdsIn(string sql, Dictionary<string, int> ids) =>
        [.. NamesIn(sql).Join(ids, name => name, id => id.Key, (_, id) => id.Value, StringComparer.OrdinalIgnoreCase)];

    private static ColumnDefinition ColumnOf(string line, Dictionary<string, int> ids, string collation)
    {
        var (name, blanked) = (NamesIn(line)[0], Blanked(line));
        var found = Column().Match(blanked).Groups;
        var (id, clause) = (ids[name], line[found["type"].Index..]);

        // MySQL prints a collation that the column inherits. Repeating it would make it the column's own.
        var (inherited, typeEnd) = ($" COLLATE {collation}", found["type"].Length);
        if ($"{clause[typeEnd..]} ".StartsWith($"{inherited} ", StringComparison.Ordinal))
            clause = clause.Remove(typeEnd, inherited.Length);
        return new ColumnDefinition(id, name, At(line, found["type"]))
        {
            Clause = clause,
            NotNull = Has(" NOT NULL"),
            IsCounted = Has(" AUTO_INCREMENT"),
            Default = found["default"] is { Success: true, Value: not "NULL" } value ? At(line, value) : null,
            Uses = Has(" GENERATED ALWAYS AS ") ? IdsIn(clause, ids).FindAll(other => other != id) : null,
        };

        bool Has(string words) => blanked.Contains(words, StringComparison.Ordinal);
    }

    private static PartDefinition PartOf(string line, string database, Dictionary<string, int> ids)
    {
        var found = Part().Match(Blanked(line)).Groups;
        if (!found[0].Success)
            return new PartDefinition(line, "", line, line);
        var role = found["kind"].Value switch
        {
            "PRIMARY KEY" => PartRole.PrimaryKey,
            "UNIQUE KEY" => PartRole.Unique,
            "CONSTRAINT" => found["parent"].Success ? PartRole.ForeignKey : PartRole.Check,
            _ => PartRole.Index,
        };
        var name = found["name"].Success ? At(line, found["name"]) : "`PRIMARY`";
        var kind = role is PartRole.ForeignKey or PartRole.Check ? "CONSTRAINT" : "INDEX";
        var (columns, parent) = (IdsIn(At(line, found["body"]), ids), NamesIn(At(line, found["parent"])));
        return new PartDefinition($"{role} {name}", kind, name, line)
        {
            Role = role,
            Columns = columns,
            Uses = columns,
            IsPlain = !found["special"].Success && WholeColumns().IsMatch(found["body"].Value),
            Parent = parent.Count == 0 ? null : new ReferencedKey(parent.Count > 1 ? parent[0] : database, parent[^1],
                NamesIn(At(line, found["theirs"])), found["actions"].Value.Trim()),
        };
    }

    [GeneratedRegex(@" (CHARACTER SET |CHARSET=)(?<charset>\w+)( COLLATE[ =](?<collation>\w+))?"
        + @"| COLLATE (?<collation>\w+)")]
    private static partial Regex CharsetAndCollation();

    [GeneratedRegex(@"(?<= COLLATE=)\w+")]
    private static partial Regex TableCollation();

    [GeneratedRegex(@"`(?>[^`]|``)*`|'(?>[^'\\]|\\.|'')*'", RegexOptions.Singleline)]
    private static partial Regex Quoted();

    [GeneratedRegex(@"\A.*\n(  (?<line>.*?),?\n)+\)(?<engine>.*? ENGINE=\w+)?( AUTO_INCREMENT=(?<counter>\d+))?"
        + @"(?<options>.*)(\n(?<partitions>(?s:.+)))?")]
    private static partial Regex Statement();

    [GeneratedRegex($@"\A{Name} (?<type>\w+(\([^)]*\))?( unsigned)?( zerofill)?)"
        + @"(.*? DEFAULT (?<default>\w*\((?>[^()]|(?<open>\()|(?<-open>\)))*\)|\S+))?")]
    private static partial Regex Column();

    [GeneratedRegex($@"\A(?<kind>(PRIMARY |UNIQUE |(?<special>[A-Z]+ ))?KEY|CONSTRAINT) ((?<name>{Name}) )?"
        + @"(FOREIGN KEY (?<body>\(.*?\)) REFERENCES (?<parent>\S+) (?<theirs>\(.*?\))(?<actions>.*)|(?<body>.*))")]
    private static partial Regex Part();

    [GeneratedRegex($@"\A\(({Name}( DESC)?(, ?)?)+\)(?! USING HASH)")]
    private static partial Regex WholeColumns();
}
