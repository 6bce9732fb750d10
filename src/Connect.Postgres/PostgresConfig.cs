using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Streaming;
using Millrace.Connect.Postgres.Tables.Io;

namespace Millrace.Connect.Postgres;

/// <summary>
/// Validates the configuration of a PostgreSQL connector. Unknown keys are rejected, because a misspelled include list
/// would capture everything.
/// </summary>
public static class PostgresConfig
{
    internal static SourceProperties Properties { get; } =
        new("postgres", "io.debezium.connector.postgresql.PostgresConnector",
            [.. PostgresProperties.Own, .. TokenProperties.All])
        {
            Original = PostgresLeftovers.Original,
            HasMigrations = true,
            Foreign = PostgresLeftovers.Foreign,
            Renamed = LegacyProperties.Renamed,
            Unsupported = LegacyProperties.Unsupported,
            RemedyFor = LegacyProperties.RemedyFor,
            Owns = ReselectedColumns.Owns,
            HasSchemalessTopics = true,
            Derive = PropertyCombinations.Check,
            Check = CheckParts,
        };

    /// <summary>Checks properties and fills in defaults.</summary>
    /// <exception cref="ConfigException">Lists every invalid property.</exception>
    public static ConnectorConfig Of(IReadOnlyDictionary<string, string> given) => Properties.Validate(given);

    /// <summary>Constructs the parts that parse properties of their own.</summary>
    private static void CheckParts(ConnectorConfig config, ConfigReport report)
    {
        report.Check(() => _ = new ReplicaIdentities(config));
        report.Check(() => PostgresEndpoint.Of(config));
        report.Check(() => ReselectedColumns.Of(config));
        report.Check(() => StreamRequest.OptionsOf(config));
    }
}
