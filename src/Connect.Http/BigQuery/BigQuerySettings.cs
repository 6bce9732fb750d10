using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>A table of the connector's project.</summary>
internal sealed record TableName(string Project, string Dataset, string Table)
{
    public override string ToString() => $"{Project}.{Dataset}.{Table}";
}

/// <summary>The properties of the BigQuery sink, and the names that follow from them.</summary>
internal sealed class BigQuerySettings(ConnectorConfig config)
{
    public const string DefaultLogin = "APPLICATION_DEFAULT";
    private const string GoogleEndpoint = "https://bigquery.googleapis.com";
    private static readonly ConfigRule Plain = new("must consist of letters, digits and underscores", IsPlain);

    private static readonly ConfigRule PlainOrEmpty =
        new("must consist of letters, digits and underscores", text => text.Length == 0 || IsPlain(text));

    public static IReadOnlyList<ConfigDefinition> Properties { get; } =
    [
        new("project", ConfigType.String, null, "The project that has the tables and runs the queries.",
            new ConfigRule("must be a project's ID", text => text is [not '.', ..]
                && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or ':'))) { Required = true },
        new("defaultDataset", ConfigType.String, null, "The dataset of the tables.", Plain) { Required = true },
        new("keySource", ConfigType.String, "FILE", "Whether keyfile is a path or the key itself, or Application "
            + "Default Credentials are used.", ConfigRule.Among("FILE", "JSON", DefaultLogin)),
        new("keyfile", ConfigType.Password, "", "A service account's JSON key, or the path of its file."),
        new("bigquery.endpoint", ConfigType.String, GoogleEndpoint,
            "The API's address, for a regional or private endpoint.", WarehouseHttp.Endpoint),
        new("topic2TableMap", ConfigType.List, "", "Tables that are not named as their topics: topic:table, ..."),
        new("sanitizeTopics", ConfigType.Boolean, "false", "Replaces all but letters and digits in a table's name."),
        new("sanitizeFieldNames", ConfigType.Boolean, "false", "Does the same for the names of columns."),
        new("autoCreateTables", ConfigType.Boolean, "true", "Creates a missing table from its first record."),
        new("allowNewBigQueryFields", ConfigType.Boolean, "false", "Adds and widens columns for the records.")
        { Aliases = ["autoUpdateSchemas"] },
        new("allowBigQueryRequiredFieldRelaxation", ConfigType.Boolean, "false",
            "Makes a REQUIRED column nullable for a record without its value."),
        new("ignoreUnknownFields", ConfigType.Boolean, "false", "Leaves out fields that have no column."),
        new("kafkaKeyFieldName", ConfigType.String, "", "The column for the record's key.", PlainOrEmpty),
        new("kafkaDataFieldName", ConfigType.String, "", "The column for topic, partition and offset.", PlainOrEmpty),
        new("preserveKafkaTopicPartitionOffset", ConfigType.Boolean, "false",
            "Whether that column has the topic that was read, and not the one that a transform names."),
        new("upsertEnabled", ConfigType.Boolean, "false", "Keeps the last row of each key instead of every record."),
        new("deleteEnabled", ConfigType.Boolean, "false", "Applies deletes, tombstones and truncates."),
        new("mergeIntervalMs", ConfigType.Long, "60000", "How long records are gathered for one transaction; -1 for no "
            + "limit.", ConfigRule.AtLeast(-1)),
        new("mergeRecordsThreshold", ConfigType.Long, "-1", "The number of records that starts a transaction earlier; "
            + "-1 for no limit.", ConfigRule.AtLeast(-1)),
        new("timePartitioningType", ConfigType.String, "DAY", "How a new table is partitioned.",
            ConfigRule.Among("HOUR", "DAY", "MONTH", "YEAR", "NONE")),
        new("timestampPartitionFieldName", ConfigType.String, "",
            "The column that partitions a new table, in place of the time of ingestion."),
        new("partitionExpirationMs", ConfigType.Long, "0",
            "How long a new table keeps a partition; 0 for the dataset's default.", ConfigRule.AtLeast(0)),
        new("clusteringPartitionFieldNames", ConfigType.List, "", "Up to four columns that cluster a new table."),
    ];

    public static OriginalProperties Original { get; } = OriginalProperties.None
        .Harmless("rows are written by SQL transactions; see mergeIntervalMs", "enableBatchLoad", "gcsBucketName",
            "gcsFolderName", "batchLoadIntervalSec", "autoCreateBucket", "useStorageWriteApi", "enableBatchMode",
            "commitInterval", "intermediateTableSuffix", "threadPoolSize", "queueSize")
        .Harmless("see errors.retry.timeout", "bigQueryRetry", "bigQueryRetryWait", "max.retries", "enableRetries",
            "mediateConcurrentSchemaUpdates", "concurrentSchemaUpdate*")
        .Harmless("new columns are always nullable, and none is removed",
            "allBQFieldsNullable", "allowSchemaUnionization")
        .Harmless("see timestampPartitionFieldName", "bigQueryPartitionDecorator", "bigQueryMessageTimePartitioning")
        .Harmless("the converter supplies the schemas",
            "schemaRetriever", "schemaRegistryLocation", "avroDataCacheSize")
        .Harmless("NaN and the infinities are stored as they are", "convertDoubleSpecialValues")
        .Harmless("the column's type decides", "convertDebeziumTimestampToInteger", "decimalHandlingMode",
            "variableScaleDecimalHandlingMode", "convertDebeziumVariableScaleDecimal")
        .Unsupported("queries run in the project of the tables", "useCredentialsProjectId=false")
        .Unsupported("each row is written once", "trackPutAttempts=false");

    public ConnectorConfig Config => config;

    /// <summary>Without a key, the server's own credentials are used.</summary>
    public string KeySource => config.String("keyfile").Length == 0 ? DefaultLogin : config.String("keySource");

    public bool KeepsReadTopic { get; } = config.Bool("preserveKafkaTopicPartitionOffset");

    public string KeyColumn { get; } = config.String("kafkaKeyFieldName");

    public string DataColumn { get; } = config.String("kafkaDataFieldName");

    public bool Upserts { get; } = config.Bool("upsertEnabled");

    public bool Deletes { get; } = config.Bool("deleteEnabled");

    public bool IgnoresUnknown { get; } = config.Bool("ignoreUnknownFields");

    /// <summary>Each connector has its own, because transactions that change one table abort each other.</summary>
    public TableName OffsetsTable => new(config.String("project"), config.String("defaultDataset"), "_millrace_offsets_"
        + string.Concat(config.Name.Select(c => char.IsAsciiLetterOrDigit(c) ? $"{c}" : $"_{(int)c:x}_")));

    public void Check(ConfigReport report)
    {
        if (config.String("keySource") != KeySource && config.String("bigquery.endpoint") != GoogleEndpoint)
            report.Add("keyfile", null, $"is required with bigquery.endpoint, unless keySource is {DefaultLogin}");
        if (Upserts && KeyColumn.Length == 0)
            report.Add("kafkaKeyFieldName", null, "is required with upsertEnabled: it names the key's column");
        if (Deletes && !Upserts)
            report.Add("deleteEnabled", "true", "needs upsertEnabled=true");
        if (config.Long("mergeIntervalMs") < 0 && config.Long("mergeRecordsThreshold") < 0)
            report.Add("mergeIntervalMs", "-1", "must not be -1 while mergeRecordsThreshold is -1");
        if (config.List("clusteringPartitionFieldNames").Count > 4)
            report.Add("clusteringPartitionFieldNames", null, "must name at most four columns");
        if (config.String("timePartitioningType") == "NONE" && config.String("timestampPartitionFieldName") != "")
            report.Add("timePartitioningType", "NONE", "must not be NONE while timestampPartitionFieldName is set");
        foreach (var entry in config.List("topic2TableMap").Where(entry => entry.Split(':') is not [not "", not ""]))
            report.Add("topic2TableMap", entry, "must have the form topic:table");
    }

    /// <summary>Returns a topic's table. A transform may name the topic dataset:table.</summary>
    /// <exception cref="FormatException">BigQuery does not allow the name.</exception>
    public TableName TableOf(string topic)
    {
        var (dataset, name) = topic.Split(':') is [var first, var second] ? (first, second)
            : (config.String("defaultDataset"), topic);
        var table = Mapped(name) ?? (config.Bool("sanitizeTopics") ? Sanitized(name) : name);
        return IsPlain(dataset) && table.Length is > 0 and <= 1024
            && table.All(c => char.IsLetterOrDigit(c) || c is '_' or '-' or ' ')
            ? new TableName(config.String("project"), dataset, table)
            : throw new FormatException($"topic {topic} is no valid table name; set sanitizeTopics or topic2TableMap");
    }

    /// <summary>The name of a topic's table before it is sanitised.</summary>
    public string GivenTableOf(string topic) => Mapped(topic.Split(':')[^1]) ?? topic.Split(':')[^1];

    public string ColumnOf(string field) => config.Bool("sanitizeFieldNames") ? Sanitized(field) : field;

    private string? Mapped(string topic) => config.List("topic2TableMap")
        .Select(entry => entry.Split(':', StringSplitOptions.TrimEntries))
        .FirstOrDefault(entry => entry[0] == topic)?[1];

    private static bool IsPlain(string text) =>
        text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static string Sanitized(string name) => (name is [>= '0' and <= '9', ..] ? "_" : "")
        + string.Concat(name.EnumerateRunes().Select(
            rune => rune.IsAscii && char.IsAsciiLetterOrDigit((char)rune.Value) ? (char)rune.Value : '_'));
}
