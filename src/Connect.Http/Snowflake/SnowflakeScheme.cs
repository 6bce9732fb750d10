using Millrace.Connect.Config;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Snowflake as a pipeline's target. The password is the user's private key.</summary>
public sealed class SnowflakeScheme() : TargetScheme("snowflake")
{
    internal static TargetLimits Declared { get; } = new("Snowflake")
    {
        DerivesColumns = true,
        Visibility = "each table, once a minute, with a warehouse",
        HasCostlyReads = true,
        Swap = "one statement replaces the rows",
        StandIn = "a stand-in",
        Columns = new(),
        MaxDigits = SnowflakeTable.MaxDigits,
        Years = (1, 9999),
        MaxRowBytes = Channel.MaxBytes,
        Alters = Alterations.OfColumns | Alterations.FillColumn | Alterations.RenameTable,
    };

    internal override TargetLimits Limits => Declared;

    internal override UrlForm Form =>
        new("USER@HOST/DATABASE/SCHEMA", 443) { Path = "[^/]+/[^/]+", Tls = null, Others = OtherParameters.OfSink };

    internal override IReadOnlyList<string> PasswordProperties => ["snowflake.private.key"];

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new()
    {
        ["snowflake.url.name"] = $"{url.Server}",
        ["snowflake.user.name"] = url.User,
        ["snowflake.private.key"] = url.Password,
        ["snowflake.database.name"] = url.Database.Split('/')[0],
        ["snowflake.schema.name"] = url.Database.Split('/')[1],
    };

    internal override IEnumerable<Finding> CaveatsOf(ConnectorConfig sink) =>
    [
        new SnowflakeSettings(sink).Merges
            ? new("target_merges", $"changes are merged every {sink[SnowflakeProperties.MergeIntervalMs] / 1000.0} s, "
                + "and each merge wakes the warehouse", $"to spend less, raise {SnowflakeProperties.MergeIntervalMs}")
            : new("target_appends", "Snowflake gets a row for each change, and not the tables' present rows",
                $"for tables that equal the source, create the pipeline with ?{SnowflakeProperties.Warehouse}=NAME"),
    ];
}
