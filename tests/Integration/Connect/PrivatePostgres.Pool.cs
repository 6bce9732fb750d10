using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Connect;

public sealed partial class PrivatePostgres : IPooledServer
{
    /// <summary>The state that belongs to no database, and so survives when all of them are dropped.</summary>
    private const string SharedState = """
        SELECT concat(
            pg_postmaster_start_time(), pg_read_file('pg_hba.conf'), pg_read_file('postgresql.auto.conf'),
            ARRAY(SELECT role::text FROM pg_authid role ORDER BY 1),
            ARRAY(SELECT setting::text FROM pg_db_role_setting setting ORDER BY 1),
            ARRAY(SELECT spcname FROM pg_tablespace ORDER BY 1))
        """;

    private const string HasOtherSessions =
        "SELECT count(*) > 0 FROM pg_stat_activity WHERE client_port IS NOT NULL AND pid <> pg_backend_pid()";

    private const string Drops = """
        SELECT ARRAY(SELECT format('SELECT pg_drop_replication_slot(%L)', slot_name) FROM pg_replication_slots)
            || ARRAY(SELECT format('SELECT pg_replication_origin_drop(%L)', roname) FROM pg_replication_origin)
            || ARRAY(SELECT format('DROP DATABASE %I', datname) FROM pg_database WHERE datname !~ '^template[01]$')
            || ARRAY(SELECT format('DROP OWNED BY %1$I; DROP ROLE %1$I', rolname)
                FROM pg_roles WHERE rolname !~ '^pg_|^postgres$')
        """;

    private static readonly ServerPool<PrivatePostgres> Pool = new();

    /// <summary>Null unless the server belongs to the pool.</summary>
    private string? _initialState;

    /// <summary>
    /// Returns an empty server with the default settings, which disposal returns to the pool. The next test gets the
    /// same port, so use <see cref="StartAsync"/> where a client outlives the test.
    /// </summary>
    public static Task<PrivatePostgres> LeaseAsync() => Pool.AcquireAsync(async () =>
    {
        var server = await StartAsync();
        server._initialState = await server.ScalarAsync<string>("postgres", SharedState);
        return server;
    });

    public async ValueTask DisposeAsync() => await (_initialState is null ? DestroyAsync() : Pool.ReleaseAsync(this));

    public async Task<bool> TryResetAsync()
    {
        try
        {
            if (await ScalarAsync<bool>("template1", HasOtherSessions))
                return false;
            foreach (var drop in await ScalarAsync<string[]>("template1", Drops))
                await SqlAsync("template1", drop);
            await SqlAsync("template1", $"CREATE DATABASE postgres {CopyStrategy}");
            return await ScalarAsync<string>("postgres", SharedState) == _initialState;
        }
        catch (NpgsqlException)
        {
            return false; // the server is down, or a prepared transaction or a subscription prevents a drop
        }
    }
}
