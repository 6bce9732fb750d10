using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Sinks;
using Millrace.Connect.Transforms;

namespace Millrace.Pipelines.Control;

/// <summary>The properties of the sink.</summary>
internal static partial class PipelineProperties
{
    public const string TableFormat = "collection.name.format";

    /// <summary>The format for tables of several schemas in a target that has no schemas.</summary>
    public const string WithSchema = "${source.schema}_${source.table}";

    private const string MongoHandlers = "com.mongodb.kafka.connect.sink.cdc.debezium.";

    /// <param name="name">The pipeline's name.</param>
    /// <param name="prefix">The source connector's topic.prefix.</param>
    /// <param name="hasSchemas">Whether the tables are of several schemas, so that their own names may collide.</param>
    public static Dictionary<string, string> OfSink(
        string name, string prefix, DatabaseUrl source, DatabaseUrl target, bool hasSchemas)
    {
        var properties = OfSession(name, target);
        properties[SinkProperties.TopicsRegex] = $@"{prefix}\.[^.]+\.(.+)";
        properties.TryAdd(SinkProperties.RetryDelayMaxMs.Name, MaxRetryDelayMs);
        if (target.IsRelational)
            AddRelational(properties, target);
        if (target.IsMongo)
            properties["change.data.capture.handler"] =
                MongoHandlers + (source.IsMongo ? "mongodb.ChangeStreamHandler" : "rdbms.RdbmsHandler");
        if (source.HasCatalog && target.HasCatalog)
            properties[TableFormat] = source.IsPostgres && target.IsPostgres ? "${source.schema}.${source.table}"
                : hasSchemas ? WithSchema : "${source.table}";
        else
            AddTransforms(properties, prefix, source, target, hasSchemas);
        (properties[Capture], properties[From], properties[To]) = (CaptureName(prefix), $"{source}", $"{target}");
        return properties;
    }

    /// <summary>The name that the router of <see cref="OfSink"/> gives to a table's topic.</summary>
    public static string RoutedName(DatabaseUrl target, SurveyedTable table, bool hasSchemas) =>
        IndexPrefix(target) + NotInTopic().Replace(hasSchemas ? $"{table.Schema}_{table.Name}" : table.Name, "_");

    /// <summary>The sink's property that has its password.</summary>
    public static string TargetPasswordOf(DatabaseUrl url) => url.Scheme switch
    {
        _ when url.IsMongo => "connection.uri",
        "redis" or "rediss" => "redis.password",
        "iceberg" => "iceberg.catalog.credential",
        "bigquery" => "keyfile",
        "snowflake" => "snowflake.private.key",
        _ => "connection.password",
    };

    /// <summary>The properties of a sink that keeps one row for each key in a database.</summary>
    /// <exception cref="ConnectorException">The URL has a parameter that the pipeline must set.</exception>
    public static Dictionary<string, string> OfSession(string name, DatabaseUrl url)
    {
        var own = url.Scheme switch
        {
            _ when url.IsRelational => OfRelationalSink(url),
            _ when url.IsMongo => OfMongoSink(url),
            "redis" or "rediss" => OfRedisSink(url),
            "opensearch" or "elasticsearch" => OfSearchSink(url),
            "iceberg" => OfIcebergSink(url),
            "bigquery" => OfBigQuerySink(url),
            _ => OfSnowflakeSink(url),
        };
        var properties = own.Where(it => it.Value.Length > 0).Prepend(new("name", name)).ToDictionary();
        properties[SinkProperties.TopicsRegex] = name;
        foreach (var (key, value) in url.IsMongo ? [] : url.Parameters)
        {
            if (key.Split('.')[0] is "name" or "connector" or "topics" or "transforms" or "pipeline")
                throw new ConnectorException($"the target's URL has {key}, which the pipeline sets", "remove it");
            properties[key] = value;
        }
        return properties;
    }

    private static void AddRelational(Dictionary<string, string> properties, DatabaseUrl target)
    {
        // The source has applied its foreign keys and triggers, and the target gets their effects as rows.
        if (target.HasCatalog)
            properties["connection.url"] += target.IsPostgres ? "&options=-c%20session_replication_role=replica"
                : "&sessionVariables=foreign_key_checks=0";
        properties["insert.mode"] = "upsert";
        properties["primary.key.mode"] = "record_key";
        properties["delete.enabled"] = properties["truncate.enabled"] = properties["quote.identifiers"] = "true";
        properties["schema.evolution"] = "basic";
    }

    /// <summary>Names each topic after its table, and turns documents into rows for a target that needs those.
    /// </summary>
    private static void AddTransforms(
        Dictionary<string, string> properties, string prefix, DatabaseUrl source, DatabaseUrl target, bool hasSchemas)
    {
        var flattens = source.IsMongo && !target.IsMongo;
        properties[SinkProperties.Transforms] = flattens ? "name,row" : "name";
        properties["transforms.name.type"] = "org.apache.kafka.connect.transforms.RegexRouter";
        properties["transforms.name.regex"] =
            prefix + (source.Scheme == "sqlserver" ? @"\.[^.]+" : "") + @"\.([^.]+)\.(.+)";
        properties["transforms.name.replacement"] = IndexPrefix(target) + (hasSchemas ? "$1_$2" : "$2");
        if (flattens)
            properties["transforms.row.type"] = target.HasCatalog ? nameof(DocumentToRow)
                : "io.debezium.connector.mongodb.transforms.ExtractNewDocumentState";
    }

    private static string IndexPrefix(DatabaseUrl target) =>
        target is { Scheme: "opensearch" or "elasticsearch", Database.Length: > 0 } ? $"{target.Database}_" : "";

