using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.MySql.Config;

/// <summary>
/// The properties of MySQL's and MariaDB's JDBC drivers, which Debezium takes below database. and driver. Those about
/// TLS and the session are applied, those that would need the driver are refused, and the rest get a warning.
/// </summary>
internal static partial class DriverProperties
{
    private const string Utc = "TIMESTAMP values are read in UTC, and other times have no zone";
    private const string Login = "the server chooses the login method, and database.password is its password";

    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;
    private static readonly string[] SslModes = ["disabled", "preferred", "required", "verify_ca", "verify_identity"];
    private static readonly string[] Protocols = ["tlsVersions", "enabledTLSProtocols", "enabledSslProtocolSuites"];
    private static readonly string[] Zones = ["connectionTimeZone", "serverTimezone"];

    private static readonly string[] Applied =
    [
        "sslMode", "useSSL", "requireSSL", "verifyServerCertificate", "sessionVariables", "initSql", "timezone",
        "forceConnectionTimeZoneToSession", .. Protocols, .. Zones,
    ];

    private static readonly Dictionary<string, string> Stores = new(Names)
    {
        ["trustCertificateKeyStoreUrl"] = "database.ssl.truststore",
        ["trustStore"] = "database.ssl.truststore",
        ["serverSslCert"] = "database.ssl.truststore",
        ["trustCertificateKeyStorePassword"] = "database.ssl.truststore.password",
        ["trustStorePassword"] = "database.ssl.truststore.password",
        ["clientCertificateKeyStoreUrl"] = "database.ssl.keystore",
        ["keyStore"] = "database.ssl.keystore",
        ["clientCertificateKeyStorePassword"] = "database.ssl.keystore.password",
        ["keyStorePassword"] = "database.ssl.keystore.password",
    };

    /// <summary>Each has the values that change nothing; so does the empty value.</summary>
    private static readonly (string[] Names, string[] Harmless, string Remedy)[] Unsupported =
    [
        (["socksProxyHost", "localSocket", "localSocketAddress", "pipe", "namedPipePath", "dnsSrv", "socketFactory"],
            ["false", "com.mysql.cj.protocol.StandardSocketFactory"], "connect by TCP to database.hostname"),
        (["user", "password", "host", "port"], [], "use database.user, .password, .hostname and .port"),
        (["password1", "password2", "password3", "authenticationPlugins", "disabledAuthenticationPlugins",
            "restrictedAuth", "credentialType", "idTokenFile", "ociConfigFile", "servicePrincipalName"], [], Login),
        (["serverRSAPublicKeyFile"], [], "verify the server with database.ssl.mode=verify_ca"),
        (["tlsCiphersuites", "enabledSSLCipherSuites", "fipsCompliantJsse"], ["false"],
            "restrict the ciphers on the server, or in the system's TLS library"),
        (["keyPassword"], [], "protect the key with database.ssl.keystore.password"),
        (["maxRows"], ["-1", "0"], "choose rows with snapshot.select.statement.overrides"),
        (["padCharsWithSpace", "blobsAreStrings", "clobCharacterEncoding", "customCharsetMapping"], ["false"],
            "values have the type and the character set of their column"),
        (["propertiesTransform"], [], "Java classes cannot be loaded"),
    ];

