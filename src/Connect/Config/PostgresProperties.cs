using static Millrace.Connect.Config.PropertyType;

namespace Millrace.Connect.Config;

/// <summary>The table of the PostgreSQL connector's properties, with Debezium's names.</summary>
internal static class PostgresProperties
{
    private static readonly string[] Converters =
    [
        "org.apache.kafka.connect.json.JsonConverter", "json", "org.apache.kafka.connect.storage.StringConverter",
        "org.apache.kafka.connect.converters.ByteArrayConverter", "io.debezium.converters.ByteArrayConverter",
        "io.debezium.converters.BinaryDataConverter",
    ];

    private static readonly string[] HeaderConverters =
        ["org.apache.kafka.connect.storage.SimpleHeaderConverter", Converters[0], "simple", "json", Converters[2]];

    private const string NoConverter = "is not a supported converter: events are JSON, with or without their schemas";

    private static readonly string[] Adjustments = ["none", "avro", "avro_unicode"];

    public static readonly IReadOnlyDictionary<string, Property> All = Tables()
        .ToDictionary(p => p.Name, StringComparer.Ordinal);

    private static readonly Dictionary<string, Property> Aliases = All.Values
        .SelectMany(p => p.Aliases.Select(alias => (alias, p)))
        .ToDictionary(a => a.alias, a => a.p, StringComparer.Ordinal);

    /// <summary>Returns the property with this name or alias; null if there is none.</summary>
    public static Property? Named(string key) =>
        All.TryGetValue(key, out var property) ? property : Aliases.GetValueOrDefault(key);

    private static IEnumerable<Property> Tables() =>
    [
        .. Identity(), .. Database(), .. SlotAndPublication(), .. Filters(), .. Values(), .. Form(), .. Flow(),
        .. KafkaProperties.All, .. SnapshotProperties.All, .. Classes(),
    ];

    private static IEnumerable<Property> Identity() =>
    [
        new("name", Text, "postgres", "Name of the connector; its position is stored under it"),
        new("connector.class", Text, "io.debezium.connector.postgresql.PostgresConnector", "Kind of connector"),
        new("tasks.max", Int, "1", "A PostgreSQL connector always runs one task") { Min = 1 },
        new("topic.prefix", Text, null, "First part of every topic name; also the logical server name")
        {
            Required = true,
        },
        new("topic.delimiter", Text, ".", "Separator between prefix, schema and table in topic names"),
        new("topic.naming.strategy", Choice, Postgres.TopicNaming.Strategies[0], "How tables' topics are named")
        {
            Choices = Postgres.TopicNaming.Strategies,
        },
        new("topic.regex", Text, "", "With a Regex naming strategy: the topics to rename"),
        new("topic.replacement", Text, "", "Replacement for topic.regex; $1 is the first group"),
        new("topic.key.enforce.uniqueness", Flag, "true", "With a Regex naming strategy: keys also name the table"),
        new("topic.key.field.name", Text, "__dbz__physicalTableIdentifier", "Name of the key field for the table"),
        new("topic.key.field.regex", Text, "", "Rewrites the key field's value (the original topic name)"),
        new("topic.key.field.replacement", Text, "", "Replacement for topic.key.field.regex"),
    ];

