using Millrace.Integration.Connect;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary>A pipeline within PostgreSQL for two users who are no superusers, and who need TLS and a password.
/// </summary>
public sealed class SecuredPipelineTests
{
    [Fact]
    public async Task ItVerifiesTheServerNamesMissingPrivilegesAndTakesANewPassword()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        var authority = Path.Combine(Path.GetDirectoryName(await postgres.EnableTlsAsync())!, "root.crt");
        foreach (var (user, database) in new[] { ("app", "shop"), ("loader", "copy") })
        {
            await postgres.SqlAsync("postgres", $"CREATE ROLE {user} LOGIN PASSWORD '{Password}'");
            await postgres.CreateDatabaseAsync(database, $"OWNER {user}");
            await postgres.RequireAsync($"hostssl all {user} 127.0.0.1/32 scram-sha-256");
        }
        await postgres.SqlAsync("shop", "GRANT SET ON PARAMETER session_replication_role TO loader; SET ROLE app; "
            + "CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE a (id serial PRIMARY KEY, m mood, up int REFERENCES a); "
            + "INSERT INTO a (m) VALUES ('ok')");
        await using var server = await MillraceServer.Start();
        using var stranger = new TestCertificates();

        Assert.Contains("cannot use the source", await ReplicateAsync(2, stranger.CaFile, Password));
        Assert.Contains("REPLICATION", await ReplicateAsync(2, authority, Password));
        await postgres.SqlAsync("postgres", "ALTER ROLE app REPLICATION");
        await ReplicateAsync(0, authority, Password);
        await postgres.SqlAsync("postgres", $"ALTER ROLE loader PASSWORD 'new{Password}'");
        Assert.Contains("give the right password", await ReplicateAsync(2, authority, "wrong"));
        await ReplicateAsync(0, authority, $"new{Password}");

        await postgres.SqlAsync("shop", "INSERT INTO a (up) VALUES (1); GRANT loader TO app");
        await server.RunAsync(0, "pipeline", "cutover", "shop");
        await server.RunAsync(0, "pipeline", "delete", "shop");
        Assert.Equal("2 3", await postgres.ScalarAsync<string>(
            "copy", "SELECT (SELECT count(*) FROM a) || ' ' || nextval('a_id_seq')"));
        Assert.Equal(0, await postgres.ScalarAsync<long>("shop", "SELECT count(*) FROM pg_replication_slots"));

        Task<string> ReplicateAsync(int code, string trusted, string targetPassword) => server.RunAsync(code,
            "replicate", Url($"app:{Password}", "shop", trusted), Url($"loader:{targetPassword}", "copy", trusted));

        string Url(string login, string database, string trusted) =>
            $"postgresql://{login}@127.0.0.1:{postgres.Port}/{database}?sslmode=verify-full&sslrootcert={trusted}";
    }
}
