using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A PostgreSQL database whose owner is no superuser, with the server's count of the rows read in it.
/// </summary>
internal sealed class OwnedSource(PrivatePostgres postgres)
{
    public string Name { get; } = "o" + Guid.NewGuid().ToString("N")[..8];

    public string Url => $"postgresql://{Name}:secret@127.0.0.1:{postgres.Port}/{Name}";

    public async Task CreateAsync()
    {
        await postgres.CreateDatabaseAsync(Name);
        await postgres.SqlAsync(
            Name, $"CREATE ROLE {Name} LOGIN REPLICATION PASSWORD 'secret'; ALTER DATABASE {Name} OWNER TO {Name}");
    }

    public Task RunAsync(string sql) => postgres.SqlAsync(Name, $"SET ROLE {Name}; {sql}; RESET ROLE");

    public Task<string> TextAsync(string sql) => postgres.ScalarAsync<string>(Name, sql);

    /// <summary>A session reports its counts at the latest when it ends.</summary>
    public async Task<long> RowsReadAsync(string table)
    {
        await Poll.Until(() => postgres.ScalarAsync<bool>(Name, "SELECT count(*) = 0 FROM pg_stat_activity "
            + $"WHERE datname = '{Name}' AND application_name LIKE 'millrace copy:%'"), () => "a copy's session");
        return await postgres.ScalarAsync<long>(
            Name, $"SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = '{table}'");
    }
}
