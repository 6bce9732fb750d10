using Millrace.Connect.Config;
using static Millrace.Connect.Cdc.Config.ForeignProperties;

namespace Millrace.Connect.Postgres.Config;

/// <summary>Properties that have no effect on PostgreSQL, besides those that have none on any source.</summary>
internal static class PostgresLeftovers
{
    private const string SelfDescribing = "the replication stream describes its tables";

    /// <summary>Debezium's properties for PostgreSQL.</summary>
    public static readonly OriginalProperties Original = OriginalProperties.None
        .Harmless("slot creation has no timeout and logs the transactions it waits for", "create.slot.command.timeout")
        .Harmless("a connector reads the one database of database.dbname", "database.exclude.list",
            "database.include.list", "multi.partition.mode")
        .Harmless("database.sslmode controls certificate verification", "database.sslfactory")
        .Harmless("it is for the Java driver", "driver.*")
        .Harmless("every PostgreSQL value can be converted", "event.converting.failure.handling.mode")
        .Harmless(SelfDescribing, "include.schema.changes", "schema.history.internal.*", "schema.refresh.mode")
        .Harmless("PostgreSQL events have no comments", "include.schema.comments")
        .Harmless("the connector does not wait for LSN flushes", "lsn.flush.timeout.action", "lsn.flush.timeout.ms")
        .Harmless("the stored position is used; gap.policy applies if the slot is ahead", "offset.mismatch.strategy")
        .Harmless("the stream always begins at the stored position", "slot.seek.to.known.offset.on.start")
        .Harmless("the initial snapshot waits for no lock that blocks writers", "snapshot.lock.timeout.ms");

    private static readonly string[] OfDriver = Names("""
        ApplicationName adaptiveFetch adaptiveFetchMaximum adaptiveFetchMinimum allowEncodingChanges
        assumeMinServerVersion autosave binaryTransfer binaryTransferDisable binaryTransferEnable cancelSignalTimeout
        classLoaderStrategy cleanupSavepoints connectExecutor connectExecutorArg connectTimeout
        convertBooleanToNumeric currentSchema databaseMetadataCacheFields databaseMetadataCacheFieldsMiB
        defaultRowFetchSize disableColumnSanitiser escapeSyntaxCallMode flushCacheOnDdl groupStartupParameters
        gssResponseTimeout gssUseDefaultCreds gsslib hideUnprivilegedObjects hostRecheckSeconds jaasApplicationName
        jaasLogin kerberosServerName loadBalanceHosts localSocketAddress logServerErrorDetail logUnclosedConnections
        loggerFile loggerLevel loginTimeout maxResultBuffer maxSendBufferSize pemKeyAlgorithm preferQueryMode
        prepareThreshold preparedStatementCacheQueries preparedStatementCacheSizeMiB protocolVersion queryTimeout
        quoteReturningIdentifiers reWriteBatchedInserts reWriteBatchedInsertsSize readOnly readOnlyMode
        receiveBufferSize replication scramMaxIterations sendBufferSize service socketFactoryArg socketTimeout
        sslNegotiation sslResponseTimeout sslfactoryarg sspiServiceClass
        stringtype targetServerType tcpNoDelay unknownLength useSpnego xmlFactoryFactory
        """);

    /// <summary>Names from other connectors and the JDBC driver.</summary>
    public static IReadOnlyList<(string Reason, string[] Names)> Foreign =>
    [
        ("PostgreSQL logical replication needs no schema history", Names("""
            database.history database.history.* schema.history schema.history.* ddl.parser.mode
            inconsistent.schema.handling.mode
            """)),
        ("it is for another of Debezium's connectors", Names("""
            database.server.id database.server.id.offset database.whitelist database.blacklist database.names
            database.instance database.applicationIntent database.trustServerCertificate database.pdb.name
            database.schema database.cdcschema database.url database.protocol database.jdbc.driver
            database.out.server.name database.connection.adapter database.oracle.version
            database.tablename.case.insensitive database.allowPublicKeyRetrieval database.connectionTimeZone
            database.serverTimezone database.server.timezone database.characterEncoding database.useUnicode
            database.zeroDateTimeBehavior database.autoReconnect database.verifyServerCertificate
            database.integratedSecurity database.ssl.keystore.password database.ssl.truststore.password
            bigint.unsigned.handling.mode binlog.buffer.size capture.* connect.* cursor.* data.query.mode
            enable.time.adjuster event.deserialization.failure.handling.mode field.renames filters.match.mode gtid.*
            include.query incremental.snapshot.option.recompile initial.sync.max.threads lob.enabled log.mining.*
            max.iteration.transactions min.row.count.to.stream.results mongodb.* openlogreplicator.* rac.nodes
            archive.* snapshot.database.errors.max.retries snapshot.new.tables source.timestamp.mode
            streaming.fetch.size streaming.lsn.optimization use.nongraceful.disconnect vitess.* cassandra.*
            gcp.spanner.* cdc.*
            """)),
        ("it is for the JDBC driver", [.. OfDriver.Select(name => "database." + name)]),
    ];
}
