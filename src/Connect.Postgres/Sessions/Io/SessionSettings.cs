namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>
/// The settings that every session of the connector applies first, so that nothing depends on the settings of the
/// server, the database or the role. A row then has the same text in snapshot and stream.
/// </summary>
internal static class SessionSettings
{
    /// <summary>The timeouts that pg_dump also lifts, and idle_session_timeout, each with its first version.</summary>
    private static readonly (string Name, int Since)[] Timeouts =
    [
        ("statement_timeout", 0), ("lock_timeout", 0), ("idle_in_transaction_session_timeout", 0),
        ("idle_session_timeout", 14), ("transaction_timeout", 17),
    ];

    /// <summary>With row_security off, a policy gives an error instead of hiding rows.</summary>
    private const string Text = "SET DateStyle = 'ISO'; SET IntervalStyle = 'iso_8601'; SET TimeZone = 'UTC'; "
        + "SET extra_float_digits = 3; SET bytea_output = 'hex'; SET standard_conforming_strings = on; "
        + "SET row_security = off";

    /// <summary>
    /// lc_monetary decides what a stored amount is worth, so a currency with other than two fraction digits keeps its
    /// locale. All others use C, the form in which row state and snapshot positions store them. Setting the value also
    /// pins it against a reload of the server's configuration.
    /// </summary>
    private const string Money = "SELECT set_config('lc_monetary', "
        + "CASE scale(1::money::numeric) WHEN 2 THEN 'C' ELSE current_setting('lc_monetary') END, false)";

    /// <summary>
    /// Ends a query whose connection is closed, as by a pause. Otherwise a query that waits or sorts keeps its snapshot
    /// until it sends a row. PostgreSQL refuses the setting on some other operating systems.
    /// </summary>
    private const string ClientCheck = "; SELECT set_config('client_connection_check_interval', '1s', false) "
        + "WHERE current_setting('client_connection_check_interval', true) = '0' AND version() LIKE '%linux%'";

    /// <param name="serverVersion">The server's major version.</param>
    /// <param name="serverEncoding">The session's server_encoding.</param>
    /// <param name="query">Runs SQL in the session and returns its first value.</param>
    public static async Task ApplyAsync(int serverVersion, string serverEncoding, Func<string, Task<string?>> query)
    {
        var timeouts = string.Concat(Timeouts.Where(t => serverVersion >= t.Since).Select(t => $"SET {t.Name} = 0; "));
        try
        {
            await query(timeouts + Text + ClientCheck);
        }
        catch (Exception e) when (PostgresErrors.SqlState(e) is not null && !PostgresErrors.IsRetriable(e))
        {
            // A session works without the check, which a service or a role's rights may forbid.
            await query(timeouts + Text);
        }
        try
        {
            await query(Money);
        }
        catch (Exception e) when (PostgresErrors.IsUnconvertible(e))
        {
            // The database's encoding lacks the currency symbol, so no session can use money in this locale.
            await query("SET lc_monetary = 'C'");
        }
        await ServerEncodings.LoadAsync(serverEncoding, serverVersion, query);
    }
}
