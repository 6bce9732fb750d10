using System.Globalization;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>Reads one database's tables, capture instances and range of LSNs. Owned by one task.</summary>
internal sealed class DatabaseCatalog(Session session, string database)
{
    /// <summary>On Azure SQL Database, DB_ID() can differ from the database_id of sys.databases.</summary>
    private const string StateSql = """
        SELECT is_cdc_enabled, snapshot_isolation_state, USER_NAME(), HAS_PERMS_BY_NAME('cdc', 'SCHEMA', 'SELECT'),
          name, is_read_committed_snapshot_on, SERVERPROPERTY('EngineEdition'),
          COLLATIONPROPERTY(collation_name, 'CodePage'), HAS_PERMS_BY_NAME(NULL, 'DATABASE', 'VIEW DEFINITION')
            | HAS_PERMS_BY_NAME(NULL, 'DATABASE', 'ALTER ANY SECURITY POLICY')
        FROM sys.databases WHERE name = DB_NAME()
        """;

    private const string AzureSqlEdition = "5";

    private const string TextLimitSql =
        "SELECT value_in_use FROM sys.configurations WHERE name = 'max text repl size (B)'";

    private const int DefaultTextLimit = 65_536;

    private const string TablesSql = """
        SELECT t.object_id, SCHEMA_NAME(t.schema_id), t.name, t.is_tracked_by_cdc,
          (SELECT SUM(p.rows) FROM sys.partitions AS p WHERE p.object_id = t.object_id AND p.index_id < 2),
          (SELECT SUM(a.used_pages) * 8192 FROM sys.partitions AS p
            JOIN sys.allocation_units AS a ON a.container_id = p.partition_id WHERE p.object_id = t.object_id),
          HAS_PERMS_BY_NAME(QUOTENAME(SCHEMA_NAME(t.schema_id)) + '.' + QUOTENAME(t.name), 'OBJECT', 'SELECT'),
          (SELECT COUNT(*) FROM sys.columns AS c WHERE c.object_id = t.object_id
            AND (c.max_length = -1 OR TYPE_NAME(c.system_type_id) IN ('text', 'ntext', 'image')))
        FROM sys.tables AS t WHERE t.is_ms_shipped = 0 AND SCHEMA_NAME(t.schema_id) <> 'cdc'
        """;

    /// <summary>The primary key first, then the unique indexes over NOT NULL columns.</summary>
    private const string KeysSql = """
        SELECT i.object_id, i.index_id, k.column_id, COL_NAME(k.object_id, k.column_id), k.is_descending_key,
          k.partition_ordinal
        FROM sys.indexes AS i JOIN sys.index_columns AS k ON k.object_id = i.object_id AND k.index_id = i.index_id
        WHERE i.is_unique = 1 AND i.has_filter = 0 AND i.is_disabled = 0 AND k.key_ordinal > 0
          AND OBJECTPROPERTY(i.object_id, 'IsUserTable') = 1 AND NOT EXISTS (
            SELECT 1 FROM sys.index_columns AS n
            JOIN sys.columns AS c ON c.object_id = n.object_id AND c.column_id = n.column_id
            WHERE n.object_id = i.object_id AND n.index_id = i.index_id AND n.key_ordinal > 0 AND c.is_nullable = 1)
        ORDER BY i.object_id, i.is_primary_key DESC, i.index_id, k.key_ordinal
        """;

    /// <summary>
    /// The dates change with any DDL, so the same rows mean the same columns. Grants and security policies change no
    /// date. sys.tables lacks the tables on which the user has no permission.
    /// </summary>
    private const string InstancesSql = """
        SELECT i.object_id, i.start_lsn, i.capture_instance, i.source_object_id, SCHEMA_NAME(s.schema_id), s.name,
          s.modify_date, c.modify_date, CASE WHEN i.partition_switch = 1 AND EXISTS (SELECT 1 FROM sys.partitions AS p
            WHERE p.object_id = i.source_object_id AND p.partition_number > 1) THEN 1 ELSE 0 END,
          HAS_PERMS_BY_NAME(NULL, 'DATABASE', 'UNMASK'), (SELECT COUNT(*) FROM sys.security_predicates AS f
            JOIN sys.security_policies AS y ON y.object_id = f.object_id
            WHERE f.target_object_id = i.source_object_id AND f.predicate_type_desc = 'FILTER' AND y.is_enabled = 1)
        FROM cdc.change_tables AS i LEFT JOIN sys.tables AS s ON s.object_id = i.source_object_id
        LEFT JOIN sys.tables AS c ON c.object_id = i.object_id
        WHERE i.start_lsn IS NOT NULL ORDER BY i.source_object_id, i.create_date, i.object_id
        """;

