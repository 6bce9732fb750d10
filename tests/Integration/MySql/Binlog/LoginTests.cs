using System.Net;
using System.Net.Sockets;
using Millrace.Connect;
using Millrace.Connect.MySql.Sessions;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Shared;

namespace Millrace.Integration.MySql.Binlog;

[Collection(nameof(BinlogServers))]
public sealed class LoginTests(BinlogServers servers)
{
    // Longer than the scramble, which masks it, and not ASCII.
    private const string Password = "pässword of more than twenty bytes";

    private static CancellationToken Token => BinlogProbe.Token;

    [Theory]
    [InlineData("mysql", $"WITH caching_sha2_password BY '{Password}'", "disabled")]
    [InlineData("mysql", $"WITH caching_sha2_password BY '{Password}'", "required")]
    [InlineData("mysql", $"WITH sha256_password BY '{Password}'", "disabled")]
    [InlineData("mysql", $"WITH sha256_password BY '{Password}'", "preferred")]
    [InlineData("mariadb", $"BY '{Password}'", "required")]
    [InlineData("mariadb", $"VIA ed25519 USING PASSWORD('{Password}')", "disabled")]
    public async Task LogsInWithEachMethod(string product, string identified, string mode)
    {
        var endpoint = await AccountAsync(product, $"IDENTIFIED {identified}") with { SslMode = mode };
        for (var attempt = 0; attempt < 2; attempt++) // the second finds its hash in the server's cache
        {
            await using var connection = await ServerConnection.OpenAsync(endpoint, Token);
            Assert.StartsWith(endpoint.User, (await connection.QueryAsync("SELECT CURRENT_USER()", Token))[0][0]);
            var cipher = (await connection.QueryAsync("SHOW STATUS LIKE 'Ssl_cipher'", Token))[0][1];
            Assert.Equal((mode != "disabled", product == "mariadb"), (cipher != "", connection.IsMariaDb));
        }
        var refused = await Assert.ThrowsAsync<MySqlServerException>(
            () => ServerConnection.OpenAsync(endpoint with { Password = "wrong" }, Token));
        Assert.Equal((1045, "28000"), (refused.Code, refused.SqlState));
        Assert.DoesNotContain(Password, $"{endpoint}");
    }

    [Fact]
    public async Task VerifiesTheServerAsTheModeSays()
    {
        var (ours, server) = (servers.Certificates, await servers.GetAsync("mariadb"));
        using var others = new TestCertificates();
        var endpoint = server.Endpoint with { SslMode = "verify_identity", Truststore = ours.CaFile };
        await OpensAsync(endpoint);
        await OpensAsync(endpoint with
        {
            Truststore = ours.Pkcs12("trust.p12", ours.Authority),
            TruststorePassword = TestCertificates.Password,
        });
        await RefusedAsync(endpoint with { SslMode = "verify_ca", Truststore = others.CaFile }, "cannot be verified");
        await RefusedAsync(endpoint with { Truststore = ours.Write("trust.jks", "?") }, "PKCS12 or JKS file");

        await ReplaceAsync(ours.Server("CN=elsewhere", "elsewhere.test"));
        try
        {
            await RefusedAsync(endpoint, "was not issued for 127.0.0.1");
            await OpensAsync(endpoint with { SslMode = "verify_ca" });
        }
        finally
        {
            await ReplaceAsync(ours.Server("CN=node"));
        }

        Task ReplaceAsync(System.Security.Cryptography.X509Certificates.X509Certificate2 certificate)
        {
            ours.Pem(Path.GetFileName(ours.ServerFile), certificate);
            return server.ScriptAsync("FLUSH SSL");
        }
    }

    [Fact]
    public async Task PresentsAClientCertificate()
    {
        var ours = servers.Certificates;
        var endpoint = await AccountAsync("mysql", $"IDENTIFIED BY '{Password}' REQUIRE SUBJECT '/CN=cdc'") with
        {
            SslMode = "required",
            KeystorePassword = TestCertificates.Password,
        };
        await Assert.ThrowsAsync<MySqlServerException>(() => OpensAsync(endpoint));
        await OpensAsync(endpoint with { Keystore = ours.Pem("cdc.pem", ours.Client("CN=cdc")) });
        await OpensAsync(endpoint with { Keystore = ours.Pkcs12("cdc.p12", ours.Client("CN=cdc")) });
        await RefusedAsync(endpoint with { Keystore = ours.CaFile }, "database.ssl.keystore");
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "does not speak MySQL's protocol")]
    [InlineData("\x2F\0\0\0\n8\0\0\0\0\0abcdefgh\0\0\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0ijklmnopqrst\0",
        "does not offer TLS")]
    [InlineData("", "did not respond")]
    public async Task NamesAPeerThatCannotBeUsed(string greeting, string problem)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var opening = OpensAsync(new MySqlEndpoint("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port, "u", "p")
        {
            SslMode = "required",
            ConnectTimeout = TimeSpan.FromMilliseconds(greeting == "" ? 100 : 60_000),
        });
        using var peer = greeting == "" ? null : await listener.AcceptSocketAsync(Token);
        peer?.Send(System.Text.Encoding.ASCII.GetBytes(greeting));
        Assert.Contains(problem, (await Assert.ThrowsAnyAsync<Exception>(() => opening)).Message);
    }

    private static async Task OpensAsync(MySqlEndpoint endpoint)
    {
        await using var connection = await ServerConnection.OpenAsync(endpoint, Token);
        Assert.True(connection.IsEncrypted);
    }

    private static async Task RefusedAsync(MySqlEndpoint endpoint, string words) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<ConnectorException>(() => OpensAsync(endpoint))).Message);

    private async Task<MySqlEndpoint> AccountAsync(string product, string clauses)
    {
        var (server, user) = (await servers.GetAsync(product), $"u{Guid.NewGuid():N}"[..12]);
        await server.ScriptAsync($"CREATE USER {user}@'127.0.0.1' {clauses}");
        return server.Endpoint with { User = user, Password = Password };
    }
}