    private static IEnumerable<Property> Database() =>
    [
        new("database.hostname", Text, null, "Host or socket directory; from a list (a,b:5433) the primary is used")
        {
            Required = true,
        },
        new("database.port", Int, "5432", "Port of the PostgreSQL server") { Min = 1, Max = 65535 },
        new("database.user", Text, null, "User with LOGIN, REPLICATION and SELECT on the tables") { Required = true },
        new("database.password", Secret, "", "Password of the user"),
        new("database.dbname", Text, null, "Database to capture") { Required = true },
        new("database.sslmode", Choice, "prefer", "TLS to the server, as with libpq")
        {
            Choices = ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
        },
        new("database.sslrootcert", Text, "", "File of certificates (PEM or DER) to verify the server with"),
        new("database.sslcert", Text, "", "File of the client certificate and its chain, for mutual TLS"),
        new("database.sslkey", Text, "", "File of the client's private key (PEM, PKCS-8 DER or PKCS-12)"),
        new("database.sslpassword", Secret, "", "Password of database.sslkey"),
        new("database.channelBinding", Choice, "prefer", "Binds SCRAM to the TLS connection, as with libpq")
        {
            Choices = ["disable", "prefer", "require"],
        },
        new("database.requireAuth", List, "", "Authentication methods that the server may use: none, password, md5, "
            + "scram-sha-256; or, each after a '!', those that it may not"),
        new("database.receive.timeout.ms", Int, "-1", "Reconnect when the server is silent for this long; 0 for never, "
            + "-1 for wal_sender_timeout but at least 60 s")
        {
            Min = -1,
        },
        new("database.initial.statements", Text, "", "SQL to run at the start of each snapshot session"),
        new("database.query.timeout.ms", Int, "600000", "Timeout of a catalog query") { Min = 0 },
        new("database.tcpKeepAlive", Flag, "true", "TCP keep-alive probes on the connections"),
    ];

    private static IEnumerable<Property> SlotAndPublication() =>
    [
        new("plugin.name", Choice, "pgoutput", "Always pgoutput, which every server has")
        {
            Choices = ["pgoutput", "decoderbufs"],
        },
        new("slot.name", Text, "debezium", "Name of the replication slot"),
        new("slot.failover", Flag, "false", "Synchronize the slot to standbys (PostgreSQL 17 and later)"),
        new("slot.stream.params", Text, "", "Further options of pgoutput for the stream: origin=none;..."),
        new("slot.drop.on.stop", Flag, "false", "Drop the slot on clean shutdown (for tests only)"),
        new("slot.max.retries", Int, "6", "Without effect: a slot that is active elsewhere is retried indefinitely"),
        new("slot.retry.delay.ms", Int, "10000", "Without effect: see errors.retry.delay.*") { Min = 0 },
        new("publication.name", Text, "dbz_publication", "Name of the publication"),
        new("publication.autocreate.mode", Choice, "filtered",
            "How the publication is created; tables are dropped from it only if filtered is set explicitly")
        {
            Choices = ["filtered", "disabled", "all_tables", "no_tables"],
        },
        new("replica.identity.autoset.values", Text, "", "Replica identities to set: schema.table:FULL,..."),
        new("publish.via.partition.root", Flag, "false", "Publish partitions' changes under the root table's name"),
        new("snapshot.mode", Choice, "initial", "When to take an initial snapshot")
        {
            Choices =
            [
                "initial", "always", "initial_only", "no_data", "when_needed", SnapshotProperties.ByConfiguration,
            ],
        },
        new("snapshot.fetch.size", Int, "10240", "Without effect: snapshots use COPY") { Min = 1 },
        new("gap.policy", Choice, "fail",
            "When changes are missing: fail, take a new snapshot (resync), or fail only if loss is certain (warn)")
        {
            Choices = ["fail", "resync", "warn"],
        },
        new("gap.check.interval.ms", Int, "10000", "Interval of checks for publication changes and new tables")
        {
            Min = 100,
        },
        new("streaming.spool.directory", Text, "", "Directory where large transactions are spooled until they commit; "
            + "the system's temporary directory if empty"),
        new("lsn.flush.mode", Choice, "connector", "manual: the connector never advances the slot")
        {
            Choices = ["connector", "manual", "connector_and_driver"],
        },
        new("flush.lsn.source", Flag, "true", "false means lsn.flush.mode=manual"),
        new("xmin.fetch.interval.ms", Int, "0", "Refresh interval of source.xmin, the slot's catalog_xmin; 0 disables")
        {
            Min = 0,
        },
        new("status.update.interval.ms", Int, "10000", "Interval of status messages to the server") { Min = 100 },
    ];