    /// <summary>
    /// The built-in types have IDs below 256. The system type of a vector is varbinary, and that of a CLR type 240.
    /// Before SQL Server 2022, UNMASK is no permission of a column, and its test gives NULL.
    /// </summary>
    private const string ColumnsSql = """
        SELECT k.object_id, k.column_name, CASE WHEN c.user_type_id < 256 THEN TYPE_NAME(c.user_type_id)
            WHEN c.system_type_id = 240 THEN 'assembly' ELSE TYPE_NAME(c.system_type_id) END,
          k.column_ordinal, s.name, c.max_length, c.precision, c.scale, s.is_nullable,
          OBJECT_DEFINITION(s.default_object_id), s.collation_name, k.column_id,
          COLLATIONPROPERTY(s.collation_name, 'CodePage'), s.is_masked,
          HAS_PERMS_BY_NAME(QUOTENAME(OBJECT_SCHEMA_NAME(s.object_id)) + '.' + QUOTENAME(OBJECT_NAME(s.object_id)),
            'OBJECT', 'UNMASK', s.name, 'COLUMN')
        FROM cdc.captured_columns AS k JOIN cdc.change_tables AS i ON i.object_id = k.object_id
        JOIN sys.columns AS c ON c.object_id = k.object_id AND c.name = k.column_name COLLATE CATALOG_DEFAULT
        LEFT JOIN sys.columns AS s ON s.object_id = i.source_object_id AND s.column_id = k.column_id
        WHERE ISNULL(k.is_computed, 0) = 0 ORDER BY k.object_id, k.column_ordinal
        """;

    private const string SourceColumnsSql = """
        SELECT c.object_id, c.name, c.is_computed
        FROM sys.columns AS c JOIN sys.tables AS t ON t.object_id = c.object_id
        WHERE t.is_tracked_by_cdc = 1 AND c.is_column_set = 0 ORDER BY c.object_id, c.column_id
        """;

    private const string CommitTime = "CONVERT(varchar(23), tran_end_time, 126)";

    private const string LogSql = $"""
        SELECT TOP (1) start_lsn, DATEDIFF(second, tran_end_time, GETDATE()),
          (SELECT MIN(start_lsn) FROM cdc.lsn_time_mapping), {CommitTime}
        FROM cdc.lsn_time_mapping ORDER BY start_lsn DESC
        """;

    /// <summary>Session 0 is the sum of the others. Scans that find nothing are counted in one session.</summary>
    private const string ScanSql = """
        SELECT TOP (1) session_id, empty_scan_count FROM sys.dm_cdc_log_scan_sessions
        WHERE session_id > 0 AND end_time IS NOT NULL ORDER BY session_id DESC
        """;

    private List<string?[]> _described = [];
    private IReadOnlyList<CaptureInstance> _instances = [];

    public string Name => database;

    /// <summary>The capture instances whose tables the user may not see, as of <see cref="InstancesAsync"/>.</summary>
    public IReadOnlyList<string> HiddenInstances { get; private set; } = [];

    public async Task<DatabaseState> StateAsync(CancellationToken cancellation)
    {
        var row = (await QueryAsync(StateSql, cancellation))[0];
        return new DatabaseState(row[0] == "1", row[1] == "1", row[2]!, row[3] == "1", row[4]!)
        {
            AlwaysReadsVersions = row[5] == "1",
            IsAzureSql = row[6] == AzureSqlEdition,
            CodePage = row[7],
            SeesPolicies = row[8] == "1",
        };
    }

    /// <summary>
    /// The bytes that one statement may write into a captured column; null without a limit. A server that does not
    /// show the option counts as having its default.
    /// </summary>
    public async Task<long?> TextLimitAsync(CancellationToken cancellation)
    {
        try
        {
            var rows = await QueryAsync(TextLimitSql, cancellation);
            var limit = rows is [[var bytes]] ? Number(bytes) : DefaultTextLimit;
            return limit is -1 or int.MaxValue ? null : limit;
        }
        catch (SqlServerException error) when (!error.IsTransient)
        {
            return DefaultTextLimit;
        }
    }

