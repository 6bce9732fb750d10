using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>A table of the connector's project.</summary>
internal sealed record TableName(string Project, string Dataset, string Table)
{
    public override string ToString() => $"{Project}.{Dataset}.{Table}";
}

/// <summary>The values of the BigQuery sink's properties, and the names that follow from them.</summary>
internal sealed class BigQuerySettings(ConnectorConfig config)
{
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
    public string KeySource => config[BigQueryProperties.Keyfile].Length == 0 ? BigQueryProperties.DefaultLogin
        : config[BigQueryProperties.KeySource];

    public bool KeepsReadTopic { get; } = config[BigQueryProperties.PreserveKafkaTopicPartitionOffset];

    public string KeyColumn { get; } = config[BigQueryProperties.KafkaKeyFieldName];

    public string DataColumn { get; } = config[BigQueryProperties.KafkaDataFieldName];

    public bool Upserts { get; } = config[BigQueryProperties.UpsertEnabled];

    public bool Deletes { get; } = config[BigQueryProperties.DeleteEnabled];

    public bool IgnoresUnknown { get; } = config[BigQueryProperties.IgnoreUnknownFields];

    public bool EmptiesNullArrays =>
        config[BigQueryProperties.EmptyNullArrays] || config.AllowedLosses.HasFlag(Loss.Truncation);

    public bool IsPipeline => new PipelineSettings(config.Given).Capture is not null;

    /// <summary>Each connector has its own, because transactions that change one table abort each other.</summary>
    public TableName OffsetsTable =>
        new(config[BigQueryProperties.Project], config[BigQueryProperties.DefaultDataset], "_millrace_offsets_"
        + string.Concat(config.Name.Select(c => char.IsAsciiLetterOrDigit(c) ? $"{c}" : $"_{(int)c:x}_")));

    public void Check(ConfigReport report)
    {
        if (config[BigQueryProperties.KeySource] != KeySource
            && config[BigQueryProperties.Endpoint] != BigQueryProperties.GoogleEndpoint)
            report.Add(BigQueryProperties.Keyfile, null,
                $"is required with bigquery.endpoint, unless keySource is {BigQueryProperties.DefaultLogin}");
        if (Upserts && KeyColumn.Length == 0)
            report.Add(BigQueryProperties.KafkaKeyFieldName, null,
                "is required with upsertEnabled: it names the key's column");
        if (Deletes && !Upserts)
            report.Add(BigQueryProperties.DeleteEnabled, "true", "needs upsertEnabled=true");
        if (config[BigQueryProperties.MergeIntervalMs] < 0 && config[BigQueryProperties.MergeRecordsThreshold] < 0)
            report.Add(BigQueryProperties.MergeIntervalMs, "-1", "must not be -1 while mergeRecordsThreshold is -1");
        if (config[BigQueryProperties.ClusteringPartitionFieldNames].Count > 4)
            report.Add(BigQueryProperties.ClusteringPartitionFieldNames, null, "must name at most four columns");
        if (config[BigQueryProperties.TimePartitioningType] == "NONE"
            && config[BigQueryProperties.TimestampPartitionFieldName] != "")
            report.Add(BigQueryProperties.TimePartitioningType, "NONE",
                "must not be NONE while timestampPartitionFieldName is set");
        foreach (var entry in config[BigQueryProperties.Topic2TableMap].Where(entry =>
            entry.Split(':') is not [not "", not ""]))
            report.Add(BigQueryProperties.Topic2TableMap, entry, "must have the form topic:table");
    }

    /// <summary>Returns a topic's table. A transform may name the topic dataset:table.</summary>
    /// <exception cref="FormatException">BigQuery does not allow the name.</exception>
    public TableName TableOf(string topic)
    {
        var (dataset, name) = topic.Split(':') is [var first, var second] ? (first, second)
            : (config[BigQueryProperties.DefaultDataset], topic);
        var table = Mapped(name) ?? (config[BigQueryProperties.SanitizeTopics] ? Sanitized(name) : name);
        return IsPlain(dataset) && table.Length is > 0 and <= 1024
            && table.All(c => char.IsLetterOrDigit(c) || c is '_' or '-' or ' ')
            ? new TableName(config[BigQueryProperties.Project], dataset, table)
            : throw new FormatException($"topic {topic} is no valid table name; set sanitizeTopics or topic2TableMap");
    }

    /// <summary>The name of a topic's table before it is sanitised.</summary>
    public string GivenTableOf(string topic) => Mapped(topic.Split(':')[^1]) ?? topic.Split(':')[^1];

    public string ColumnOf(string field) => config[BigQueryProperties.SanitizeFieldNames] ? Sanitized(field) : field;

    private string? Mapped(string topic) => config[BigQueryProperties.Topic2TableMap]
        .Select(entry => entry.Split(':', StringSplitOptions.TrimEntries))
        .FirstOrDefault(entry => entry[0] == topic)?[1];

    public static bool IsPlain(string text) =>
        text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static string Sanitized(string name) => (name is [>= '0' and <= '9', ..] ? "_" : "")
        + string.Concat(name.EnumerateRunes().Select(
            rune => rune.IsAscii && char.IsAsciiLetterOrDigit((char)rune.Value) ? (char)rune.Value : '_'));
}
