using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>The SELECT statements that replace tables in the initial snapshot.</summary>
internal static class SnapshotSelect
{
    public const string Prefix = "snapshot.select.statement.overrides.";

    /// <summary>The user's own SELECT, or null.</summary>
    public static string? Override(ConnectorConfig config, IRuleTable table, bool ignoresCase = false) =>
        config.All.GetValueOrDefault(Prefix + table.FullName)
        ?? config.All.GetValueOrDefault(Prefix + table.RuleNames.First())
        ?? (ignoresCase ? config.Family(Prefix).FirstOrDefault(
            it => it.Key.Equals(Prefix + table.FullName, StringComparison.OrdinalIgnoreCase)).Value : null);

    /// <summary>Returns a test of whether snapshot.include.collection.list lets a table's rows be read.</summary>
    public static Func<IRuleTable, bool> Included(ConnectorConfig config)
    {
        var chosen = config.Regexes(SnapshotProperties.IncludeCollectionList);
        return table => chosen.Count == 0 || chosen.Any(c => table.RuleNames.Append(table.FullName).Any(c.IsMatch));
    }

    /// <summary>Each table in the list needs its statement, and each statement its table in the list.</summary>
    public static void Check(ConnectorConfig config)
    {
        foreach (var table in config[CaptureProperties.SelectOverrides].Where(t => !config.All.ContainsKey(Prefix + t)))
            throw new ConfigException(Prefix + table, null,
                "is missing: snapshot.select.statement.overrides names the table");
        var named = config[CaptureProperties.SelectOverrides].Select(table => Prefix + table).ToHashSet();
        foreach (var (key, value) in config.Family(Prefix).Where(p => !named.Contains(p.Key)))
            throw new ConfigException(key, value,
                "has no effect: add the table to snapshot.select.statement.overrides");
    }
}
