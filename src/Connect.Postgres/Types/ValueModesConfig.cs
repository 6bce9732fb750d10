using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;

namespace Millrace.Connect.Postgres.Types;

/// <summary>The parts of a configuration that decide how column values look.</summary>
internal static class ValueModesConfig
{
    public static PostgresValueModes ValueModes(this ConnectorConfig config) => new(Cdc.ValueModes.Of(config))
    {
        IntervalAsText = config[PostgresProperties.IntervalHandlingMode] == "string",
        HstoreAsMap = config[PostgresProperties.HstoreHandlingMode] == "map",
        MoneyFractionDigits = config.Given.ContainsKey(PostgresProperties.MoneyFractionDigits)
            ? config[PostgresProperties.MoneyFractionDigits] : null,
        UnknownAsBytes = config[PostgresProperties.IncludeUnknownDatatypes],
    };
}