    private static readonly HashSet<string> Harmless = new(ForeignProperties.Names("""
        allowLoadLocalInfile allowLoadLocalInfileInPath allowLocalInfile allowMultiQueries allowNanAndInf
        allowPublicKeyRetrieval allowReplicaDownConnections allowSourceDownConnections allowUrlInLocalInfile
        alwaysSendSetIsolation authenticationOpenidConnectCallbackHandler authenticationWebAuthnCallbackHandler
        autoClosePStmtStreams autocommit autoDeserialize autoGenerateTestcaseScript autoReconnect autoReconnectForPools
        autoSlowLog blankTableNameMeta blobSendChunkSize cacheCallableStmts cacheDefaultTimeZone cachePrepStmts
        cacheResultSetMetadata cacheServerConfiguration callableStmtCacheSize characterEncoding characterSetResults
        clientCertificateKeyStoreType clientInfoProvider clobberStreamingResults compensateOnDuplicateKeyUpdateCounts
        connectionAttributes connectionCollation connectionLifecycleInterceptors connectTimeout continueBatchOnError
        createDatabaseIfNotExist database databaseTerm defaultAuthenticationPlugin defaultFetchSize
        detectCustomCollations disablePipeline disableSslHostnameVerification disconnectOnExpiredPasswords
        dontCheckOnDuplicateKeyUpdateInSQL dontTrackOpenResources dumpQueriesOnException elideSetAutoCommits
        emptyStringsConvertToZero emulateLocators emulateUnsupportedPstmts enableEscapeProcessing enablePacketDebug
        enableQueryTimeouts exceptionInterceptors explainSlowQueries failOverReadOnly fallbackToSystemKeyStore
        fallbackToSystemTrustStore functionsNeverReturnBlobs galeraAllowedState gatherPerfMetrics
        generateSimpleParameterMetadata geometryDefaultType getProceduresReturnsFunctions ha.enableJMX
        ha.loadBalanceStrategy holdResultsOpenOverStatementClose ignoreNonTxTables
        includeInnodbStatusInDeadlockExceptions includeThreadDumpInDeadlockExceptions
        includeThreadNamesAsStatementComment initialTimeout interactiveClient jdbcCompliantTruncation
        KeyManagerFactoryProvider keyStoreProvider keyStoreType largeRowSizeThreshold ldapServerHostname
        loadBalanceAutoCommitStatementRegex loadBalanceAutoCommitStatementThreshold loadBalanceBlocklistTimeout
        loadBalanceConnectionGroup loadBalanceExceptionChecker loadBalanceHostRemovalGracePeriod loadBalancePingTimeout
        loadBalanceSQLExceptionSubclassFailover loadBalanceSQLStateFailover loadBalanceValidateConnectionOnSwapServer
        locatorFetchBufferSize logger logSlowQueries logXaCommands maintainTimeStats maxAllowedPacket maxByteArrayAsHex
        maxIdleTime maxPoolSize maxQuerySizeToLog maxReconnects metadataCacheSize minPoolSize
        netTimeoutForStreamingResults noAccessToProcedureBodies noDatetimeStringSync nullCatalogMeansCurrent
        nullDatabaseMeansCurrent nullNamePatternMatchesAll ociConfigProfile oldModeNoPrecisionTimestamp openTelemetry
        overrideSupportsIntegrityEnhancementFacility packetDebugBufferSize paranoid parseInfoCacheFactory
        passwordCharacterEncoding pedantic permitNoResults permitRedirect pinGlobalTxToPhysicalConnection pool poolName
        poolValidMinDelay populateInsertRowWithDefaultValues prepStmtCacheSize prepStmtCacheSqlLimit preserveInstants
        processEscapeCodesForPrepStmts profilerEventHandler profileSQL queriesBeforeRetrySource queryInfoCacheFactory
        queryInterceptors queryTimeoutKillsConnection readFromSourceWhenNoReplicas readOnlyPropagatesToServer
        reconnectAtTxEnd registerJmxPool replicationConnectionGroup reportMetricsIntervalMillis resourceId
        resultSetSizeThreshold retriesAllDown returnMultiValuesGeneratedIds rewriteBatchedStatements
        rollbackOnPooledClose scrollTolerantForwardOnly secondsBeforeRetrySource selfDestructOnPingMaxOperations
        selfDestructOnPingSecondsLifetime sendFractionalSeconds sendFractionalSecondsForTime serverAffinityOrder
        serverConfigCacheFactory slowQueryThresholdMillis slowQueryThresholdNanos socketTimeout socksProxyPort
        socksProxyRemoteDns sslContextProvider strictUpdates tcpAbortiveClose tcpKeepAlive tcpKeepCount tcpKeepIdle
        tcpKeepInterval tcpNoDelay tcpRcvBuf tcpSndBuf tcpTrafficClass tinyInt1isBit tlsSocketType traceProtocol
        trackSessionState transactionIsolation transactionReplay transactionReplaySize transformedBitIsBoolean
        treatMysqlDatetimeAsTimestamp treatUtilDateAsTimestamp trustCertificateKeyStoreType trustManagerFactoryProvider
        trustServerCertificate trustStoreType ultraDevHack useAffectedRows useBulkStmts useBulkStmtsForInserts
        useCatalogTerm useColumnNamesInFindColumn useCompression useConfigs useCursorFetch useHostsInPrivileges
        useInformationSchema useJDBCCompliantTimezoneShift useLegacyDatetimeCode useLocalSessionState
        useLocalTransactionState useMysqlMetadata useNanosForElapsedTime useOldAliasMetadataBehavior
        useOnlyServerErrorMessages useReadAheadInput useResetConnection useServerPrepStmts useStreamLengthsInPrepStmts
        useTimezone useUnbufferedInput useUnicode useUsageAdvisor uuidAsString yearIsDateType zeroDateTimeBehavior
        """), Names);

