using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>
/// The sink for Snowflake, under the names of Snowflake's connector. It appends a row for each record, or merges
/// a pipeline's changes.
/// </summary>
/// <param name="isClassic">Whether the defaults are those of SnowflakeSinkConnector, up to version 3.</param>
public sealed partial class SnowflakeSink(bool isClassic) : ISink, IClaimingSink
{
    private const string Converters = "com.snowflake.kafka.connector.records.";

    public IEnumerable<ConfigDefinition> Properties => SnowflakeProperties.Of(isClassic);

    public OriginalProperties Original => SnowflakeSettings.Original;

    /// <summary>Snowflake's own converters read JSON without schemas, and Avro with times as numbers.</summary>
    public IReadOnlyDictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var translated = given.ToDictionary();
        foreach (var key in (string[])["key.converter", "value.converter"])
        {
            if (given.GetValueOrDefault(key) == Converters + "SnowflakeJsonConverter")
            {
                translated[key] = "org.apache.kafka.connect.json.JsonConverter";
                translated[key + ".schemas.enable"] = "false";
            }
            else if (given.GetValueOrDefault(key) == Converters + "SnowflakeAvroConverter")
            {
                translated[key] = "io.confluent.connect.avro.AvroConverter";
                translated.TryAdd(SnowflakeProperties.TimeFormat, "number");
            }
        }
        return translated;
    }

    public void Check(ConnectorConfig config, ConfigReport report) => new SnowflakeSettings(config).Check(report);

    /// <summary>Snowflake names the ingest host. That one is checked when it is connected to.</summary>
    public IEnumerable<string> Hosts(ConnectorConfig config) => new SnowflakeSettings(config) is var settings
        && settings.UsesOAuth ? [settings.Url.IdnHost, settings.TokenUrl.IdnHost] : [settings.Url.IdnHost];

    public bool IsKeyed(ConnectorConfig config) => new SnowflakeSettings(config).Merges;

    public bool UsesVersions(ConnectorConfig config) => true;

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var (settings, findings) = (new SnowflakeSettings(config), new List<Finding>());
        using var api = new SnowflakeApi(settings);
        await api.ConnectAsync(cancellation);
        var schema = settings.QualifiedSchema;
        if (await api.SqlAsync($"DESCRIBE SCHEMA {schema}", cancellation) is null)
            return [new Finding("schema_missing", $"schema {schema} does not exist, or the role may not use it",
                $"CREATE SCHEMA {schema}; and GRANT USAGE, CREATE TABLE ON SCHEMA {schema} to the role")];
        if (config[SnowflakeProperties.RoleName] is { Length: > 0 } role
            && await api.SqlAsync("SELECT CURRENT_ROLE()", cancellation, usesDefaultRole: true) is [[var current]]
            && current != SnowflakeSettings.Resolve(role))
            findings.Add(Hint("default_role", $"rows are streamed under the user's default role, {current}, and not "
                + $"under {role}", $"ALTER USER {config[SnowflakeProperties.UserName]} SET DEFAULT_ROLE = {role};"));
        if (settings.Merges && await api.RunAsync("SELECT CURRENT_WAREHOUSE()", cancellation) is null)
            findings.Add(new Finding("warehouse_missing", $"warehouse {config[SnowflakeProperties.Warehouse]} does not "
                + "exist, or the role may not use it", "create it, and GRANT USAGE ON WAREHOUSE to the role"));
        var logging = settings.KnownTopics.Count == 0 ? null
            : await api.SqlAsync($"SHOW TABLES IN SCHEMA {schema}", cancellation, columns: ["name", "error_logging"]);
        foreach (var table in settings.KnownTopics.Select(settings.TableOf).Distinct())
        {
            var name = settings.Qualified(table);
            if (await api.SqlAsync($"DESCRIBE TABLE {name}", cancellation) is { } columns
                && !settings.Schematizes && !new SnowflakeTable(columns, settings).Has(SnowflakeRows.Content))
                findings.Add(new Finding("table_columns", $"table {name} has no column {SnowflakeRows.Content}",
                    "add it as a VARIANT, or set snowflake.enable.schematization=true"));
            if (logging?.Find(row => row[0] == table) is [_, not "ON"])
                findings.Add(Hint("error_logging", $"rows that Snowflake refuses for table {name} are not kept",
                    $"ALTER TABLE {name} SET ERROR_LOGGING = TRUE;"));
        }
        return findings;
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(!IsKeyed(context.Config) ? new SnowflakeTask(context, isClassic)
            : new SnowflakeSettings(context.Config).IsPipeline ? new MergeTask(context)
            : throw new ConnectorException($"{SnowflakeProperties.Warehouse} is only for pipelines",
                "remove it, or use millrace replicate"));

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new CommentClaims(new SnowflakeSettings(config));

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(IsKeyed(config) ? new SnowflakeReader(new SnowflakeSettings(config)) : null);

    private static Finding Hint(string name, string problem, string cure) =>
        new(name, problem, cure) { Severity = Severity.Hint };
}
