using Millrace.Connect.Cdc.Config;
using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Connect.Postgres.Config;

/// <summary>The table of the PostgreSQL connector's properties, with Debezium's names.</summary>
internal static class PostgresProperties
{
    /// <summary>The properties that only this connector has, or has with a meaning of its own.</summary>
    public static IEnumerable<ConfigDefinition> Own =>
        [.. Database(), .. SlotAndPublication(), .. Filters(), .. Values(), .. Others()];

    private static IEnumerable<ConfigDefinition> Database() =>
    [
        new("database.hostname", ConfigType.String, null,
            "Host or socket directory; from a list (a,b:5433) the primary is used")
        {
            Required = true,
        },
        new("database.port", ConfigType.Int, "5432", "Port of the PostgreSQL server", Between(1, 65535)),
        new("database.user", ConfigType.String, null, "User with LOGIN, REPLICATION and SELECT on the tables")
        {
            Required = true,
        },
        new("database.password", ConfigType.Password, "", "Password of the user"),
        new("database.dbname", ConfigType.String, null, "Database to capture") { Required = true },
        new("database.sslmode", ConfigType.String, "prefer", "TLS to the server, as with libpq",
            Among("disable", "allow", "prefer", "require", "verify-ca", "verify-full")),
        new("database.sslrootcert", ConfigType.String, "",
            "File of certificates (PEM or DER) to verify the server with"),
        new("database.sslcert", ConfigType.String, "", "File of the client certificate and its chain, for mutual TLS"),
        new("database.sslkey", ConfigType.String, "", "File of the client's private key (PEM, DER, PKCS12 or JKS)"),
        new("database.sslpassword", ConfigType.Password, "", "Password of database.sslkey"),
        new("database.channelBinding", ConfigType.String, "prefer", "Binds SCRAM to the TLS connection, as with libpq",
            Among("disable", "prefer", "require")),
        new("database.requireAuth", ConfigType.List, "",
            "Authentication methods that the server may use: none, password, md5, "
            + "scram-sha-256; or, each after a '!', those that it may not"),
        new("database.receive.timeout.ms", ConfigType.Int, "-1",
            "Reconnect when the server is silent for this long; 0 for never, "
            + "-1 for wal_sender_timeout but at least 60 s", AtLeast(-1)),
        new("database.initial.statements", ConfigType.String, "", "SQL to run at the start of each snapshot session"),
        new("database.query.timeout.ms", ConfigType.Int, "600000", "Timeout of a catalog query", AtLeast(0)),
        new("database.tcpKeepAlive", ConfigType.Boolean, "true", "TCP keep-alive probes on the connections"),
    ];

    private static IEnumerable<ConfigDefinition> SlotAndPublication() =>
    [
        new("plugin.name", ConfigType.String, "pgoutput", "Always pgoutput, which every server has",
            Among("pgoutput", "decoderbufs")),
        new("slot.name", ConfigType.String, "debezium", "Name of the replication slot"),
        new("slot.failover", ConfigType.Boolean, "false", "Synchronize the slot to standbys (PostgreSQL 17 and later)"),
        new("slot.stream.params", ConfigType.String, "", "Further options of pgoutput for the stream: origin=none;..."),
        new("slot.drop.on.stop", ConfigType.Boolean, "false", "Drop the slot on clean shutdown (for tests only)"),
        new("slot.max.retries", ConfigType.Int, "6",
            "Without effect: a slot that is active elsewhere is retried indefinitely"),
        new("slot.retry.delay.ms", ConfigType.Int, "10000", "Without effect: see errors.retry.delay.*", AtLeast(0)),
        new("publication.name", ConfigType.String, "dbz_publication", "Name of the publication"),
        new("publication.autocreate.mode", ConfigType.String, "filtered",
            "How the publication is created; tables are dropped from it only if filtered is set explicitly",
            Among("filtered", "disabled", "all_tables", "no_tables")),
        new("replica.identity.autoset.values", ConfigType.String, "",
            "Replica identities to set: schema.table:FULL,..."),
        new("publish.via.partition.root", ConfigType.Boolean, "false",
            "Publish partitions' changes under the root table's name"),
        new("snapshot.mode", ConfigType.String, "initial", "When to take an initial snapshot")
        {
            Rule = Among(
                "initial", "always", "initial_only", "no_data", "when_needed", SnapshotProperties.ByConfiguration),
        },
        new("snapshot.fetch.size", ConfigType.Int, "10240", "Without effect: snapshots use COPY", AtLeast(1)),
        new("gap.check.interval.ms", ConfigType.Int, "10000",
            "Interval of checks for publication changes and new tables", AtLeast(100)),
        new("streaming.spool.directory", ConfigType.String, "",
            "Directory where large transactions are spooled until they commit; "
            + "the system's temporary directory if empty"),
        new("lsn.flush.mode", ConfigType.String, "connector", "manual: the connector never advances the slot",
            Among("connector", "manual", "connector_and_driver")),
        new("flush.lsn.source", ConfigType.Boolean, "true", "false means lsn.flush.mode=manual"),
        new("xmin.fetch.interval.ms", ConfigType.Int, "0",
            "Refresh interval of source.xmin, the slot's catalog_xmin; 0 disables", AtLeast(0)),
        new("status.update.interval.ms", ConfigType.Int, "10000", "Interval of status messages to the server",
            AtLeast(100)),
    ];

