using Millrace.Connect.Config;

namespace Millrace.Connect.Postgres.Config;

/// <summary>Validates the values in <see cref="PostgresProperties"/> that need more than their definition.</summary>
internal static class PropertyCombinations
{
    /// <summary>Checks the values that depend on each other, and derives those that follow from others.</summary>
    public static void Check(Dictionary<string, string> values, ConfigReport report)
    {
        if (values[PostgresProperties.FlushLsnSource] == "false")
            values[PostgresProperties.LsnFlushMode] = "manual";
        if (values[PostgresProperties.RowStateIncludeList].Length > 0
            && values[PostgresProperties.RowStateDirectory].Length == 0)
            report.Add(PostgresProperties.RowStateDirectory, null,
                "is required with row.state.include.list: a directory that persists across restarts");
        // Debezium splits the statements at ';' and reads ";;" as a literal one. The server does the splitting here.
        values[PostgresProperties.InitialStatements] =
            values[PostgresProperties.InitialStatements].Replace(";;", ";", StringComparison.Ordinal);
        CheckNames(values, report);
    }

    private static void CheckNames(Dictionary<string, string> values, ConfigReport report)
    {
        var slot = values[PostgresProperties.SlotName];
        if (slot.Length is 0 or > 63
            || slot.Any(c => !(char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '_')))
            report.Add(PostgresProperties.SlotName, slot,
                "must consist of at most 63 lower-case letters, digits and _");
        if (!values[CaptureProperties.ConnectorClass].Contains("postgres", StringComparison.OrdinalIgnoreCase))
            report.Add(CaptureProperties.ConnectorClass, values[CaptureProperties.ConnectorClass],
                "is not known; use io.debezium.connector.postgresql.PostgresConnector");
    }
}
