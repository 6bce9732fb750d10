using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Apache Iceberg's IcebergSinkConnector, for tables in S3 behind a REST catalog.</summary>
public sealed partial class IcebergSink : ISink, IClaimingSink
{
    private const string Tables = TableSettings.Tables;
    private const string Catalog = RestCatalog.Prefix;
    private static readonly StringSetting[] Urls =
        [IcebergProperties.CatalogUri, IcebergProperties.Oauth2ServerUri, IcebergProperties.S3Endpoint];

    public IEnumerable<ConfigDefinition> Properties => IcebergProperties.All;

    public OriginalProperties Original => OriginalProperties.None
        .Harmless("tasks commit without a control topic",
            "iceberg.control.*", "iceberg.kafka.*", "iceberg.connect.*", "iceberg.coordinator*")
        .Harmless("new columns are always optional", Tables + ".schema-force-optional")
        .Harmless("the converter decides about defaults", Tables + ".replace-null-with-default")
        .Harmless("the table's own properties apply", Tables + ".write-props.*")
        .Harmless("the credential gets each new token",
            Catalog + "token-refresh-enabled", Catalog + "token-exchange-enabled")
        .Harmless("it is not needed here", "iceberg.catalog", Catalog + "io-impl", Catalog + "s3.path-style-access",
            "iceberg.hadoop.*", "iceberg.hadoop-conf-dir")
        .Unsupported($"set {Tables}.upsert-mode-enabled=true, which applies Debezium's events without a transform. "
            + "A flattened row is a delete only with __deleted=true, as delete.tombstone.handling.mode=rewrite sets it",
            Tables + ".cdc-field");

    public bool Buffers => true;

    public bool IsFamily(string key) => key.Split('.') is ["iceberg", "tables", "auto-create-props", _, ..]
        or ["iceberg", "catalog", "header", _, ..]
        or ["iceberg", "table", _, _, .., "route-regex" or "id-columns" or "partition-by" or "commit-branch"];

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        var (isDynamic, settings) = (config[IcebergProperties.DynamicEnabled], new TableSettings(config));
        if (isDynamic == config[IcebergProperties.Tables].Count > 0)
            report.Add(Tables, null, $"give either it or {Tables}.dynamic-enabled=true");
        if (isDynamic && !settings.IsRouted)
            report.Add(IcebergProperties.RouteField, null, $"is required by {Tables}.dynamic-enabled");
        foreach (var name in settings.OfTopic("topic").Where(name => !TableSettings.IsName(name)))
            report.Add(Tables, name, "must be NAMESPACE.TABLE, of letters, digits, _ and -");
        foreach (var key in config[IcebergProperties.Tables].Select(name => $"iceberg.table.{name}.route-regex"))
        {
            if (settings.IsRouted != config.All.ContainsKey(key))
                report.Add(key, null, $"must be given exactly if {Tables}.route-field is");
        }
        foreach (var (key, value) in config.Family("iceberg."))
        {
            if (key.EndsWith("partition-by", StringComparison.Ordinal) && PartitionSpec.Parse(value) is null)
                report.Add(key, value, "must list columns, or year(C), month(C), day(C), hour(C), bucket(C, N) "
                    + "and truncate(C, N)");
            if (key.Split('.') is [_, "catalog", "header" or "token", ..]
                && (key + value).Any(c => c is < ' ' or > '~'))
                report.Add(key, null, "must be printable ASCII");
        }
        if (config[IcebergProperties.LowerCaseColumns] && !config[IcebergProperties.SchemaCaseInsensitive])
            report.Add(IcebergProperties.LowerCaseColumns, null, $"needs {Tables}.schema-case-insensitive=true");
        Together(IcebergProperties.S3AccessKeyId, IcebergProperties.S3SecretAccessKey);
        Together(IcebergProperties.RestAccessKeyId, IcebergProperties.RestSecretAccessKey);
        if (RestCatalog.Signs(config) && RestCatalog.SigningRegion(config).Length == 0)
            report.Add(IcebergProperties.RestSigningRegion, null, "is required for SigV4");
        if (RestCatalog.Signs(config) && config[IcebergProperties.Token] + config[IcebergProperties.Credential] != "")
            report.Add(IcebergProperties.RestSigv4Enabled, null, "cannot be combined with a token or a credential");

        void Together(StringSetting id, StringSetting secret)
        {
            if (config[id].Length > 0 != config[secret].Length > 0)
                report.Add(id, null, $"must be given together with {secret}");
        }
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) =>
        Urls.Select(config.TextOf).Where(url => url.Length > 0).Select(url => new Uri(url).IdnHost);

    public bool IsKeyed(ConnectorConfig config) => config[IcebergProperties.UpsertModeEnabled];

    public TargetKey KeyOf(ConnectorConfig config) => new("id-columns", config[IcebergProperties.Tables] is [var only]
        ? new TableSettings(config).IdColumns(only) : config[IcebergProperties.DefaultIdColumns]);

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var catalog = new RestCatalog(config);
        await catalog.ConnectAsync(cancellation);
        var (settings, findings) = (new TableSettings(config), new List<Finding>());
        foreach (var name in settings.Fixed.ToList())
        {
            if (await catalog.LoadAsync(name, settings.Branch(name), cancellation) is { } table)
            {
                _ = table.Spec(table.DefaultSpecId);
                using var files = new TableFiles(catalog, table);
                await files.CheckAsync(cancellation);
                if (settings.NamesRetention && !Expiry.HasRetention(table) && !Expiry.KeepsFiles(table))
                    findings.Add(KeepsAllSnapshots(name));
            }
            else if (!settings.Creates && settings.NamesAllTables)
            {
                findings.Add(new Finding("table_missing", $"table {name} does not exist",
                    $"create it, or set {Tables}.auto-create-enabled=true"));
            }
        }
        return findings;
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new IcebergTask(context));

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new ClaimProperties(config);

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(IsKeyed(config) ? new IcebergReader(config) : null);

    private static Finding KeepsAllSnapshots(string table) => new("snapshots_kept",
        $"table {table} names no retention, so the sink expires none of its snapshots, and reading it gets slower",
        $"set the table property {Expiry.MaxAge}, or {Tables}.maintenance-enabled=false if another engine expires them")
    {
        Severity = Severity.Hint,
    };
}
