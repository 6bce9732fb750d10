using System.Data.Common;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.Jdbc.SqlServer;

/// <summary>Writes to SQL Server: a bulk copy of each step into a temporary table, then one batch that merges them.
/// </summary>
internal sealed partial class SqlServerDatabase(JdbcSettings settings, ISqlServerDriver driver) : Database(settings)
{
    private readonly SqlServerDialect _dialect = new(settings.InsertsIdentities || settings.IsPipeline);

    public override SqlDialect Dialect => _dialect;

    public override bool MayListOtherCase => true;

    public override string TablesQuery(IEnumerable<string> schemas) =>
        "SELECT SCHEMA_NAME(schema_id), name, object_id, "
        + "CASE WHEN OBJECT_ID(QUOTENAME(name)) = object_id THEN 1 ELSE 0 END FROM sys.tables";

    public override async Task<Table?> DescribeAsync(TableName name, CancellationToken cancellation)
    {
        var quoted = Dialect.Literal(Dialect.Quote(name));
        var columns = await QueryAsync(VersionQuery(name), cancellation);
        if (columns.Count == 0)
            return null;
        var keys = await QueryAsync($"""
            SELECT i.index_id, COL_NAME(c.object_id, c.column_id) FROM sys.indexes AS i
            JOIN sys.index_columns AS c ON c.object_id = i.object_id AND c.index_id = i.index_id
            WHERE i.object_id = OBJECT_ID({quoted}) AND i.is_unique = 1 AND c.key_ordinal > 0
            """, cancellation);
        var denied = await QueryAsync("SELECT p FROM (VALUES ('SELECT'), ('INSERT'), ('UPDATE'), ('DELETE')) AS v (p) "
            + $"WHERE HAS_PERMS_BY_NAME({quoted}, 'OBJECT', p) = 0", cancellation);
        return new Table(name, [.. columns.Select(ColumnOf)])
        {
            Version = VersionOf(columns),
            UniqueKeys = [.. keys.GroupBy(key => key[0], key => key[1]!).Select(key => key.ToArray())],
            Denied = [.. denied.Select(row => row[0]!)],
        };
    }

    /// <summary>ALTER COLUMN resets the collation and whether NULL is allowed, unless it repeats them.</summary>
    public override async Task<string?> AlterStatementAsync(
        TableName table, Column column, string? type, CancellationToken cancellation)
    {
        var isRequired = type is not null && await QueryAsync(
            $"SELECT COLUMNPROPERTY(OBJECT_ID({Dialect.Literal(Dialect.Quote(table))}), "
            + $"{Dialect.Literal(column.Name)}, 'AllowsNull')", cancellation) is [["0"]];
        return $"ALTER TABLE {Dialect.Quote(table)} ALTER COLUMN {Dialect.Quote(column.Name)} {type ?? column.Declared}"
            + (column.Collation is { } collation ? $" COLLATE {collation}" : "") + (isRequired ? " NOT NULL" : " NULL");
    }

    public override async Task<bool> MayCreateAsync(TableName name, CancellationToken cancellation) => await QueryAsync(
        "SELECT HAS_PERMS_BY_NAME(NULL, 'DATABASE', 'CREATE TABLE')", cancellation) is not [["0"]];

    public override async Task<IReadOnlyList<Finding>> CheckAsync(CancellationToken cancellation) => await QueryAsync(
        "SELECT DATABASEPROPERTYEX(DB_NAME(), 'Updateability')", cancellation) is [["READ_ONLY"]] ? [ReadOnly()] : [];

    /// <summary>No session can turn foreign keys off, so all that are enabled are in effect.</summary>
    public override string CascadeQuery(TableName name, bool inEffect) => $"""
        SELECT OBJECT_SCHEMA_NAME(k.parent_object_id), OBJECT_NAME(k.parent_object_id), k.name,
          COL_NAME(c.parent_object_id, c.parent_column_id), COL_NAME(c.referenced_object_id, c.referenced_column_id),
          REPLACE(k.delete_referential_action_desc, '_', ' '), REPLACE(k.update_referential_action_desc, '_', ' ')
        FROM sys.foreign_key_columns AS c JOIN sys.foreign_keys AS k ON k.object_id = c.constraint_object_id
        WHERE k.referenced_object_id = OBJECT_ID({Dialect.Literal(Dialect.Quote(name))})
          AND k.is_disabled = {(inEffect ? 0 : 1)} AND k.delete_referential_action <> 0
        """;

    public override ValueTask DisposeAsync() => driver.DisposeAsync();

    /// <summary>With XACT_ABORT, any error would end the transaction. Some do so anyway, and then the undoing fails.
    /// </summary>
    protected override Savepoint SavepointOf(string name) => new($"SET XACT_ABORT OFF; SAVE TRANSACTION {name}",
        $"SET XACT_ABORT ON; ROLLBACK TRANSACTION {name}", "SET XACT_ABORT ON");

    protected override string VersionQuery(TableName name) => $"""
        SELECT name, TYPE_NAME(CASE WHEN user_type_id < 256 OR system_type_id = 240 THEN user_type_id
            ELSE system_type_id END),
          max_length, precision, scale, is_computed, is_identity, collation_name
        FROM sys.columns WHERE object_id = OBJECT_ID({Dialect.Literal(Dialect.Quote(name))}) ORDER BY column_id
        """;