    public static bool IsKnown(string key) => NameOf(key) is { } name && (Harmless.Contains(name)
        || Applied.Contains(name, Names) || Stores.ContainsKey(name)
        || name.StartsWith("xdevapi.", StringComparison.Ordinal)
        || Unsupported.Any(group => group.Names.Contains(name, Names)));

    /// <summary>Sets the database.ssl properties that the driver's ask for, and reports the others.</summary>
    public static void Derive(Dictionary<string, string> values, ConfigReport report)
    {
        foreach (var key in values.Keys.Where(IsOfDriver).ToList())
        {
            var (name, value) = (NameOf(key)!, values[key].Trim());
            var refused = Array.Find(Unsupported, group => group.Names.Contains(name, Names));
            if (value.Length > 0 && refused.Names is not null && !refused.Harmless.Contains(value, Names))
                report.Add(key, null, $"is a JDBC driver's property that is not supported; {refused.Remedy}");
            else if (Apply(key, value, values, report) is { } remark)
                report.Warn(key, remark);
        }
    }

    /// <summary>The allowed versions of TLS, such as TLSv1.3; empty for any.</summary>
    public static string[] TlsVersions(IReadOnlyDictionary<string, string> values) =>
        [.. Find(values, Protocols).Value.Split(',', ';', ' ').Where(it => it is "TLSv1.2" or "TLSv1.3")];