    private static IEnumerable<Property> Filters() =>
    [
        new("schema.include.list", RegexList, "", "Schemas to capture"),
        new("schema.exclude.list", RegexList, "", "Schemas not to capture"),
        new("table.include.list", RegexList, "", "Tables to capture, as schema.table"),
        new("table.exclude.list", RegexList, "", "Tables not to capture, as schema.table"),
        new("column.include.list", RegexList, "", "Columns to capture, as schema.table.column"),
        new("column.exclude.list", RegexList, "", "Columns not to capture, as schema.table.column"),
        new("message.key.columns", Text, "", "Record keys other than the primary key: table:col,col;table:col"),
        new("skipped.operations", List, "t", "Operations to leave out: c, u, d, t or none"),
        new("skip.messages.without.change", Flag, "false",
            "Leave out updates that change no captured column (needs REPLICA IDENTITY FULL, or "
                + "row.state.include.list)"),
        new("message.prefix.include.list", RegexList, "", "Prefixes of logical messages to capture"),
        new("message.prefix.exclude.list", RegexList, "", "Prefixes of logical messages not to capture"),
        new("column.propagate.source.type", RegexList, "", "Columns whose database type goes into the schema"),
        new("datatype.propagate.source.type", RegexList, "", "Types (schema.table.type) that go into the schema"),
        new("guardrail.collections.max", Int, "0", "Maximum captured tables; 0 for no limit") { Min = 0 },
        new("guardrail.collections.limit.action", Choice, "warn", "Action at the limit") { Choices = ["warn", "fail"] },
        new("snapshot.select.statement.overrides", List, "", "Tables with a custom SELECT for the initial snapshot"),
    ];

    private static IEnumerable<Property> Values() =>
    [
        new("decimal.handling.mode", Choice, "precise", "Representation of numeric and money")
        {
            Choices = ["precise", "double", "string"],
        },
        new("time.precision.mode", Choice, "adaptive", "Representation of dates and times")
        {
            Choices =
            [
                "adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds",
                "structured",
            ],
        },
        new("interval.handling.mode", Choice, "numeric", "Format of interval") { Choices = ["numeric", "string"] },
        new("hstore.handling.mode", Choice, "json", "Format of hstore") { Choices = ["json", "map"] },
        new("binary.handling.mode", Choice, "bytes", "Representation of bytea")
        {
            Choices = ["bytes", "base64", "base64-url-safe", "hex"],
        },
        new("money.fraction.digits", Int, "2", "Scale of money as a Decimal; if not set, at least the currency's")
        {
            Min = 0,
            Max = 18,
        },
        new("include.unknown.datatypes", Flag, "false", "Types without a mapping as bytes instead of text"),
        new("unavailable.value.placeholder", Text, "__debezium_unavailable_value",
            "Placeholder for unchanged TOASTed values; hex: introduces bytes"),
        new("row.state.include.list", RegexList, "", "Tables, as schema.table, whose latest rows are stored on disk, "
            + "so that events have the full old row and unchanged TOASTed values"),
        new("row.state.directory", Text, "", "Directory of the row state; must persist across restarts"),
        new("tombstones.on.delete", Flag, "true", "A delete is followed by a record with null value"),
        new("provide.transaction.metadata", Flag, "false", "Transaction boundaries in their own topic"),
        new("topic.transaction", Text, "transaction", "Last part of the transaction topic's name"),
        new("extended.headers.enabled", Flag, "true", "Context headers on each record"),
        new("key.converter", Choice, Converters[0], "Converter for record keys")
        {
            Choices = Converters,
            Instead = NoConverter,
        },
        new("value.converter", Choice, Converters[0], "Converter for record values")
        {
            Choices = Converters,
            Instead = NoConverter,
        },
        new("key.converter.schemas.enable", Flag, "true", "Include the schema in each key")
        {
            Aliases = ["key.converter.delegate.converter.type.schemas.enable"],
        },
        new("value.converter.schemas.enable", Flag, "true", "Include the schema in each value")
        {
            Aliases = ["value.converter.delegate.converter.type.schemas.enable"],
        },
        new("key.converter.replace.null.with.default", Flag, "true", "NULL in keys becomes the column's default"),
        new("value.converter.replace.null.with.default", Flag, "true", "NULL becomes the column's default"),
    ];

