using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Migrations;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.MySql.History;

/// <summary>Describes tables for a copy. Pure.</summary>
internal static partial class TableCreations
{
    /// <summary>Returns a table's difference from nothing.</summary>
    /// <param name="created">The result of SHOW CREATE TABLE.</param>
    /// <exception cref="ConnectorException">A generated column would show a hidden one.</exception>
    public static Migration Of(Server server, TableName name, string created)
    {
        var table = MySqlDefinitions.Parse(name.Database, name.Table, created);
        var hidden = new HiddenColumns(server.Context.Config, AliasesOf);
        new MaskCheck(server.Context.Config, hidden).RequireComputed(table);
        var options = MySqlDefinitions.Blanked(table.Options ?? "");
        var engine = Engine().Match(options).Value;
        var storesRows = engine is "InnoDB" or "MyISAM" or "Aria" or "ARCHIVE" or "CSV" or "MEMORY" or "ROCKSDB";
        if (engine != "InnoDB")
            table = WithInnoDb(table) with { Engine = engine };
        return new Migration(server.IsMariaDb ? "MariaDB" : "MySQL", null, hidden.Apply(table))
        {
            Problem = options.Contains("WITH SYSTEM VERSIONING", StringComparison.Ordinal) ? "is system-versioned"
                : storesRows ? null : $"has the engine {engine}, whose changes the binlog may lack",
        };
    }

    /// <summary>Checks definitions that have changed in an unknown way.</summary>
    /// <exception cref="ConnectorException">A hidden column may have got another name.</exception>
    public static void RequireMasks(Server server, IEnumerable<DeclaredTable> before, IEnumerable<DeclaredTable> after)
    {
        var config = server.Context.Config;
        new MaskCheck(config, new HiddenColumns(config, AliasesOf))
            .RequireAfterGap([.. before.Select(NamesOf)], after.Select(NamesOf));
    }

    /// <summary>As much of a definition as the checks of masks need.</summary>
    public static TableDefinition NamesOf(DeclaredTable table) => new(table.Name.Database, table.Name.Table,
        [.. table.Columns.Select((column, at) => new ColumnDefinition(at + 1, column.Name, column.Type))],
        [.. table.Key().Select(at => table.Columns[at].Name)]);

    /// <summary>The rules of a table also hold for the copies that a schema-change tool makes of it.</summary>
    public static IEnumerable<string> AliasesOf(TableDefinition table) =>
        ToolCopies.OriginalsOf(new TableName(table.Schema, table.Name)).Select(original => original.ToString());

    /// <summary>
    /// A target commits its rows with its position, so it needs transactions. InnoDB counts only the first column of
    /// an index.
    /// </summary>
    private static TableDefinition WithInnoDb(TableDefinition table)
    {
        var counters =
            from column in table.Columns
            where column.IsCounted && !table.AllParts.Any(part => part.Columns is [var first, ..] && first == column.Id)
            let name = TableName.Quote(column.Name)
            select new PartDefinition($"Index {name}", "INDEX", name, $"KEY {name} ({name})")
            {
                Role = PartRole.Index,
                Columns = [column.Id],
                Uses = [column.Id],
                IsPlain = true,
            };
        return table with
        {
            Options = Replaced(table.Options),
            PartitionKey = Replaced(table.PartitionKey),
            Parts = [.. table.AllParts, .. counters],
        };

        static string? Replaced(string? sql) => sql is null ? null
            : EngineOption().Matches(MySqlDefinitions.Blanked(sql)).Reverse().Aggregate(sql, (text, found) =>
                text.Remove(found.Index, found.Length).Insert(found.Index, found.Value[0] == ' ' ? "" : "InnoDB"));
    }

    [GeneratedRegex(@"(?<= ENGINE ?= ?)\w+| (ROW_FORMAT|PAGE_CHECKSUM|TRANSACTIONAL|KEY_BLOCK_SIZE)=\w+")]
    private static partial Regex EngineOption();

    [GeneratedRegex(@"(?<= ENGINE=)\w+")]
    private static partial Regex Engine();
}
