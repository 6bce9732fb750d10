using Millrace.Connect.Config;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>The properties of Debezium's and Confluent's JDBC sinks that this one does not implement.</summary>
internal static class JdbcOriginals
{
    private const string Credentials = "jdbc.credentials.provider.";

    public static OriginalProperties All { get; } = OriginalProperties.None
        .Harmless("each task has one connection", "connection.provider", "connection.pool.*")
        .Harmless("Hibernate is not used", "hibernate.*")
        .Harmless("errors.retry.* decide about retries", "flush.max.retries", "flush.retry.delay.ms", "max.retries",
            "connection.restart.on.errors", "retry.backoff.ms", "connection.attempts", "connection.backoff.ms")
        .Harmless("a batch always has the effect of its records in their order",
            "use.reduction.buffer", "keyed.message.batch.mode=deduplication")
        .Harmless("connection.url decides", "dialect.name", "database.type", "dialect.starrocks.catalog.name")
        .Harmless("PostGIS is found in any schema", "dialect.postgres.postgis.schema=public")
        .Harmless("rows are always written in bulk", "dialect.postgres.unnest.insert.enabled")
        .Harmless("tables, partitioned tables and views can all be written", "table.types")
        .Harmless("MERGE always has HOLDLOCK", "mssql.use.merge.holdlock=true")
        .Harmless("statements are never logged", "trim.sensitive.log")
        .Harmless("collection.name.format names the table", "collection.table.format=${table}")
        .Harmless("it is not needed here", "internal.enable.sces=false")
        .Harmless("dates have no zone", "date.timezone")
        .Harmless("dates are always in the proleptic Gregorian calendar", "date.calendar.system=PROLEPTIC_GREGORIAN")
        .Harmless("null stays null, unless the converter or a transform replaces it", "replace.null.with.default=false")
        .Harmless("it needs timestamp.fields.list", "timestamp.precision.mode=MICROSECONDS")
        .Unsupported("give the fields a timestamp's schema, or use the transform TimestampConverter",
            "timestamp.fields.list")
        .Unsupported("name the column of a value that is text with the transform HoistField",
            "string.output.value.column.name=record_value")
        .Unsupported("write change events without the CloudEvents converter",
            @"cloud.events.schema.name.pattern=.*CloudEvents\.Envelope$")
        .Unsupported("set connection.password, which may refer to a file or a variable",
            $"{Credentials}class=io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider")
        .Harmless("it is for another provider of credentials", $"{Credentials}*")
        .Harmless("with Debezium's class, schema.evolution=basic creates tables and columns",
            "auto.create", "auto.evolve")
        .Harmless("Debezium's class takes primary.key.mode", "pk.mode")
        .Harmless("Debezium's class takes primary.key.fields", "pk.fields")
        .Harmless("Confluent's class takes auto.create and auto.evolve", "schema.evolution")
        .Harmless("Confluent's class takes pk.mode", "primary.key.mode")
        .Harmless("Confluent's class takes pk.fields", "primary.key.fields");

    /// <summary>Confluent takes batch.size=0 for no batches. A batch has the same effect here, so it is left out.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Translate(
        IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        if (given.GetValueOrDefault(SinkProperties.BatchSize)?.Trim() != "0")
            return given;
        report.Warn(SinkProperties.BatchSize, "rows are always written in batches");
        return given.Where(property => property.Key != "batch.size").ToDictionary();
    }
}
