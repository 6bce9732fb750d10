using Millrace.Connect.Config;

namespace Millrace.Connect.Postgres;

/// <summary>The query that a table's first read takes its rows from: the table, or the user's own SELECT.</summary>
internal static class SnapshotSelect
{
    public const string Prefix = "snapshot.select.statement.overrides.";

    /// <summary>The user's own SELECT, or null.</summary>
    public static string? Override(ConnectorConfig config, TableDescription table) =>
        config.All.GetValueOrDefault(Prefix + table.FullName);

    /// <summary>The table's columns, in the order in which they are captured, from the table or from a
    /// SELECT.</summary>
    public static string Of(TableDescription table, string? select) =>
        $"SELECT {Columns(table)} FROM {Source(table, select)}";

    public static string Columns(TableDescription table) =>
        string.Join(", ", TableSchemas.FromCatalog(table).Select(c => PostgresEndpoint.Quoted(c.Name)));

    /// <summary>What stands behind FROM; its name is source.</summary>
    public static string Source(TableDescription table, string? select) => select is not null
        ? $"({select.TrimEnd().TrimEnd(';')}) AS source"
        : $"{(table.Kind == 'r' ? "ONLY " : "")}{table.QuotedName} AS source";

    /// <summary>Each table in the list needs its statement, and each statement its table in the list.</summary>
    public static void Check(ConnectorConfig config)
    {
        const string list = "snapshot.select.statement.overrides";
        foreach (var table in config.List(list).Where(t => !config.All.ContainsKey(Prefix + t)))
            throw new ConfigException(Prefix + table, null, $"is missing: {list} names the table");
        var named = config.List(list).Select(table => Prefix + table).ToHashSet();
        foreach (var (key, value) in config.Family(Prefix).Where(p => !named.Contains(p.Key)))
            throw new ConfigException(key, value, $"has no effect: add the table to {list}");
    }
}
