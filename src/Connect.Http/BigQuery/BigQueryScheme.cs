using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>BigQuery as a pipeline's target. The password is a service account's key, as JSON.</summary>
public sealed class BigQueryScheme() : TargetScheme("bigquery")
{
    internal static TargetLimits Declared { get; } = new("BigQuery")
    {
        DerivesColumns = true,
        Visibility = "each table, once a minute",
        HasCostlyReads = true,
        Swap = "a transaction, or a new table",
        StandIn = "a stand-in",
        Columns = new() { TakesName = NewColumns.IsName },
        MaxDigits = 76,
        MaxTimeDigits = 6,
        Years = (1, 9999),
        MaxRowBytes = BigQueryTask.MaxBytes,
        HoldsNullArrays = false,

        // RENAME COLUMN ends wildcard queries and legacy SQL.
        Alters = Alterations.Extensions | Alterations.FillColumn | Alterations.RenameTable,
    };

    internal override TargetLimits Limits => Declared;

    internal override UrlForm Form => new("PROJECT/DATASET", 0) { Tls = null, Others = OtherParameters.OfSink };

    internal override IReadOnlyList<string> PasswordProperties => ["keyfile", "keySource"];

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new()
    {
        ["project"] = url.Server.Host,
        ["defaultDataset"] = url.Database,
        ["keySource"] = url.Password.Length == 0 ? "" : "JSON",
        ["keyfile"] = url.Password,
    };

    internal override Dictionary<string, string> PropertiesFor(SourceScheme source) => new()
    {
        ["sanitizeTopics"] = "true",
        ["allowNewBigQueryFields"] = "true",
        ["allowBigQueryRequiredFieldRelaxation"] = "true",
        ["upsertEnabled"] = "true",
        ["deleteEnabled"] = "true",
        ["kafkaKeyFieldName"] = "kafka_key",
    };
}
