using Millrace.Base.Config;
using Millrace.Connect.Http.Warehouses;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>The properties of the BigQuery sink, with the names of the original connector.</summary>
internal static class BigQueryProperties
{
    public const string DefaultLogin = "APPLICATION_DEFAULT";
    public const string GoogleEndpoint = "https://bigquery.googleapis.com";

    private static readonly ConfigRule Plain =
        new("must consist of letters, digits and underscores", BigQuerySettings.IsPlain);

    private static readonly ConfigRule PlainOrEmpty =
        new("must consist of letters, digits and underscores", text =>
            text.Length == 0 || BigQuerySettings.IsPlain(text));

    public static readonly SettingList All = new();

    public static readonly StringSetting Project = new(All, "project", null,
        "The project that has the tables and runs the queries.",
        new ConfigRule("must be a project's ID", text => text is [not '.', ..]
            && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or ':')))
    { Required = true };
    public static readonly StringSetting DefaultDataset = new(All, "defaultDataset", null,
        "The dataset of the tables.", Plain)
    { Required = true };
    public static readonly StringSetting KeySource = new(All, "keySource", "FILE",
        "Whether keyfile is a path or the key itself, or Application Default Credentials are used.",
        ConfigRule.Among("FILE", "JSON", DefaultLogin));
    public static readonly PasswordSetting Keyfile = new(All, "keyfile", "",
        "A service account's JSON key, or the path of its file.")
    { IsPath = true, HasContentIf = (KeySource.Name, "JSON") };
    public static readonly StringSetting Endpoint = new(All, "bigquery.endpoint", GoogleEndpoint,
        "The API's address, for a regional or private endpoint.", WarehouseHttp.Endpoint);
    public static readonly ListSetting Topic2TableMap = new(All, "topic2TableMap", "",
        "Tables that are not named as their topics: topic:table, ...");
    public static readonly BoolSetting SanitizeTopics = new(All, "sanitizeTopics", false,
        "Replaces all but letters and digits in a table's name.");
    public static readonly BoolSetting SanitizeFieldNames = new(All, "sanitizeFieldNames", false,
        "Does the same for the names of columns.");
    public static readonly BoolSetting AutoCreateTables = new(All, "autoCreateTables", true,
        "Creates a missing table from its first record.");
    public static readonly BoolSetting AllowNewBigQueryFields = new(All, "allowNewBigQueryFields", false,
        "Adds and widens columns for the records.")
    { Aliases = ["autoUpdateSchemas"] };
    public static readonly BoolSetting AllowBigQueryRequiredFieldRelaxation = new(All,
        "allowBigQueryRequiredFieldRelaxation", false,
        "Makes a REQUIRED column nullable for a record without its value.");
    public static readonly BoolSetting IgnoreUnknownFields = new(All, "ignoreUnknownFields", false,
        "Leaves out fields that have no column.");
    public static readonly BoolSetting EmptyNullArrays = new(All, "emptyNullArrays", false,
        "Stores a null array as an empty one, instead of refusing it.");
    public static readonly StringSetting KafkaKeyFieldName = new(All, "kafkaKeyFieldName", "",
        "The column for the record's key.", PlainOrEmpty);
    public static readonly StringSetting KafkaDataFieldName = new(All, "kafkaDataFieldName", "",
        "The column for topic, partition and offset.", PlainOrEmpty);
    public static readonly BoolSetting PreserveKafkaTopicPartitionOffset = new(All, "preserveKafkaTopicPartitionOffset",
        false, "Whether that column has the topic that was read, and not the one that a transform names.");
    public static readonly BoolSetting UpsertEnabled = new(All, "upsertEnabled", false,
        "Keeps the last row of each key instead of every record.");
    public static readonly BoolSetting DeleteEnabled = new(All, "deleteEnabled", false,
        "Applies deletes, tombstones and truncates.");
    public static readonly LongSetting MergeIntervalMs = new(All, "mergeIntervalMs", 60_000,
        "How long records are gathered for one transaction; -1 for no limit.", ConfigRule.AtLeast(-1));
    public static readonly LongSetting MergeRecordsThreshold = new(All, "mergeRecordsThreshold", -1,
        "The number of records that starts a transaction earlier; -1 for no limit.", ConfigRule.AtLeast(-1));
    public static readonly StringSetting TimePartitioningType = new(All, "timePartitioningType", "DAY",
        "How a new table is partitioned.", ConfigRule.Among("HOUR", "DAY", "MONTH", "YEAR", "NONE"));
    public static readonly StringSetting TimestampPartitionFieldName = new(All, "timestampPartitionFieldName", "",
        "The column that partitions a new table, in place of the time of ingestion.");
    public static readonly LongSetting PartitionExpirationMs = new(All, "partitionExpirationMs", 0,
        "How long a new table keeps a partition; 0 for the dataset's default.", ConfigRule.AtLeast(0));
    public static readonly ListSetting ClusteringPartitionFieldNames = new(All, "clusteringPartitionFieldNames", "",
        "Up to four columns that cluster a new table.");
}