    /// <summary>The LSNs that the change tables cover; null before the capture job's first run.</summary>
    public async Task<LogRange?> LogAsync(CancellationToken cancellation) =>
        await QueryAsync(LogSql, cancellation) is [var row]
            ? new LogRange(Lsn.Parse(row[2]), Lsn.Parse(row[0]), Number(row[1]), row[3] ?? "") : null;

    /// <summary>Identifies the capture job's last whole scan; null if the server does not show it.</summary>
    public async Task<string?> LastScanAsync(CancellationToken cancellation)
    {
        try
        {
            return await QueryAsync(ScanSql, cancellation) is [var row] ? $"{row[0]} {row[1]}" : null;
        }
        catch (SqlServerException error) when (!error.IsTransient)
        {
            return null; // The user lacks VIEW DATABASE STATE.
        }
    }

    /// <summary>Whether a commit is missing although the cleanup job has not reached it.</summary>
    public async Task<bool> LacksAsync(HistoryMark mark, CancellationToken cancellation)
    {
        var sql = $"SELECT {CommitTime} FROM cdc.lsn_time_mapping WHERE start_lsn = {mark.Commit.Literal}";
        if (await QueryAsync(sql, cancellation) is [var row])
            return (row[0] ?? "") != mark.Time;
        return await LogAsync(cancellation) is { } log && log.First < mark.Commit;
    }

    /// <summary>Every table. One with a capture instance has the columns and the key of its newest one.</summary>
    public async Task<List<ListedTable>> TablesAsync(CancellationToken cancellation)
    {
        var instances = await StateAsync(cancellation) is { IsEnabled: true, MayReadChanges: true }
            ? await InstancesAsync(cancellation) : [];
        var newest = instances.Where(instance => instance.End is null).ToDictionary(it => it.Table.FullName);
        var keys = await KeysAsync(cancellation);
        var columns = (await QueryAsync(SourceColumnsSql, cancellation))
            .ToLookup(row => (Table: row[0], IsComputed: row[2] == "1"), row => row[1]!);
        return (await QueryAsync(TablesSql, cancellation)).ConvertAll(row =>
        {
            var table = new SourceTable(row[1]!, row[2]!)
            {
                Database = database,
                Key = [.. keys.GetValueOrDefault(row[0]!, []).Select(key => key.Name)],
                IsUnlogged = row[3] != "1",
            };
            var instance = newest.GetValueOrDefault(table.FullName);
            var captured = (instance?.Columns ?? []).Select(column => column.SourceName ?? "");
            table = (instance?.Table ?? table) with
            {
                Rows = row[4] is null ? null : Number(row[4]),
                Bytes = Number(row[5]),
                Uncaptured = [.. columns[(row[0], IsComputed: false)].Except(captured)],
            };
            return new ListedTable(table, instance, row[6] == "1", [.. columns[(row[0], IsComputed: true)]])
            {
                HasLargeColumns = instance?.Columns.Any(column => column.IsLob) ?? Number(row[7]) > 0,
            };
        });
    }

    /// <summary>The capture instances, each table's in their order. Unchanged ones are the same objects.</summary>
    public async Task<IReadOnlyList<CaptureInstance>> InstancesAsync(CancellationToken cancellation)
    {
        var rows = await QueryAsync(InstancesSql, cancellation);
        HiddenInstances = [.. rows.Where(row => row[5] is null).Select(row => row[2]!)];
        rows.RemoveAll(row => row[5] is null);
        if (rows.Count == _described.Count && rows.Zip(_described).All(pair => pair.First.SequenceEqual(pair.Second)))
            return _instances;
        var columns = (await QueryAsync(ColumnsSql, cancellation)).ToLookup(row => row[0]);
        var keys = await KeysAsync(cancellation);
        var instances = rows.Select((row, index) =>
        {
            var (own, key) = (columns[row[0]].ToList(), keys.GetValueOrDefault(row[3]!, []));
            var table = new SourceTable(row[4]!, row[5]!)
            {
                Database = database,
                Columns = own.ConvertAll(column => column[1]!),
                NullableWithDefault = [.. own.Select(ColumnOf)
                    .Where(it => it is { NotNull: false, Default: not (null or "(NULL)") }).Select(it => it.Name)],
                Key = key.ConvertAll(part => own.Find(column => column[11] == part.Id)?[1] ?? part.Name),
            };
            return new CaptureInstance(row[0]!, row[2]!, table, Lsn.Parse(row[1]), own.ConvertAll(ColumnOf))
            {
                End = rows.ElementAtOrDefault(index + 1) is { } next && next[3] == row[3] ? Lsn.Parse(next[1]) : null,
                CanSwitchPartitions = row[8] == "1",
                TableId = row[3]!,
                HasKeyOrder = key.DistinctBy(part => part.IsDescending).Count() == 1
                    && !key.Skip(1).Any(part => part.Partitions),
                HasRowPolicy = Number(row[10]) > 0,
                Masked = [.. own.Where(it => row[9] != "1" && it[13] == "1" && it[14] != "1").Select(it => it[1]!)],
            };
        }).ToList();
        if (instances.Find(instance => instance.Columns.Count == 0) is { } dropped)
            throw new IOException($"capture instance {dropped.Name} was disabled while its columns were read");
        (_described, _instances) = (rows, instances);
        return instances;
    }

