using System.Data.Common;
using System.Globalization;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Types;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>
/// Polls MySQL and MariaDB. The server turns numbers and times into text, because the driver's types cannot hold all
/// of them. Tables are read in UTC; a user's query runs in the server's time zone, which its NOW() expects.
/// </summary>
internal sealed class MySqlSession(PollingSettings settings) : SourceSession(settings)
{
    private readonly MySqlConnection _connection = new();

    public override SqlDialect Dialect { get; } = new MySqlDialect(isMariaDb: false);

    protected override string TablesSql => """
        SELECT table_schema, table_name, IF(table_type = 'VIEW', 'VIEW', 'TABLE') FROM information_schema.tables
        WHERE table_type IN ('BASE TABLE', 'SYSTEM VERSIONED', 'VIEW')
            AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        """;

    protected override string ClockSql => """
        SELECT TIMESTAMPDIFF(SECOND, '1970-01-01', UTC_TIMESTAMP()),
            TIMESTAMPDIFF(SECOND, UTC_TIMESTAMP(), CONVERT_TZ(UTC_TIMESTAMP(), '+00:00', @@GLOBAL.time_zone))
        """;

    protected override string BeginSql =>
        (Settings.Isolation is { } level ? $"SET TRANSACTION ISOLATION LEVEL {level}; " : "") + "START TRANSACTION";

    public override async Task<List<ResultColumn>> DescribeAsync(
        PolledTable table, DatabaseClock clock, CancellationToken cancellation)
    {
        await using var command = new MySqlCommand($"SELECT * FROM {table.From} LIMIT 0", _connection);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var columns = (await reader.GetColumnSchemaAsync(cancellation)).Cast<MySqlDbColumn>().ToList();
        var isInOtherZone = table.Name is null && clock.OffsetSeconds != Settings.Zone.OffsetAt(clock.Seconds);
        if (isInOtherZone && columns.Find(column => column.ProviderType == MySqlDbType.Timestamp) is { } instant)
            throw new ConnectorException(
                $"the query returns the TIMESTAMP {instant.ColumnName} in the server's time zone, which is not "
                + "db.timezone", "set db.timezone to the server's time zone");
        return columns.ConvertAll(ColumnOf);
    }

    protected override DbCommand Command(string sql) => new MySqlCommand(sql, _connection);

    public override ValueTask DisposeAsync() => _connection.DisposeAsync();

    protected override async Task<long?> ReadServerStartAsync(CancellationToken cancellation) =>
        await QueryAsync("SHOW GLOBAL STATUS LIKE 'Uptime'", cancellation) is [[_, var text]]
        && long.TryParse(text, CultureInfo.InvariantCulture, out var uptime)
            ? ((await ClockAsync(cancellation)).Seconds - uptime) * 1000 : null;

    protected override async Task ConnectAsync(CancellationToken cancellation)
    {
        _connection.ConnectionString = new MySqlConnectionStringBuilder(Settings.Driver.ConnectionString)
        {
            TreatTinyAsBoolean = false,
            GuidFormat = MySqlGuidFormat.None,
        }.ConnectionString;
        _connection.Use(Settings.Driver.Stores);
        await _connection.OpenAsync(cancellation);

        // A result waits while Kafka is slow, and a server's sql_select_limit must not cut it.
        await QueryAsync("SET SESSION net_write_timeout = 3600, sql_select_limit = 18446744073709551615, autocommit = 1"
            + (Settings.Query is null ? ", time_zone = '+00:00'" : ""), cancellation);
    }

    private ResultColumn ColumnOf(MySqlDbColumn column)
    {
        var (name, type) = (Dialect.Quote(column.ColumnName), TypeOf(column));
        var expression = column.ProviderType switch
        {
            MySqlDbType.Bit => $"CAST({name} + 0 AS CHAR)",
            MySqlDbType.Float or MySqlDbType.Double => $"CAST({name} + 0E0 AS CHAR)", // a FLOAT prints 6 digits
            MySqlDbType.Year => $"CONCAT(LPAD({name}, 4, '0'), '-01-01')",
            _ => type.Kind is LogicalKind.String or LogicalKind.Bytes ? name : $"CAST({name} AS CHAR)",
        };
        return new ResultColumn(column.ColumnName, type, expression)
        {
            AllowsNull = column.AllowDBNull != false,
            IsAutoIncrement = column.IsAutoIncrement == true,
        };
    }

    private DataType TypeOf(MySqlDbColumn column) => column.ProviderType switch
    {
        MySqlDbType.Byte => Integer(8),
        MySqlDbType.Bit => Integer(column.ColumnSize < 8 ? 8 : 64),
        MySqlDbType.UByte or MySqlDbType.Int16 => Integer(16),
        MySqlDbType.UInt16 or MySqlDbType.Int24 or MySqlDbType.Int32 => Integer(32),
        MySqlDbType.UInt24 or MySqlDbType.UInt32 or MySqlDbType.Int64 or MySqlDbType.UInt64 => Integer(64),
        MySqlDbType.Float => Float(32),
        MySqlDbType.Double => Float(64),
        MySqlDbType.Decimal or MySqlDbType.NewDecimal =>
            new(LogicalKind.Decimal) { Precision = column.NumericPrecision, Scale = column.NumericScale },
        MySqlDbType.Date or MySqlDbType.Newdate or MySqlDbType.Year => new(LogicalKind.Date),
        MySqlDbType.Time => new(LogicalKind.Time),
        MySqlDbType.Timestamp when Settings.Query is null => new(LogicalKind.ZonedTimestamp),
        MySqlDbType.Timestamp or MySqlDbType.DateTime => new(LogicalKind.Timestamp),
        _ => new(column.DataType == typeof(byte[]) ? LogicalKind.Bytes : LogicalKind.String),
    };
}
