using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Apache Iceberg's IcebergSinkConnector, for tables in S3 behind a REST catalog.</summary>
public sealed class IcebergSink : ISink
{
    private const string Tables = TableSettings.Tables;
    private const string Catalog = RestCatalog.Prefix;
    private static readonly string[] Urls = [Catalog + "uri", Catalog + "oauth2-server-uri", Catalog + "s3.endpoint"];
    private static readonly ConfigRule Url = new("must be an http or https URL without a user", text => text.Length == 0
        || (Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", UserInfo: "" }));

    public IEnumerable<ConfigDefinition> Properties =>
    [
        new(Tables, ConfigType.List, "", "The tables, as NAMESPACE.TABLE; ${topic} stands for the topic."),
        new(Tables + ".route-field", ConfigType.String, "", "The field that chooses a record's tables."),
        new(Tables + ".dynamic-enabled", ConfigType.Boolean, "false", "The route field holds the table's name."),
        new(Tables + ".upsert-mode-enabled", ConfigType.Boolean, "false", "Keeps the last row of each key."),
        new(Tables + ".default-id-columns", ConfigType.List, "", "The key; by default the table's or the record's."),
        new(Tables + ".default-partition-by", ConfigType.String, "", "Partitions of a new table, such as day(at)."),
        new(Tables + ".default-commit-branch", ConfigType.String, "", "The branch to commit to; main if empty."),
        new(Tables + ".auto-create-enabled", ConfigType.Boolean, "false", "Creates missing tables."),
        new(Tables + ".evolve-schema-enabled", ConfigType.Boolean, "false", "Adds and widens columns for the records."),
        new(Tables + ".schema-case-insensitive", ConfigType.Boolean, "false", "Matches fields to columns in any case."),
        new(Tables + ".maintenance-enabled", ConfigType.Boolean, "true", "Compacts files and expires snapshots."),
        new("iceberg.control.commit.interval-ms", ConfigType.Int, "300000", "The time between commits.", AtLeast(0)),
        new("max.buffer.bytes", ConfigType.Int, "67108864", "Bytes of records after which a task commits early.",
            Between(1024, 512 << 20)),
        new(Catalog + "type", ConfigType.String, "rest", "The kind of catalog.", Among("rest")),
        new(Catalog + "catalog-impl", ConfigType.String, "", "The same, as a class.",
            Among("", "org.apache.iceberg.rest.RESTCatalog")),
        new(Catalog + "uri", ConfigType.String, "", "The URL of the REST catalog.", Url) { Required = true },
        new(Catalog + "warehouse", ConfigType.String, "", "The warehouse, if the catalog has several."),
        new(Catalog + "prefix", ConfigType.String, "", "The prefix of its paths, unless the catalog names it."),
        new(Catalog + "token", ConfigType.Password, "", "A bearer token."),
        new(Catalog + "credential", ConfigType.Password, "", "ID:SECRET for OAuth 2's client credentials."),
        new(Catalog + "oauth2-server-uri", ConfigType.String, "", "The token endpoint; the catalog's if empty.", Url),
        new(Catalog + "scope", ConfigType.String, "catalog", "The scope of the token."),
        new(Catalog + "audience", ConfigType.String, "", "The audience of the token, if the server needs one."),
        new(Catalog + "resource", ConfigType.String, "", "The resource of the token, if the server needs one."),
        new(Catalog + "rest.sigv4-enabled", ConfigType.Boolean, "false", "Signs requests for AWS Glue or S3 Tables."),
        new(Catalog + "rest.auth.type", ConfigType.String, "", "With sigv4, the same.",
            Among("", "none", "oauth2", "sigv4")),
        new(Catalog + "rest.signing-name", ConfigType.String, "execute-api", "The service: glue or s3tables."),
        new(Catalog + "rest.signing-region", ConfigType.String, "", "The catalog's region; client.region if empty."),
        new(Catalog + "rest.access-key-id", ConfigType.String, "", "The key that signs; the SDK's default if empty."),
        new(Catalog + "rest.secret-access-key", ConfigType.Password, "", "The secret of that key."),
        new(Catalog + "rest.session-token", ConfigType.Password, "", "The token of that key, if it is temporary."),
        new(Catalog + "s3.endpoint", ConfigType.String, "", "The URL of an S3-compatible store.", Url),
        new(Catalog + "client.region", ConfigType.String, "", "The bucket's region."),
        new(Catalog + "s3.access-key-id", ConfigType.String, "", "The access key, unless the catalog hands one out."),
        new(Catalog + "s3.secret-access-key", ConfigType.Password, "", "The secret of the access key."),
        new(Catalog + "s3.session-token", ConfigType.Password, "", "The token of a temporary access key."),
        new(Catalog + "s3.checksum-enabled", ConfigType.Boolean, "false", "Sends a checksum with every upload."),
        new(Catalog + "s3.sse.type", ConfigType.String, "", "Server-side encryption.", Among("", "none", "s3", "kms")),
        new(Catalog + "s3.sse.key", ConfigType.Password, "", "The KMS key of kms."),
        new(Catalog + "s3.remote-signing-enabled", ConfigType.String, "",
            "With false, the worker's identity is used for a catalog that wants to sign.", Among("", "false")),
    ];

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
        .Unsupported($"set {Tables}.upsert-mode-enabled=true, which applies Debezium's events without a transform",
            Tables + ".cdc-field");

    public bool IsFamily(string key) => key.Split('.') is ["iceberg", "tables", "auto-create-props", _, ..]
        or ["iceberg", "catalog", "header", _, ..]
        or ["iceberg", "table", _, _, .., "route-regex" or "id-columns" or "partition-by" or "commit-branch"];

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        var (isDynamic, settings) = (config.Bool(Tables + ".dynamic-enabled"), new TableSettings(config));
        if (isDynamic == config.List(Tables).Count > 0)
            report.Add(Tables, null, $"give either it or {Tables}.dynamic-enabled=true");
        if (isDynamic && !settings.IsRouted)
            report.Add(Tables + ".route-field", null, $"is required by {Tables}.dynamic-enabled");
        foreach (var name in settings.OfTopic("topic").Where(name => !TableSettings.IsName(name)))
            report.Add(Tables, name, "must be NAMESPACE.TABLE, of letters, digits, _ and -");
        foreach (var key in config.List(Tables).Select(name => $"iceberg.table.{name}.route-regex"))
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
        foreach (var prefix in (string[])[Catalog + "s3.", Catalog + "rest."])
        {
            if (config.String(prefix + "access-key-id").Length > 0
                != config.String(prefix + "secret-access-key").Length > 0)
                report.Add(prefix + "access-key-id", null, $"must be given together with {prefix}secret-access-key");
        }
        if (RestCatalog.Signs(config) && RestCatalog.SigningRegion(config).Length == 0)
            report.Add(Catalog + "rest.signing-region", null, "is required for SigV4");
        if (RestCatalog.Signs(config) && config.String(Catalog + "token") + config.String(Catalog + "credential") != "")
            report.Add(Catalog + "rest.sigv4-enabled", null, "cannot be combined with a token or a credential");
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) =>
        Urls.Select(config.String).Where(url => url.Length > 0).Select(url => new Uri(url).IdnHost);

    public bool IsKeyed(ConnectorConfig config) => config.Bool(Tables + ".upsert-mode-enabled");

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
                if (settings.Maintains && !Expiry.HasRetention(table) && !Expiry.KeepsFiles(table))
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

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(IsKeyed(config) ? new IcebergReader(config) : null);

    private static Finding KeepsAllSnapshots(string table) => new("snapshots_kept",
        $"table {table} names no retention, so the sink expires none of its snapshots, and reading it gets slower",
        $"set the table property {Expiry.MaxAge}, or {Tables}.maintenance-enabled=false if another engine expires them")
    {
        Severity = Severity.Hint,
    };
}