    /// <summary>Whether a table exists that the user may not read. Only a query tells it from a dropped one.</summary>
    public async Task<bool> IsForbiddenAsync(SourceTable table, CancellationToken cancellation)
    {
        try
        {
            await QueryAsync($"SELECT TOP (0) 1 FROM {TSql.Name(table.Schema, table.Name)}", cancellation);
            return false;
        }
        catch (SqlServerException error) when (error.IsStale || error.IsDenied)
        {
            return error.IsDenied;
        }
    }

    /// <summary>The start of each capture instance, by its ID.</summary>
    public async Task<Dictionary<string, Lsn>> StartsAsync(CancellationToken cancellation) => (await QueryAsync(
        "SELECT object_id, start_lsn FROM cdc.change_tables WHERE start_lsn IS NOT NULL", cancellation))
        .ToDictionary(row => row[0]!, row => Lsn.Parse(row[1]));

    private static long Number(string? text) => text is null ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    private static CapturedColumn ColumnOf(string?[] row) => new(row[1]!, row[2]!, (int)Number(row[3]))
    {
        SourceName = row[4],
        Bytes = (int)Number(row[5]),
        Precision = (int)Number(row[6]),
        Scale = (int)Number(row[7]),
        NotNull = row[8] == "0",
        Default = row[9],
        Collation = row[10],
        Id = (int)Number(row[11]),
        CodePage = row[12],
    };

    private async Task<Dictionary<string, List<KeyColumn>>> KeysAsync(CancellationToken cancellation) =>
        (await QueryAsync(KeysSql, cancellation)).GroupBy(row => row[0]!).ToDictionary(table => table.Key,
            table => table.Where(row => row[1] == table.First()[1])
                .Select(row => new KeyColumn(row[2]!, row[3]!, row[4] == "1", Number(row[5]) > 0)).ToList());

    private Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation) =>
        session.QueryAsync(database, sql, cancellation);

    /// <param name="Partitions">Whether the index is partitioned by it.</param>
    private sealed record KeyColumn(string Id, string Name, bool IsDescending, bool Partitions);
}

internal sealed record DatabaseState(
    bool IsEnabled, bool AllowsSnapshots, string User, bool MayReadChanges, string Name)
{
    /// <summary>Whether READ COMMITTED reads row versions, and so locks no row.</summary>
    public bool AlwaysReadsVersions { get; init; }

    /// <summary>Azure SQL Database, which has no Agent and no server options. A managed instance has both.</summary>
    public bool IsAzureSql { get; init; }

    /// <summary>That of the database's collation.</summary>
    public string? CodePage { get; init; }

    /// <summary>Whether the catalog shows the user every security policy.</summary>
    public bool SeesPolicies { get; init; }
}

/// <param name="First">The oldest LSN that the cleanup job has kept.</param>
/// <param name="Last">The newest LSN that the capture job has processed.</param>
/// <param name="AgeSeconds">The age of that transaction. The job records one every five minutes at least.</param>
/// <param name="LastTime">The time of that transaction, as the server prints it.</param>
internal sealed record LogRange(Lsn First, Lsn Last, long AgeSeconds, string LastTime)
{
    public HistoryMark Mark => new(Last, LastTime);
}

/// <param name="Table">The table.</param>
/// <param name="Instance">Its newest capture instance; null if it has none.</param>
/// <param name="MayRead">Whether the user may select from it.</param>
/// <param name="Computed">Its computed columns, which no instance has values of.</param>
internal sealed record ListedTable(
    SourceTable Table, CaptureInstance? Instance, bool MayRead, IReadOnlyList<string> Computed)
{
    /// <summary>Whether it has a large type among the columns that are captured, or would be.</summary>
    public bool HasLargeColumns { get; init; }
}
