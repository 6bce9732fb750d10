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
        return new Migration(server.IsMariaDb ? "MariaDB" : "MySQL", null, hidden.Apply(table))
        {
            Problem = options.Contains("WITH SYSTEM VERSIONING", StringComparison.Ordinal) ? "is system-versioned"
                : engine != "InnoDB" ? $"has the engine {engine} instead of InnoDB" : null,
        };
    }

    /// <summary>The rules of a table also hold for the copies that a schema-change tool makes of it.</summary>
    public static IEnumerable<string> AliasesOf(TableDefinition table) =>
        ToolCopies.OriginalsOf(new TableName(table.Schema, table.Name)).Select(original => original.ToString());

    [GeneratedRegex(@"(?<= ENGINE=)\w+")]
    private static partial Regex Engine();
}
