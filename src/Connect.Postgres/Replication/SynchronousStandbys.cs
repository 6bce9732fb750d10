using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>What synchronous_standby_names makes of a connector's stream.</summary>
internal enum StandbyRole
{
    None,

    /// <summary>The user has named the connector, and it cannot take the place of another server.</summary>
    Required,

    /// <summary>Its confirmation would release commits that no real standby has.</summary>
    Substitute,
}

/// <summary>Reads synchronous_standby_names, which PostgreSQL also applies to logical streams. Pure.</summary>
internal static partial class SynchronousStandbys
{
    /// <summary>The setting has no effect on a standby.</summary>
    public const string Sql = $"SELECT CASE WHEN pg_is_in_recovery() THEN '' ELSE current_setting('{Setting}') END";

    private const string Setting = "synchronous_standby_names";
    private const string Prefix = "millrace ";
    private const int MaxNameLength = 63;

    /// <param name="setting">A valid value: a list of names, alone or as [FIRST | ANY] NUMBER (LIST).</param>
    public static StandbyRole RoleOf(string setting, string connector)
    {
        if (setting.Length == 0)
            return StandbyRole.None;
        var counted = Counted().Match(setting);
        var awaited = counted.Success ? double.Parse(counted.Groups[1].Value, CultureInfo.InvariantCulture) : 1;
        var names = Names().Matches(setting, counted.Length).Select(name => name.Value is ['"', .. var quoted, '"']
            ? quoted.Replace("\"\"", "\"", StringComparison.Ordinal) : name.Value).ToList();
        if (names.Contains("*"))
            return StandbyRole.Substitute;
        var own = string.Concat($"{Prefix}{connector}".Take(MaxNameLength));
        if (!names.Contains(own, StringComparer.OrdinalIgnoreCase))
            return StandbyRole.None;
        var hasOtherServers = names.Exists(name => !name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase));
        return hasOtherServers && awaited < names.Count ? StandbyRole.Substitute : StandbyRole.Required;
    }

    /// <summary>Returns null if the setting does not match the connector.</summary>
    public static Finding? Check(string setting, string connector)
    {
        const string Name = "synchronous_standby";
        const string Fix = "list only the real standbys, by their application_name in pg_stat_replication: "
            + $"ALTER SYSTEM SET {Setting} = 'ANY 1 (STANDBY, ...)'; SELECT pg_reload_conf();";
        var matches = $"{Setting} is '{setting}', so PostgreSQL counts Millrace as a synchronous standby";
        return RoleOf(setting, connector) switch
        {
            StandbyRole.Substitute => new Finding(
                Name, $"{matches}. Commits would not wait for a real one, and a failover could lose them", Fix),
            StandbyRole.Required => new Finding(Name, $"{matches}, and commits wait for it", $"to end that, {Fix}")
            {
                Severity = Severity.Hint,
            },
            _ => null,
        };
    }

    [GeneratedRegex(@"^\s*(?:FIRST|ANY)?\s*([0-9]+)\s*\(", RegexOptions.IgnoreCase)]
    private static partial Regex Counted();

    [GeneratedRegex("""(?:"[^"]*")+|[^\s,()"]+""")]
    private static partial Regex Names();
}