    private static IEnumerable<Property> Form() =>
    [
        new("schema.name.adjustment.mode", Choice, "none", "Adjust schema names for Avro") { Choices = Adjustments },
        new("field.name.adjustment.mode", Choice, "none", "Adjust field names for Avro") { Choices = Adjustments },
        new("header.converter", Choice, HeaderConverters[0], "Converter for headers") { Choices = HeaderConverters },
        new("header.converter.schemas.enable", Flag, "true", "Include the schema in each header, with JsonConverter"),
        new("header.converter.replace.null.with.default", Flag, "true", "NULL in headers becomes the default"),
        .. new[] { "key", "value", "header" }.Select(part => new Property($"{part}.converter.decimal.format", Choice,
            "BASE64", "Decimals as Base64 bytes or as JSON numbers") { Choices = ["BASE64", "NUMERIC"] }),
        .. new[] { "key", "value", "header" }.Select(part => new Property($"{part}.converter.encoding", Choice,
            "UTF-8", "Encoding of the StringConverter") { Choices = ["UTF-8", "UTF8"] }),
        new("transforms", List, "", "Names of transforms, in their order; see transforms.NAME.type"),
        new("post.processors", List, "", "Names of post-processors; see NAME.type"),
        new("predicates", List, "", "Names of predicates for transforms; see predicates.NAME.type"),
    ];

    private static IEnumerable<Property> Flow() =>
    [
        new("max.batch.size", Int, "2048", "Without effect: the producer makes its own batches") { Min = 1 },
        new("max.queue.size", Int, "100000", "Without effect: see max.queue.size.in.bytes") { Min = 1 },
        new("max.queue.size.in.bytes", Long, "16777216", "Bytes in flight; default if < 64 KiB") { Min = 0 },
        new("poll.interval.ms", Int, "500", "Without effect: changes are pushed by the server") { Min = 1 },
        new("heartbeat.interval.ms", Int, "0", "Interval of heartbeat records; 0 for none") { Min = 0 },
        new("heartbeat.action.query", Text, "", "SQL to run in the source with each heartbeat"),
        new("topic.heartbeat.name", Text, "", "Full name of the heartbeat topic"),
        new("topic.heartbeat.prefix", Text, "__debezium-heartbeat", "First part of the heartbeat topic's name"),
        new("event.processing.failure.handling.mode", Choice, "fail", "Action if a change cannot be converted")
        {
            Choices = ["fail", "warn", "skip", "ignore"],
        },
        new("errors.tolerance", Choice, "none", "all: a record on which a transform fails is left out")
        {
            Choices = ["none", "all"],
        },
        new("errors.max.retries", Int, "-1", "Retries of a retriable failure; -1 for no limit") { Min = -1 },
        new("errors.retry.delay.initial.ms", Int, "300", "Initial retry backoff") { Min = 1 },
        new("errors.retry.delay.max.ms", Int, "10000", "Maximum retry backoff") { Min = 1 },
        new("retriable.restart.connector.wait.ms", Int, "10000", "Without effect: see errors.retry.delay.*"),
    ];

    /// <summary>Properties that name Java classes. Only Debezium's default is supported.</summary>
    private static IEnumerable<Property> Classes() =>
    [
        Class("transaction.metadata.factory", "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory",
            "change the records of the transaction topic with transforms"),
        Class("sourceinfo.struct.maker", "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker",
            "change events with transforms"),
        Class("converters", "", "no Java class can run here: choose the form of values with decimal.handling.mode, "
            + "time.precision.mode, binary.handling.mode and the like, or change them with transforms"),
        Class("key.converter.delegate.converter.type", Converters[0], "events are JSON"),
        Class("value.converter.delegate.converter.type", Converters[0], "events are JSON"),
        Class("snapshot.query.mode", "select_all", "choose rows with snapshot.select.statement.overrides"),
    ];

    private static Property Class(string name, string value, string instead) =>
        new(name, Choice, value, "Only Debezium's default is supported") { Choices = [value], Instead = instead };
}
