using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>The sink for Google BigQuery, under the names of the connector that WePay began.</summary>
public sealed partial class BigQuerySink : ISink, IClaimingSink
{
    private static readonly (string Member, string What)[] Expirations =
        [("defaultTableExpirationMs", "tables"), ("defaultPartitionExpirationMs", "tables' partitions")];

    public IEnumerable<ConfigDefinition> Properties => BigQueryProperties.All;

    public OriginalProperties Original => BigQuerySettings.Original;

    public void Check(ConnectorConfig config, ConfigReport report) => new BigQuerySettings(config).Check(report);

    /// <summary>The key names the host that issues tokens. That one is checked when it is connected to.</summary>
    public IEnumerable<string> Hosts(ConnectorConfig config) => [new Uri(config[BigQueryProperties.Endpoint]).IdnHost];

    public bool IsKeyed(ConnectorConfig config) => config[BigQueryProperties.UpsertEnabled];

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var (settings, findings) = (new BigQuerySettings(config), new List<Finding>());
        using var api = new BigQueryApi(config);
        await api.QueryAsync(new Script().Add("SELECT 1"), cancellation, isDryRun: true);
        var dataset = await api.DatasetAsync(cancellation);
        foreach (var (member, what) in Expirations.Where(it => $"{dataset[it.Member]}" is not ("" or "0")))
            findings.Add(new Finding("dataset_expiration", $"the dataset has {member}, so new {what} expire with "
                + "their rows, also with rows that upserts keep current", "remove it, or change each new table's own")
            {
                Severity = Severity.Hint,
            });

        // A transform may rename the topics.
        foreach (var topic in config[SinkProperties.Transforms].Count == 0 ? config[SinkProperties.Topics] : [])
        {
            if (await CheckAsync(settings, api, topic, cancellation) is { } finding)
                findings.Add(finding);
        }
        if (config[SinkProperties.TasksMax] > 1)
            findings.Add(new Finding("concurrent_transactions", "BigQuery aborts one of two transactions that change a "
                + "table at once, so the tasks repeat some of their work", "set tasks.max=1")
            {
                Severity = Severity.Hint,
            });
        return findings;
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new BigQueryTask(context));

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new DescriptionClaims(config);

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(config[BigQueryProperties.DeleteEnabled] ? new BigQueryReader(config) : null);

    private static async Task<Finding?> CheckAsync(
        BigQuerySettings settings, BigQueryApi api, string topic, CancellationToken cancellation)
    {
        TableName name;
        try
        {
            name = settings.TableOf(topic);
        }
        catch (FormatException)
        {
            return new Finding("table_name", $"BigQuery does not allow {topic} as the name of a table",
                "set sanitizeTopics=true, or name the table in topic2TableMap");
        }
        if (await api.TableAsync(name, cancellation) is not { } table)
            return settings.Config[BigQueryProperties.AutoCreateTables] ? null : new Finding("table_missing",
                $"table {name} does not exist", "create it, or set autoCreateTables=true");
        if ((string?)table["type"] is not (null or "TABLE"))
            return new Finding("table_kind", $"{name} is a {table["type"]}", "name a table in topic2TableMap");
        return settings.Upserts && new Column(table["schema"]).IndexOf(settings.KeyColumn) < 0
            ? new Finding("table_without_key", $"table {name} has no column {settings.KeyColumn} for the key",
                "set kafkaKeyFieldName to the column that has the records' keys") : null;
    }
}