    private static IEnumerable<ConfigDefinition> Filters() =>
    [
        new("schema.include.list", ConfigType.List, "", "Schemas to capture"),
        new("schema.exclude.list", ConfigType.List, "", "Schemas not to capture"),
        new("skip.messages.without.change", ConfigType.Boolean, "false",
            "Leave out updates that change no captured column (needs REPLICA IDENTITY FULL, or "
                + "row.state.include.list)"),
        new("message.prefix.include.list", ConfigType.List, "", "Prefixes of logical messages to capture"),
        new("message.prefix.exclude.list", ConfigType.List, "", "Prefixes of logical messages not to capture"),
    ];

    private static IEnumerable<ConfigDefinition> Values() =>
    [
        new("decimal.handling.mode", ConfigType.String, "precise", "Representation of numeric and money",
            Among("precise", "double", "string")),
        new("time.precision.mode", ConfigType.String, "adaptive", "Representation of dates and times")
        {
            Rule = Among(
                "adaptive", "adaptive_time_microseconds", "connect", "isostring", "microseconds", "nanoseconds",
                "structured"),
        },
        new("interval.handling.mode", ConfigType.String, "numeric", "Format of interval", Among("numeric", "string")),
        new("hstore.handling.mode", ConfigType.String, "json", "Format of hstore", Among("json", "map")),
        new("binary.handling.mode", ConfigType.String, "bytes", "Representation of bytea",
            Among("bytes", "base64", "base64-url-safe", "hex")),
        new("money.fraction.digits", ConfigType.Int, "2",
            "Scale of money as a Decimal; if not set, at least the currency's", Between(0, 18)),
        new("include.unknown.datatypes", ConfigType.Boolean, "false",
            "Types without a mapping as bytes instead of text"),
        new("unavailable.value.placeholder", ConfigType.String, "__debezium_unavailable_value",
            "Placeholder for unchanged TOASTed values; hex: introduces bytes"),
        new("row.state.include.list", ConfigType.List, "",
            "Tables, as schema.table, whose latest rows are stored on disk, "
            + "so that events have the full old row and unchanged TOASTed values"),
        new("row.state.directory", ConfigType.String, "", "Directory of the row state; must persist across restarts"),
    ];

    private static IEnumerable<ConfigDefinition> Others() =>
    [
        new("post.processors", ConfigType.List, "", "Names of post-processors; see NAME.type"),
        new("poll.interval.ms", ConfigType.Int, "500", "Without effect: changes are pushed by the server", AtLeast(1)),
        new("snapshot.locking.mode", ConfigType.String, "none", "Without effect: snapshots take locks only against DDL",
            Among("none", "shared", "minimal", "minimal_percona", "extended", "exclusive")),
        CaptureProperties.Class("sourceinfo.struct.maker",
            "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker",
            "change events with transforms"),
    ];
}
