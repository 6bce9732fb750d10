namespace Millrace.Connect;

/// <summary>The errors of each product that pass by themselves, for its source and its sink alike. Pure.</summary>
internal static class TransientErrors
{
    /// <summary>
    /// Connection loss, a lack of resources, operator intervention, a conflict, a standby, a timeout, or a slot on
    /// Aurora's reader during a failover.
    /// </summary>
    public static bool OfPostgres(string state, string message) =>
        state is ['0', '8', ..] or ['4', '0', ..] or ['5', '3' or '7' or '8', ..]
            or "25006" or "25P03" or "25P04" or "55P03" or "72000"
        || (state == "55000" && message.Contains("RO (Read Only) node", StringComparison.Ordinal));

    /// <summary>Shutdowns, killed sessions, limits, lock conflicts, and Aurora's patching or scaling.</summary>
    public static bool OfMySql(int code, string message) =>
        code is 1021 or 1037 or 1040 or 1041 or 1042 or 1047 or 1053 or 1152 or (>= 1158 and <= 1161) or 1203 or 1205
            or 1213 or 1226 or 1317 or 1927 or 3024 or 3169 or 4031
        || (code == 1105 && message.Contains("The last transaction was aborted", StringComparison.Ordinal));

    /// <summary>A timeout, a lack of resources, a deadlock, a failover, or Azure's throttling.</summary>
    public static bool OfSqlServer(int number) =>
        number is -2 or 601 or 701 or 922 or 927 or 942 or 976 or 978 or 983 or 1101 or 1105 or 1204 or 1205 or 1222
            or 3960 or 3961 or 8645 or 8651 or 10928 or 10929 or 40197 or 40501 or 40613 or (>= 49918 and <= 49920);

    /// <summary>
    /// Unreachable hosts, elections, shutdowns, timeouts, killed cursors and operations, write conflicts, and stale
    /// routing tables.
    /// </summary>
    public static bool OfMongo(int code) =>
        code is 6 or 7 or 24 or 43 or 46 or 50 or 63 or 89 or 91 or 112 or 133 or 134 or 136 or 150 or 175 or 189 or 211
            or 234 or 237 or 249 or 251 or 262 or 279 or 9001 or 10107 or 11600 or 11601 or 11602 or 13388 or 13435
            or 13436;
}
