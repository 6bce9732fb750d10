using System.Diagnostics;
using Millrace.Connect;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>Timeouts of the server, sessions that the server ends, and a server that falls silent.</summary>
public sealed class TimeoutTests(Servers servers)
{
    private const string Table = "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2);";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ASnapshotOutlastsTheTimeoutsOfTheRole()
    {
        var database = await CreateAsync("role_timeouts", """
            CREATE ROLE hasty LOGIN SUPERUSER; ALTER ROLE hasty SET idle_in_transaction_session_timeout = 200;
            ALTER ROLE hasty SET idle_session_timeout = 500; ALTER ROLE hasty SET lock_timeout = 1;
            """);
        database.Properties["database.user"] = "hasty";
        database.Properties["snapshot.delay.ms"] = "700";
        await using var running = await servers.Postgres.HoldAsync("role_timeouts", "BEGIN; SELECT txid_current()");
        await using var connector = database.Start();
        await UntilAsync("SELECT EXISTS (SELECT FROM pg_stat_activity WHERE usename = 'hasty' "
            + "AND wait_event = 'transactionid' AND now() - query_start > '50 ms')");
        await running.CloseAsync();

        Assert.Equal(2, (await database.RowsAsync(connector)).Count);
        Assert.DoesNotContain(connector.Log, line => line.Contains("trying again", StringComparison.Ordinal));
    }

    [Fact]
    public async Task BothKindsOfSessionLiftEveryTimeoutOfTheNewestServer()
    {
        const string Sql = "SELECT string_agg(setting, '') FROM pg_settings "
            + "WHERE name ~ '^(statement|lock|idle_.*session|transaction)_timeout'";
        await using var postgres = await PrivatePostgres.StartAsync("statement_timeout=1h lock_timeout=1h "
            + "idle_in_transaction_session_timeout=1h idle_session_timeout=1h transaction_timeout=1h",
            PrivatePostgres.Newest());
        var endpoint = new PostgresEndpoint("127.0.0.1", postgres.Port, "postgres", "", "postgres");

        await using var replication = await ReplicationConnection.OpenAsync(endpoint, "test", Cancellation);
        await using var sql = await SqlSession.OpenAsync(endpoint, "test", 0, Cancellation);

        await using var command = new NpgsqlCommand(Sql, sql);
        Assert.Equal("00000", await command.ExecuteScalarAsync(Cancellation));
        Assert.Equal("00000", (await replication.QueryAsync(Sql, Cancellation))[0][0]);
        var lost = await Assert.ThrowsAsync<PostgresServerException>(() => replication.QueryAsync(
            "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '00000003-00000002-1'", Cancellation));
        Assert.True(PostgresErrors.IsRetriable(lost) && !PostgresErrors.IsUndefined(lost), lost.Message);
    }

    [Fact]
    public async Task ALostSnapshotIsTakenAgain()
    {
        var database = await CreateAsync("lost_snapshot");
        database.Properties["snapshot.delay.ms"] = "1000";
        await using var connector = database.Start();
        await UntilAsync("SELECT count(pg_terminate_backend(pid)) > 0 FROM pg_stat_activity WHERE datname = "
            + "'lost_snapshot' AND backend_type = 'walsender' AND state = 'idle in transaction'");

        await connector.LoggedAsync("trying again");
        Assert.Equal([1, 2], (await database.RowsAsync(connector)).Select(row => (int)row.Key["id"]!));
    }

    [Fact]
    public async Task TheTextOfAFatalErrorIsKept()
    {
        var endpoint = PostgresEndpoint.Of(PostgresConfig.Of((await CreateAsync("fatal_text")).Properties));
        await using var connection = await ReplicationConnection.OpenAsync(endpoint, "test", Cancellation);

        var error = await Assert.ThrowsAsync<PostgresServerException>(
            () => connection.QueryAsync("SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)", Cancellation));

        Assert.Equal("terminating connection due to administrator command (57P01)", error.Message);
    }

    [Fact]
    public async Task AnErrorWithoutAKnownRemedyIsStillAConnectorFailure()
    {
        var database = await CreateAsync("unknown_error");
        database.Properties["database.initial.statements"] = "SELECT 1 / 0";
        await using var connector = database.Start();

        var error = await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());

