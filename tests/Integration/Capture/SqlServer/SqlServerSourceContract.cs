using System.Data.Common;
using System.Globalization;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Runtime;
using Millrace.Connect.SqlServer;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Capture.SqlServer;

public sealed class FakeSqlServerSourceContract(Servers servers) : SourceContract(servers)
{
    private protected override Task<TestSource> NewSourceAsync() => Task.FromResult<TestSource>(new FakeSqlServer());
}

/// <summary>
/// Runs against the server of MILLRACE_SQLSERVER, a connection string with Server, User ID and Password of a sysadmin.
/// Each test creates and drops a database. SQL Server Agent must run.
/// </summary>
public sealed class LiveSqlServerSourceContract(Servers servers) : SourceContract(servers)
{
    private const string Variable = "MILLRACE_SQLSERVER";

    private protected override async Task<TestSource> NewSourceAsync()
    {
        var settings = Environment.GetEnvironmentVariable(Variable) ?? "";
        Assert.SkipWhen(settings.Length == 0, $"no credentials for the real service: {Variable} is not set");
        var source = new Source(settings);
        await source.SqlAsync($"CREATE DATABASE {source.Database}", "master");
        await source.SqlAsync("EXEC sys.sp_cdc_enable_db");
        await source.CreateAsync("starts_the_job");
        await source.ApplyAsync([new("starts_the_job", 1, "x")]);
        return source;
    }

    private sealed class Source(string settings) : TestSource
    {
        public string Database { get; } = $"millrace_{Guid.NewGuid():N}";

        public override IConnectorPlugin Plugin { get; } = new CapturePlugin(new SqlServerKind(NewDriver));

        /// <summary>The server is not ours to kill, so its connections are killed instead.</summary>
        public override bool IsProcess => false;

        public override Dictionary<string, string> Properties(string name)
        {
            var given = new DbConnectionStringBuilder { ConnectionString = settings };
            var server = $"{given["Server"]}".Replace("tcp:", "", StringComparison.Ordinal).Split(',');
            return new()
            {
                ["connector.class"] = "io.debezium.connector.sqlserver.SqlServerConnector",
                ["database.hostname"] = server[0],
                ["database.port"] = server.ElementAtOrDefault(1) ?? "1433",
                ["database.user"] = $"{given["User ID"]}",
                ["database.password"] = $"{given["Password"]}",
                ["database.trustServerCertificate"] =
                    given.TryGetValue("TrustServerCertificate", out var trusts) ? $"{trusts}" : "false",
                ["database.names"] = Database,
                ["schema.exclude.list"] = "scaffold",
            };
        }

        public override string FullName(string table) => $"{Database}.dbo.{table}";

        public override string RuleName(string table) => $"dbo.{table}";

        public override async Task CreateAsync(string table)
        {
            if (table == "starts_the_job")
                await SqlAsync("EXEC ('CREATE SCHEMA scaffold')");
            await SqlAsync($"CREATE TABLE {Quoted(table)} (id bigint PRIMARY KEY, v nvarchar(50))");
            await EnableAsync(table, $"i{Guid.NewGuid():N}");
        }

        /// <summary>
        /// Returns when the change tables have the transaction, so that a snapshot after it is exact.
        /// </summary>
        public override async Task ApplyAsync(IReadOnlyList<Write> writes)
        {
            var statements = writes.Select(write => write.Value is null
                ? $"DELETE FROM {Quoted(write.Table)} WHERE id = {write.Id};"
                : $"UPDATE {Quoted(write.Table)} SET v = N'{write.Value}' WHERE id = {write.Id}; IF @@ROWCOUNT = 0 "
                    + $"INSERT INTO {Quoted(write.Table)} (id, v) VALUES ({write.Id}, N'{write.Value}');");
            var wait = writes.Any(write => write.Table == MixedWorkload.Ledger) ? "" : """
                WHILE NOT EXISTS (SELECT 1 FROM cdc.lsn_time_mapping WHERE tran_end_time >= @begun)
                  AND DATEDIFF(second, @begun, GETDATE()) < 25 WAITFOR DELAY '00:00:00.200';
                """;
            await SqlAsync("DECLARE @begun datetime = GETDATE(); SET XACT_ABORT ON; BEGIN TRANSACTION; "
                + $"{string.Join('\n', statements)} COMMIT; {wait}");
        }

        public override async Task AlterAsync(string table, int step)
        {
            await SqlAsync($"IF COL_LENGTH('{table}', 'extra') IS NULL ALTER TABLE {table} ADD extra int "
                + $"ELSE ALTER TABLE {table} DROP COLUMN extra");
            if (step == 0)
                await EnableAsync(table, "second");
        }

        public override Task MoveAsync(string table, long from, long to) =>
            SqlAsync($"UPDATE {Quoted(table)} SET id = {to} WHERE id = {from}");

        public override async Task<Dictionary<long, string>> RowsAsync(string table) =>
            (await SqlAsync($"SELECT id, v FROM {Quoted(table)}"))
                .ToDictionary(row => long.Parse(row[0]!, CultureInfo.InvariantCulture), row => row[1]!);

        public override async Task LoseLogAsync(string connector)
        {
            await ApplyAsync([new("starts_the_job", 2, "x")]);
            foreach (var row in await SqlAsync("SELECT capture_instance FROM cdc.change_tables"))
                await SqlAsync("DECLARE @mark binary(10) = sys.fn_cdc_get_max_lsn(); EXEC "
                    + $"sys.sp_cdc_cleanup_change_table @capture_instance = N'{row[0]}', @low_water_mark = @mark");
        }

        public override async Task KillAsync()
        {
            foreach (var row in await SqlAsync("SELECT session_id FROM sys.dm_exec_sessions "
                + "WHERE program_name = 'millrace' AND database_id = DB_ID()"))
                await SqlAsync($"BEGIN TRY KILL {row[0]} END TRY BEGIN CATCH PRINT 'gone' END CATCH");
        }

        public override Task BootAsync() => Task.CompletedTask;

        public override async ValueTask DisposeAsync() => await SqlAsync(
            $"ALTER DATABASE {Database} SET SINGLE_USER WITH ROLLBACK IMMEDIATE; DROP DATABASE {Database}", "master");

        public async Task<List<string?[]>> SqlAsync(string sql, string? database = null)
        {
            await using var session =
                await Session.OpenAsync(NewDriver(), settings, truststore: null, CancellationToken.None);
            return await session.QueryAsync(database ?? Database, sql, CancellationToken.None);
        }

        private static DriverProcess NewDriver() => new(MillraceServer.Program);

        private static string SchemaOf(string table) => table == "starts_the_job" ? "scaffold" : "dbo";

        private static string Quoted(string table) => TSql.Name(SchemaOf(table), table);

        private Task<List<string?[]>> EnableAsync(string table, string instance) => SqlAsync(
            $"EXEC sys.sp_cdc_enable_table @source_schema = N'{SchemaOf(table)}', @source_name = N'{table}', "
            + $"@role_name = NULL, @capture_instance = N'{instance}'");
    }
}
