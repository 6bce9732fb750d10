using Millrace.Connect.Config;
using Millrace.Connect.MySql.Config;
using Millrace.Connect.MySql.Sessions.Io;

namespace Millrace.Connect.MySql.Servers;

/// <summary>The settings under which a client of the server would run a user's SQL.</summary>
/// <param name="TimeZone">The value of time_zone, or +00:00 for any name of UTC.</param>
/// <param name="SqlMode">The value of sql_mode.</param>
internal sealed record ClientSettings(string TimeZone, string SqlMode)
{
    public const string Utc = "+00:00";

    /// <summary>Whether the zone may have an hour twice.</summary>
    public bool IsNamedZone => TimeZone[0] is not ('+' or '-');

    public string Statement => $"SET time_zone = '{TimeZone}', sql_mode = '{SqlMode}'";
}

/// <summary>Makes a new session independent of the server's defaults and of its init_connect.</summary>
internal static class SessionSetup
{
    /// <summary>The modes that only refuse queries or pad values, and the combinations that include them.</summary>
    private static readonly string[] UnwantedModes =
    [
        "ONLY_FULL_GROUP_BY", "NO_ZERO_DATE", "NO_ZERO_IN_DATE", "STRICT_TRANS_TABLES", "STRICT_ALL_TABLES",
        "PAD_CHAR_TO_FULL_LENGTH", "TRADITIONAL", "ANSI",
    ];

    /// <summary>
    /// Runs the user's statements for a session, and then overrides the settings that would change SHOW CREATE TABLE or
    /// a result, or end the session. Returns the settings in between.
    /// </summary>
    public static async Task<ClientSettings> RunAsync(
        ServerConnection session, ConnectorConfig config, CancellationToken cancellation)
    {
        await session.QueryAsync("SET NAMES utf8mb4", cancellation);
        foreach (var (property, statement) in DriverProperties.SessionStatements(config))
        {
            try
            {
                await session.QueryAsync(statement, cancellation);
            }
            catch (MySqlServerException e) when (e.SqlState is not ("08S01" or "70100")) // a shutdown or a KILL
            {
                throw new ConnectorException($"the server refuses {property}: {e.Message}", "correct or remove it", e);
            }
        }
        var client = (await session.QueryAsync(
            "SELECT @@time_zone, @@system_time_zone, @@sql_mode LIMIT 1", cancellation))[0];
        await session.QueryAsync("SET NAMES utf8mb4, sql_mode='', sql_quote_show_create=1, time_zone='+00:00', "
            + "autocommit=1, sql_select_limit=18446744073709551615, sql_big_selects=1, wait_timeout=2147483, "
            + "net_write_timeout=86400, " + (session.IsMariaDb
                ? "max_statement_time=0, idle_transaction_timeout=0, idle_readonly_transaction_timeout=0"
                    + " /*M!100304 , system_versioning_asof=DEFAULT */"
                : "max_execution_time=0 /*!80030 , show_gipk_in_create_table_and_information_schema=ON */"),
            cancellation);
        return new ClientSettings(client is ["UTC", ..] or ["SYSTEM", "UTC", _] ? ClientSettings.Utc : client[0]!,
            string.Join(',', client[2]!.Split(',').Except(UnwantedModes)));
    }
}