        Assert.Contains("division by zero (22012)", error.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ASilentServerIsNoticedAndAnIdleOneIsKept()
    {
        const string Sender = "FROM pg_stat_replication WHERE application_name = 'millrace silent'";
        var database = await CreateAsync("silent");
        database.Properties["database.receive.timeout.ms"] = "2000";
        await using var connector = database.Start();
        await connector.StreamingAsync();
        await UntilAsync($"SELECT EXISTS (SELECT {Sender} AND reply_time - backend_start > '3 s')");
        var sender = await servers.Postgres.ScalarAsync<int>("postgres", $"SELECT pid {Sender}");

        await SignalAsync("STOP", sender);
        try
        {
            await connector.LoggedAsync("sent nothing on the replication connection for 2 s");
        }
        finally
        {
            await SignalAsync("CONT", sender);
        }

        await database.SqlAsync("INSERT INTO t VALUES (3)");
        Assert.Equal([1, 2, 3], (await database.RowsAsync(connector)).Select(row => (int)row.Key["id"]!));
    }

    /// <summary>The driver never frees what it has stored for a connection string, and each view has a new id.
    /// </summary>
    [Fact]
    public async Task TheSessionsOfViewsHaveTheirOwnNamesAndOneConnectionString()
    {
        servers.Require();
        var properties = ConnectorUnderTest.Properties(servers.Postgres, "postgres", "s");
        var endpoint = PostgresEndpoint.Of(PostgresConfig.Of(properties));

        await using var first = await SqlSession.OpenAsync(endpoint, ViewSessions.NameOf("a_1"), 0, Cancellation);
        await using var second = await SqlSession.OpenAsync(endpoint, ViewSessions.NameOf("b_1"), 0, Cancellation);

        Assert.Equal(first.ConnectionString, second.ConnectionString);
        Assert.Equal("millrace copy:b_1", await servers.Postgres.ScalarAsync<string>("postgres",
            $"SELECT application_name FROM pg_stat_activity WHERE pid = {second.ProcessID}"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TcpKeepAliveAppliesToBothKindsOfSession(bool isOn)
    {
        servers.Require();
        var properties = ConnectorUnderTest.Properties(servers.Postgres, "postgres", "s");
        properties["database.tcpKeepAlive"] = $"{isOn}";
        var endpoint = PostgresEndpoint.Of(PostgresConfig.Of(properties));
        await using var replication = await ReplicationConnection.OpenAsync(endpoint, $"probes {isOn}", Cancellation);
        await using var sql = await SqlSession.OpenAsync(endpoint, $"probes {isOn}", 0, Cancellation);
        var ports = await servers.Postgres.ScalarAsync<int[]>("postgres",
            $"SELECT array_agg(client_port) FROM pg_stat_activity WHERE application_name = 'probes {isOn}'");

        // The sixth field is a socket's pending timer: 02 is that of keep-alive, 00 is none.
        await Poll.Until(() => Timers().SequenceEqual(isOn ? ["02", "02"] : ["00", "00"]),
            () => string.Join(", ", Timers()));

        IEnumerable<string> Timers() => Directory.GetFiles("/proc/net", "tcp*").SelectMany(File.ReadLines)
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[3] == "01" && fields[2][^4..] == $"{servers.Postgres.Port:X4}"
                && ports.Any(port => fields[1][^4..] == $"{port:X4}"))
            .Select(fields => fields[5][..2]);
    }

    private static async Task SignalAsync(string signal, int process)
    {
        using var kill = Process.Start("bash", ["-c", $"kill -{signal} {process}"]);
        await kill.WaitForExitAsync(CancellationToken.None);
    }

    private Task UntilAsync(string sql) =>
        Poll.Until(() => servers.Postgres.ScalarAsync<bool>("postgres", sql), () => sql);

    private async Task<SessionDatabase> CreateAsync(string name, string sql = "")
    {
        servers.Require();
        var database = new SessionDatabase(servers.Postgres, servers.Bootstrap, name);
        await database.CreateAsync(Table + sql);
        return database;
    }
}
