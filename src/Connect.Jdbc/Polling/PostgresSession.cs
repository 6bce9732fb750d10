using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Types;
using Npgsql;
using Npgsql.Schema;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>Polls PostgreSQL. Settings last only for a transaction, so a pooler may be in between.</summary>
internal sealed partial class PostgresSession(PollingSettings settings) : SourceSession(settings)
{
    private readonly NpgsqlDataSource _source = NpgsqlDatabase.SourceOf(settings.Driver);
    private NpgsqlConnection? _connection;

    public override SqlDialect Dialect { get; } = new PostgresDialect(new Dictionary<string, string>());

    protected override string TablesSql => """
        SELECT nspname, relname, CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE'
            WHEN 'v' THEN 'VIEW' WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
        """;

    protected override string ClockSql =>
        "SELECT floor(extract(epoch FROM now()))::bigint, extract(timezone FROM now())::int";

    protected override string BeginSql => (Settings.Isolation is { } level ? $"BEGIN ISOLATION LEVEL {level}" : "BEGIN")
        + "; SET LOCAL DateStyle = ISO; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex"
        + (Settings.SearchPath is { } path ? $"; SELECT set_config('search_path', {Dialect.Literal(path)}, true)" : "");

    public override async Task<List<ResultColumn>> DescribeAsync(
        PolledTable table, DatabaseClock clock, CancellationToken cancellation)
    {
        List<NpgsqlDbColumn> columns;
        await using (var command = NewCommand($"SELECT * FROM {table.From} LIMIT 0"))
        await using (var reader = await command.ExecuteReaderAsync(cancellation))
            columns = [.. reader.GetColumnSchema().Cast<NpgsqlDbColumn>()];
        var origins = string.Join(", ", columns.Select(column => column.TableOID).Append(0u).Distinct());
        var attributes = (await QueryAsync($"""
            SELECT attrelid || '.' || attnum, attnotnull,
                attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%'
            FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
            WHERE attrelid IN ({origins})
            """, cancellation)).ToDictionary(row => row[0]!);

        // The server names a column's origin even where a join or a grouping adds NULLs to it.
        var addsNulls = table.Name is null && AddsNulls().IsMatch(table.From);
        return columns.ConvertAll(column =>
        {
            var attribute = attributes.GetValueOrDefault($"{column.TableOID}.{column.ColumnAttributeNumber}");
            return new ResultColumn(column.ColumnName, TypeOf(column), Dialect.Quote(column.ColumnName))
            {
                AllowsNull = addsNulls || attribute?[1] != "t",
                IsAutoIncrement = attribute?[2] == "t",
            };
        });
    }

    protected override DbCommand Command(string sql) => NewCommand(sql);

    public override async ValueTask DisposeAsync()
    {
        if (_connection is not null)
            await _connection.DisposeAsync();
        await _source.DisposeAsync();
    }

    protected override async Task<long?> ReadServerStartAsync(CancellationToken cancellation) =>
        await QueryAsync("SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint", cancellation)
            is [[var text]] && long.TryParse(text, CultureInfo.InvariantCulture, out var ms) ? ms : null;

    protected override async Task ConnectAsync(CancellationToken cancellation) =>
        _connection = await _source.OpenConnectionAsync(cancellation);

    private static DataType TypeOf(NpgsqlDbColumn column) => column.PostgresType.Name switch
    {
        "boolean" => new(LogicalKind.Boolean),
        "bit" when column.ColumnSize == 1 => new(LogicalKind.Boolean),
        "smallint" => Integer(16),
        "integer" => Integer(32),
        "bigint" or "oid" => Integer(64),
        "real" => Float(32),
        "double precision" => Float(64),
        "numeric" when column.NumericPrecision is > 0 and var precision =>
            new(LogicalKind.Decimal) { Precision = precision, Scale = SignedScale(column.NumericScale ?? 0) },
        "numeric" => new(LogicalKind.Decimal),
        "bytea" => new(LogicalKind.Bytes),
        "date" => new(LogicalKind.Date),
        "time without time zone" => new(LogicalKind.Time),
        "timestamp without time zone" => new(LogicalKind.Timestamp),
        "timestamp with time zone" => new(LogicalKind.ZonedTimestamp),
        _ => new(LogicalKind.String),
    };

    /// <summary>The type modifier has the scale in 11 bits of two's complement.</summary>
    private static int SignedScale(int bits) => ((bits & 0x7FF) ^ 0x400) - 0x400;

    private NpgsqlCommand NewCommand(string sql) => new(sql, _connection) { AllResultTypesAreUnknown = true };

    [GeneratedRegex(@"\b(left|right|full|rollup|cube|grouping)\b", RegexOptions.IgnoreCase)]
    private static partial Regex AddsNulls();
}