    protected override IEnumerable<string> ReactionQueries(TableName? name)
    {
        string Is(string column) => name is { } one ? $"{column} = OBJECT_ID({Dialect.Literal(Dialect.Quote(one))})"
            : $"OBJECT_SCHEMA_NAME({column}) = SCHEMA_NAME()";
        yield return "SELECT 'foreign key', name, OBJECT_NAME(parent_object_id), "
            + "CASE WHEN parent_object_id = referenced_object_id THEN 1 ELSE 0 END FROM sys.foreign_keys "
            + $"WHERE is_disabled = 0 AND ({Is("parent_object_id")} OR {Is("referenced_object_id")})";
        yield return "SELECT 'trigger', name, OBJECT_NAME(parent_id), 1 FROM sys.triggers "
            + $"WHERE is_disabled = 0 AND {Is("parent_id")}";
    }

    protected override Task ConnectAsync(CancellationToken cancellation)
    {
        const string Options = "SET XACT_ABORT, NOCOUNT, ANSI_WARNINGS ON; SET LOCK_TIMEOUT 60000;";
        var truststore = Settings.Driver.Stores.Truststore;
        return SendAsync(
            new DriverRequest(Settings.Driver.ConnectionString, Options) { Truststore = truststore }, cancellation);
    }

    protected override Task<List<string?[]>> RunAsync(string sql, CancellationToken cancellation) =>
        SendAsync(new DriverRequest(Sql: sql), cancellation);

    protected override Task<List<string?[]>> RunBeginAsync(CancellationToken cancellation) =>
        SendAsync(new DriverRequest { BeginsTransaction = true }, cancellation);

    protected override async Task<bool> TransactAsync(
        IReadOnlyList<Step> steps, OffsetUpdate? offsets, CancellationToken cancellation)
    {
        await RequireSameColumnsAsync(steps, cancellation);
        foreach (var (index, step) in steps.Index().Where(step => step.Item.Operation != Operation.Truncate))
        {
            List<string?[]> rows =
                [.. step.Rows.Select(row => Enumerable.Range(0, step.Columns.Count).Select(row.TextAt).ToArray())];
            await RunAsync(SqlServerDialect.CreateStage(index, step.Columns.Count), cancellation);
            await SendAsync(new DriverRequest(Table: SqlServerDialect.Stage(index), Rows: rows), cancellation);
        }
        try
        {
            var sql = IsInTransaction ? _dialect.Part(steps, offsets) : _dialect.Transaction(steps, offsets);
            await RunAsync(sql, cancellation);
            return true;
        }
        catch (DriverException e) when (!e.Response.IsLost)
        {
            if (_dialect.Recovery(steps, rollsBack: !IsInTransaction) is { Length: > 0 } recovery)
                await RunAsync(recovery, cancellation);
            if (e.Response.Number == SqlServerDialect.Fenced)
                return false;
            throw;
        }
    }

    protected override Failure? Classify(Exception error) =>
        error is not DriverException { Response: var response } ? null
        : new Failure(
            response.Number switch
            {
                var number when TransientErrors.OfSqlServer(number) => FailureKind.Transient,

                // The database may be starting, or not created yet.
                4060 => FailureKind.Transient,
                18452 or 18456 or 18486 or 18487 or 18488 => FailureKind.Login,
                _ when response.IsLost => error.Message.Contains("certificate", StringComparison.OrdinalIgnoreCase)
                    ? FailureKind.Login : FailureKind.Transient,
                229 or 230 or 262 or 1088 or 2760 => FailureKind.Privilege,

                // A table or column that has gone, a replica, a full log.
                207 or 208 or 3906 or 9002 => FailureKind.Transient,

                // Conversions, overflows, lengths, constraints, geometries, XML, JSON, vectors, and triggers' errors.
                220 or 232 or 235 or (>= 241 and <= 248) or 295 or 511 or 515 or 547 or 550 or 1946 or 2601 or 2627
                    or 2628 or 3609 or 6522 or 8114 or 8115 or 8152 or 8169 or 8672 or (>= 9400 and <= 9465) or 13609
                    or 13670 or 42204 or >= 50_000 => FailureKind.Poison,
                _ => FailureKind.Fatal,
            },
            $"{error.Message} ({response.Number})" + (response.Number == 544
                ? ". Set dialect.sqlserver.identity.insert=true, or exclude the field" : ""),
            NamedColumn().Match(error.Message) is { Success: true } at ? at.Groups[1].Value : null)
        { ViolatesNotNull = response.Number == 515 };

    private Column ColumnOf(string?[] row)
    {
        var (type, bytes) = (row[1]!, NumberOf(row[2]));
        var length = bytes is -1 ? null : type is "nchar" or "nvarchar" ? bytes / 2 : bytes;
        var declared = type switch
        {
            "char" or "varchar" or "nchar" or "nvarchar" or "binary" or "varbinary" =>
                length is null ? $"{type}(max)" : $"{type}({length})",
            "decimal" or "numeric" => $"{type}({row[3]},{row[4]})",
            "time" or "datetime2" or "datetimeoffset" => $"{type}({row[4]})",
            _ => type,
        };
        return new Column(row[0]!, type, Dialect.Parse(declared), collation: row[7])
        {
            KeepsType = type is "money" or "smallmoney",
            IsComputed = row[5] == "1" || type == "timestamp",
            IsIdentity = row[6] == "1",
        };
    }

    private async Task<List<string?[]>> SendAsync(DriverRequest request, CancellationToken cancellation) =>
        await driver.SendAsync(request, cancellation) is var response && response.Error is null ? response.Rows ?? []
            : throw new DriverException(response);

    [GeneratedRegex("column '(.*?)'[,.]")]
    private static partial Regex NamedColumn();

    private sealed class DriverException(DriverResponse response) : DbException(response.Error)
    {
        public DriverResponse Response => response;
    }
}
