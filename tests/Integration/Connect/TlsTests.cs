using System.Security.Authentication;
using System.Security.Cryptography;
using Millrace.Connect;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Runtime;

namespace Millrace.Integration.Connect;

/// <summary>database.sslmode on both kinds of connection.</summary>
public sealed class TlsTests(Servers servers)
{
    [Fact]
    public async Task EveryModeDoesWhatItSays()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        await postgres.SqlAsync("postgres", "CREATE TABLE a (id int PRIMARY KEY)");
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "tls");
        properties["name"] = properties["topic.prefix"] = "tls";
        properties["offset.storage.topic"] = "offsets-tls";
        properties["database.sslmode"] = "require";
        await using (var refused = new ConnectorUnderTest(properties, servers.Bootstrap))
            await refused.UntilAsync(() => refused.Run.IsFaulted || refused.Status.State == ConnectorState.Retrying);

        var certificate = await postgres.EnableTlsAsync();
        var authority = Path.Combine(Path.GetDirectoryName(certificate)!, "root.crt");
        foreach (var (mode, root) in new[]
            { ("prefer", ""), ("require", ""), ("verify-ca", authority), ("verify-full", authority) })
        {
            properties["database.sslmode"] = mode;
            properties["database.sslrootcert"] = root;
            await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
            await connector.StreamingAsync();
            Assert.True(await postgres.ScalarAsync<bool>("postgres",
                "SELECT bool_and(s.ssl) FROM pg_stat_replication r JOIN pg_stat_ssl s USING (pid)"));
        }
        await AssertAnotherNameIsRefusedAsync(new(properties) { ["database.hostname"] = "localhost" });
        // The server offers SCRAM-SHA-256-PLUS only with TLS, and wants a certificate of its authority besides.
        await postgres.SqlAsync("postgres", "CREATE ROLE app LOGIN SUPERUSER PASSWORD 'right'");
        await postgres.RequireAsync("hostssl all app 127.0.0.1/32 scram-sha-256 clientcert=verify-ca");
        properties["database.user"] = "app";
        properties["database.password"] = "right";
        properties["database.sslmode"] = "allow";
        properties["database.sslcert"] = certificate;
        properties["database.sslkey"] = Path.ChangeExtension(certificate, "key");
        await using (var bound = new ConnectorUnderTest(properties, servers.Bootstrap))
            await bound.StreamingAsync();
        properties["database.sslkey"] = await EncryptedAsync(properties["database.sslkey"], "secret");
        properties["database.sslpassword"] = "secret";
        await using (var unlocked = new ConnectorUnderTest(properties, servers.Bootstrap))
            await unlocked.StreamingAsync();
        properties["database.user"] = "postgres";
        properties["database.sslmode"] = "verify-full";
        properties["database.sslrootcert"] = "";
        await using var untrusted = new ConnectorUnderTest(properties, servers.Bootstrap);
        await Assert.ThrowsAsync<ConnectorException>(() => untrusted.EndAsync());
    }

    /// <summary>A connector ends at its SQL connection, so the one for replication is tried by itself.</summary>
    private async Task AssertAnotherNameIsRefusedAsync(Dictionary<string, string> properties)
    {
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        var refused = await Assert.ThrowsAsync<ConnectorException>(connector.StreamingAsync);
        Assert.Contains("certificate of PostgreSQL at localhost", refused.Problem, StringComparison.Ordinal);
        var endpoint = PostgresEndpoint.Of(PostgresConfig.Of(properties));
        await Assert.ThrowsAsync<AuthenticationException>(() => OpenAsync("verify-full"));
        await using var accepted = await OpenAsync("verify-ca");

        Task<ReplicationConnection> OpenAsync(string mode) => ReplicationConnection.OpenAsync(
            endpoint with { SslMode = mode }, "test", TestContext.Current.CancellationToken);
    }

    /// <summary>The same key in a file beside it that only the password opens.</summary>
    private static async Task<string> EncryptedAsync(string file, string password)
    {
        using var key = RSA.Create();
        key.ImportFromPem(await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
        var locked = file + ".locked";
        var how = new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, iterationCount: 2048);
        await File.WriteAllTextAsync(
            locked, key.ExportEncryptedPkcs8PrivateKeyPem(password, how), TestContext.Current.CancellationToken);
        return locked;
    }
}
