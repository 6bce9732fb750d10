using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;
using static Millrace.Schemas.Tables.SqlNames;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>
/// Gives a definition the names of a target of the same product. The parts of a table that has another name there begin
/// with that name, because a table of the source's name may have theirs. Pure.
/// </summary>
/// <param name="nameOf">Gives the target's name for a schema and table of the source.</param>
internal sealed partial class Relocation(SqlDialect dialect, Func<string, string, TableName> nameOf)
{
    public const int MaxNameBytes = 63;

    public TableDefinition Of(TableDefinition table)
    {
        var name = nameOf(table.Schema, table.Name);
        var placed = table with { Parts = [.. table.AllParts.Select(WithParent)] };
        return IsSame(name, table.Schema, table.Name) ? placed : placed with
        {
            Schema = name.Schema ?? table.Schema,
            Name = name.Name,
            KeyName = null,
            Parts = [.. placed.AllParts.Select(part => Moved(part, table, name))],
            Partitions = [.. (table.Partitions ?? []).Select(part => Moved(part, table, name))],
        };
    }

    /// <summary>Shortens a name so that it fits every product with its ending.</summary>
    public static string Cut(string name, string ending) =>
        Encoding.UTF8.GetByteCount(name + ending) <= MaxNameBytes ? name + ending : Cut(name[..^1], ending);

    /// <summary>Ends a name that is too long with a digest, so that it stays distinct.</summary>
    public static string Shortened(string name) => Cut(name, "") == name ? name
        : Cut(name, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 4));

    private static bool IsSame(TableName name, string schema, string table) =>
        name.Name == table && (name.Schema ?? schema) == schema;

    private PartDefinition WithParent(PartDefinition part) =>
        part.Parent is { } parent && nameOf(parent.Schema, parent.Name) is var name
        && !IsSame(name, parent.Schema, parent.Name)
            ? part with
            {
                Name = part.IsTrait ? dialect.Quote(name) : part.Name,
                Sql = Replace(part.Sql, Reference(), _ => dialect.Quote(name)),
            }
            : part;

    private PartDefinition Moved(PartDefinition part, TableDefinition table, TableName name)
    {
        var keepsName = dialect.Product == TypeMapping.Postgres
            ? part.Kind is "IDENTITY" or "SEQUENCE" : part.Kind != "CONSTRAINT";
        return part with
        {
            Name = keepsName || part.IsTrait ? part.Name : Renamed(part.Name),
            Partition = part.Partition is null ? null : Renamed(part.Partition),
            Sql = Replace(part.Sql, Head(), Renamed),
        };

        string Renamed(string quoted)
        {
            var parts = Split(quoted);
            if (parts.SequenceEqual([table.Schema, table.Name]))
                return dialect.Quote(name);
            var own = Shortened($"{name.Name}_{parts[^1]}");
            return dialect.Quote(new TableName(parts.Count > 1 ? name.Schema : null, own));
        }
    }

    private static string Replace(string sql, Regex pattern, Func<string, string> change) =>
        pattern.Match(sql).Groups["name"].Captures.Reverse().Aggregate(
            sql, (text, name) => text.Remove(name.Index, name.Length).Insert(name.Index, change(name.Value)));

    [GeneratedRegex($@"\A(ALTER TABLE {Qualified} ADD )?CONSTRAINT {One} FOREIGN KEY \(({One} ?)+?\)? ?"
        + $"REFERENCES (?<name>{Qualified})"
        + $@"|\AALTER TABLE {Qualified} INHERIT (?<name>{Qualified})")]
    private static partial Regex Reference();

    [GeneratedRegex($@"\A((ALTER TABLE (?<name>{Qualified}) ADD )?CONSTRAINT (?<name>{One})"
        + $@"|ALTER TABLE (?<name>{Qualified}) ALTER COLUMN {One} [A-Z ]+\(SEQUENCE NAME (?<name>{Qualified})"
        + $"|ALTER TABLE (?<name>{Qualified}) (INHERIT|SET UNLOGGED|REPLICA IDENTITY( USING INDEX (?<name>{One}))?)"
        + $"|CREATE (UNIQUE )?INDEX (?<name>{One}) ON (?<name>{Qualified})"
        + $"|CREATE TABLE (?<name>{Qualified}) PARTITION OF (?<name>{Qualified})"
        + $"|ALTER SEQUENCE IF EXISTS {Qualified} OWNED BY (?<name>{Qualified}))")]
    private static partial Regex Head();
}