    private static Dictionary<string, string> OfRelationalSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "io.debezium.connector.jdbc.JdbcSinkConnector",
        ["connection.url"] = url.Scheme == "sqlserver" ? SqlServerUrl(url) : JdbcUrl(url),
        ["connection.username"] = url.User,
        ["connection.password"] = url.Password,

        // Within the URL, the value of a reference would be decoded.
        ["connection.sslpassword"] = url.IsMySql ? "" : url.Files.Password,
        ["connection.trustStorePassword"] = url.IsMySql ? url.Files.AuthorityPassword : "",
        ["connection.keyStorePassword"] = url.IsMySql ? url.Files.CertificatePassword : "",
    };

    private static string JdbcUrl(DatabaseUrl url)
    {
        var tls = url.IsMySql ? $"sslMode={MySqlTlsModes[url.TlsMode]}&allowPublicKeyRetrieval=true"
            : $"sslmode={url.TlsMode}";
        var (authority, certificate, key, _) = url.Files;
        (string Name, string Path)[] files = url.IsMySql ? [("serverSslCert", authority), ("keyStore", certificate)]
            : [(TlsFiles.AuthorityName, authority), (TlsFiles.CertificateName, certificate), (TlsFiles.KeyName, key)];
        return $"jdbc:{url}?{tls}" + string.Concat(
            files.Where(it => it.Path.Length > 0).Select(it => $"&{it.Name}={Uri.EscapeDataString(it.Path)}"));
    }

    private static string SqlServerUrl(DatabaseUrl url)
    {
        return $"jdbc:sqlserver://{url.Server};databaseName={Braced(url.Database)}"
            + $";encrypt={(url.TlsMode == "disable" ? "false" : "true")}"
            + $";trustServerCertificate={(Verifies(url) ? "false" : "true")}"
            + (url.Files.Authority.Length == 0 ? "" : $";serverCertificate={Braced(url.Files.Authority)}");

        static string Braced(string text) => "{" + text.Replace("}", "}}", StringComparison.Ordinal) + "}";
    }

    private static Dictionary<string, string> OfMongoSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "com.mongodb.kafka.connect.MongoSinkConnector",
        ["connection.uri"] = MongoUrl(url, url.User.Length == 0 ? ""
            : $"{Uri.EscapeDataString(url.User)}:{Uri.EscapeDataString(url.Password)}@"),
        ["database"] = url.Database,
    };

    private static Dictionary<string, string> OfRedisSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "com.redis.kafka.connect.RedisSinkConnector",
        ["redis.uri"] = $"{url}",
        ["redis.username"] = url.User,
        ["redis.password"] = url.Password,
        ["redis.type"] = "HASH",
    };

    private static Dictionary<string, string> OfSearchSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
        ["connection.url"] = HttpUrl(url),
        ["connection.username"] = url.User,
        ["connection.password"] = url.Password,
        ["elastic.https.ssl.truststore.location"] = url.Files.Authority,
    };

    private static Dictionary<string, string> OfIcebergSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "org.apache.iceberg.connect.IcebergSinkConnector",
        ["iceberg.catalog.uri"] = string.Join('/', [HttpUrl(url), .. url.Database.Split('/')[..^1]]),
        ["iceberg.catalog.credential"] = url.User.Length == 0 ? url.Password : $"{url.User}:{url.Password}",
        ["iceberg.tables"] = url.Database.Split('/')[^1] + ".${topic}",
        ["iceberg.tables.upsert-mode-enabled"] = "true",
        ["iceberg.tables.auto-create-enabled"] = "true",
        ["iceberg.tables.evolve-schema-enabled"] = "true",
        ["iceberg.control.commit.interval-ms"] = "60000",
    };

    /// <summary>The password is a service account's key, as JSON.</summary>
    private static Dictionary<string, string> OfBigQuerySink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "com.wepay.kafka.connect.bigquery.BigQuerySinkConnector",
        ["project"] = url.Server.Host,
        ["defaultDataset"] = url.Database,
        ["keySource"] = url.Password.Length == 0 ? "" : "JSON",
        ["keyfile"] = url.Password,
        ["sanitizeTopics"] = "true",
        ["allowNewBigQueryFields"] = "true",
        ["allowBigQueryRequiredFieldRelaxation"] = "true",
        ["upsertEnabled"] = "true",
        ["deleteEnabled"] = "true",
        ["kafkaKeyFieldName"] = "kafka_key",
    };

    /// <summary>The password is the user's private key.</summary>
    private static Dictionary<string, string> OfSnowflakeSink(DatabaseUrl url) => new()
    {
        [SinkProperties.ConnectorClass] = "com.snowflake.kafka.connector.SnowflakeSinkConnector",
        ["snowflake.url.name"] = $"{url.Server}",
        ["snowflake.user.name"] = url.User,
        ["snowflake.private.key"] = url.Password,
        ["snowflake.database.name"] = url.Database.Split('/')[0],
        ["snowflake.schema.name"] = url.Database.Split('/')[1],
    };

    /// <summary>HTTPS always verifies its server, and Iceberg's client trusts only the system's authorities.</summary>
    private static string HttpUrl(DatabaseUrl url) =>
        url.TlsMode is not ("disable" or "verify-full") || (url.Scheme == "iceberg" && url.Files.Authority.Length > 0)
            ? throw new ConnectorException($"{url.Scheme}:// does not support the TLS parameters of the target's URL",
                "give sslmode=disable for HTTP, and none for HTTPS")
            : $"{(url.TlsMode == "disable" ? "http" : "https")}://{url.Server}";

    [GeneratedRegex("[^a-zA-Z0-9._-]")]
    private static partial Regex NotInTopic();
}