    /// <summary>The statements with which a session begins, each with the property that gives it.</summary>
    public static IEnumerable<(string Property, string Sql)> SessionStatements(ConnectorConfig config)
    {
        if (ForcedZone(config.All) is ({ } property, var zone))
            yield return (property, $"SET time_zone = '{zone.Replace("'", "''", StringComparison.Ordinal)}'");
        if (Find(config.All, "sessionVariables") is ({ } key, var variables))
            yield return (key, $"SET {WithCommas(variables)}");
        if (Find(config.All, "initSql") is ({ } initial, var sql))
            yield return (initial, sql);
        foreach (var statement in Statement().Matches(config[MySqlProperties.InitialStatements])
            .Select(it => it.Value.Replace(";;", ";", StringComparison.Ordinal).Trim()).Where(it => it.Length > 0))
            yield return (MySqlProperties.InitialStatements, statement);
    }

    private static string WithCommas(string variables) =>
        Separator().Replace(variables, it => it.Value == ";" ? "," : it.Value).Trim(',');

    private static string? NameOf(string key) => key.Split('.', 2) is ["database" or "driver", var name] ? name : null;

    private static bool IsOfDriver(string key) =>
        IsKnown(key) && key is not ("database.user" or "database.password" or "database.port");

    /// <summary>A property that has a value, by any of its names. As in Debezium, driver. overrides database.</summary>
    private static (string? Key, string Value) Find(
        IReadOnlyDictionary<string, string> values, params string[] names) =>
        values.Where(it => names.Contains(NameOf(it.Key), Names) && it.Value.Trim().Length > 0)
            .OrderByDescending(it => it.Key, StringComparer.Ordinal)
            .Select(it => ((string?)it.Key, it.Value.Trim())).FirstOrDefault((null, ""));

    /// <summary>Returns the warning for the property; null if it has its effect.</summary>
    private static string? Apply(string key, string value, Dictionary<string, string> values, ConfigReport report)
    {
        var name = NameOf(key)!;
        if (value.Length > 0 && Stores.TryGetValue(name, out var store))
        {
            if (values[store].Length > 0)
                return $"{store} replaces it";
            values[store] = store.EndsWith("password", StringComparison.Ordinal) ? value : PathOf(value);
            return $"it is read as {store}";
        }
        if (value.Length > 0 && ModeOf(name, value, values) is { } mode)
        {
            if (!SslModes.Contains(mode))
                report.Add(key, value, $"must be one of {string.Join(", ", SslModes)}");
            if (Array.IndexOf(SslModes, mode) <= Array.IndexOf(SslModes,
                ServerList.SslModeOf(values[MySqlProperties.SslMode])))
                return "database.ssl.mode decides";
            values[MySqlProperties.SslMode] = mode;
            return $"it is read as database.ssl.mode={mode}";
        }
        if (value.Length > 0 && Protocols.Contains(name, Names) && TlsVersions(values).Length == 0)
            report.Add(key, value, "must include TLSv1.2 or TLSv1.3");
        var (forcing, zone) = ForcedZone(values);
        if (key == forcing && zone is ("LOCAL" or "auto"))
            report.Add(key, value, "stands for the zone of a Java process; give the zone's name or offset");
        var isAboutZone = Zones.Append("timezone").Append("forceConnectionTimeZoneToSession").Contains(name, Names);
        return isAboutZone ? (forcing is null ? Utc : null)
            : Applied.Contains(name, Names) ? null : "it is for the JDBC driver";
    }

    /// <summary>The mode of TLS that a property asks for; null if it is about something else.</summary>
    private static string? ModeOf(string name, string value, IReadOnlyDictionary<string, string> values)
    {
        var useSsl = Find(values, "useSSL");
        var isOn = IsTrue(value) && (useSsl.Key is null || IsTrue(useSsl.Value));
        return name.ToLowerInvariant() switch
        {
            "sslmode" => ServerList.SslModeOf(value.ToLowerInvariant()),
            "usessl" => isOn ? "preferred" : "disabled",
            "requiressl" => isOn ? "required" : "disabled",
            "verifyservercertificate" => isOn ? "verify_ca" : "disabled",
            _ => null,
        };
    }

    /// <summary>Java writes file:/a and file:a beside file:///a, and <see cref="Uri"/> refuses the first two.</summary>
    private static string PathOf(string store) =>
        FileScheme().IsMatch(store) ? Uri.UnescapeDataString(FileScheme().Replace(store, "")) : store;

    private static bool IsTrue(string value) => value.ToLowerInvariant() is "true" or "yes" or "1";

    /// <summary>
    /// The zone that the driver would give its sessions. The servers know Java's offsets without GMT.
    /// </summary>
    private static (string? Key, string Zone) ForcedZone(IReadOnlyDictionary<string, string> values)
    {
        var (key, zone) = IsTrue(Find(values, "forceConnectionTimeZoneToSession").Value)
            ? Find(values, Zones) : Find(values, "timezone");
        if (key is null || zone is "SERVER" or "disable" or "disabled")
            return (null, "");
        return Offset().Match(zone) is not { Success: true, Groups: var parts } ? (key, zone)
            : (key, $"{(parts["h"].Success ? parts["h"].Value : "+00")}:{parts["m"].Value.PadLeft(2, '0')}");
    }

    [GeneratedRegex("^file:(//(localhost)?(?=/))?")]
    private static partial Regex FileScheme();

    [GeneratedRegex(@"^(Z|(GMT|UTC)?((?<h>[+-]\d\d?)(:?(?<m>\d\d))?)?)$")]
    private static partial Regex Offset();

    /// <summary>A semicolon, or a quoted text that may contain one.</summary>
    [GeneratedRegex("'[^']*'|\"[^\"]*\"|;")]
    private static partial Regex Separator();

    /// <summary>Two semicolons stand for one inside a statement.</summary>
    [GeneratedRegex("(;;|[^;])+")]
    private static partial Regex Statement();
}
