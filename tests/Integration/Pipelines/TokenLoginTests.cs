using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Web;
using Millrace.Credentials.Http;
using Millrace.Integration.Connect;
using Millrace.Integration.Connect.Sessions;
using Millrace.Integration.Migrations;
using Millrace.Integration.MySql.Binlog;
using Millrace.Integration.Sinks.Relays;
using Millrace.ObjectStores;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary>Logins with explicit keys. The databases take the issuer's current token as their password.</summary>
[Collection(nameof(BinlogServers))]
public sealed class TokenLoginTests(SecuredPostgres secured, BinlogServers binlogs) : IClassFixture<SecuredPostgres>
{
    private const string EntraScope = "https://ossrdbms-aad.database.windows.net/.default";

    private volatile string _token = "first-token";

    [Fact]
    public async Task SourcesAndTargetsGetANewTokenForEachLogin()
    {
        PrivatePostgres.Require();
        var (postgres, mariadb) = (secured.Postgres, await binlogs.GetAsync("mariadb"));
        await using var issuer = await new HttpTarget { Respond = (request, _) => Issue(request) }.StartAsync();
        await using var server = await MillraceServer.StartWithEnvironment("AWS_EC2_METADATA_DISABLED=true",
            $"GCE_METADATA_HOST={new Uri(issuer.Url).Authority}", "AZURE_TOKEN_CREDENTIALS=EnvironmentCredential");
        var first = await TestDatabase.CreateAsync(postgres, "issued");
        var middle = await TestDatabase.CreateAsync(mariadb, "issued");
        var last = await TestDatabase.CreateAsync(postgres, "reissued");
        await first.RunAsync($"ALTER ROLE clear PASSWORD '{_token}'; CREATE TABLE t (id int PRIMARY KEY)");
        await middle.RunAsync($"CREATE USER bearer IDENTIFIED BY '{_token}' REQUIRE SSL; GRANT ALL ON *.* TO bearer");
        var (atPostgres, atMariaDb) = ($"127.0.0.1:{postgres.Port}", $"127.0.0.1:{mariadb.Port}");
        var (entra, key) = ($"auth=entra&auth_id=app&auth_url={issuer.Url}/entra&sslmode=require", KeyFor(issuer));
        await using var there = new TestPipeline(server, "issued", first, middle)
        {
            SourceUrl = $"postgresql://clear:{Password}@{atPostgres}/issued?{entra}",
            TargetUrl = $"mariadb://bearer:{key}@{atMariaDb}/issued?auth=cloudsql&sslmode=require",
        };
        await using var back = new TestPipeline(server, "issued-2", middle, last)
        {
            SourceUrl = $"mariadb://bearer:{Password}@{atMariaDb}/issued?{entra}",
            TargetUrl = $"postgresql://clear:{key}@{atPostgres}/reissued?auth=cloudsql&sslmode=require",
        };
        Assert.Contains("there is no token",
            await server.RunAsync(2, "replicate", there.SourceUrl.Replace(Password, "wrong"), there.TargetUrl));
        await AssertRdsTokensAsync(server, there.SourceUrl);
        await there.ReplicateAsync();
        await back.ReplicateAsync();

        _token = "second-token";
        await middle.RunAsync($"ALTER USER bearer IDENTIFIED BY '{_token}'; KILL USER bearer");
        await first.RunAsync($"ALTER ROLE clear PASSWORD '{_token}'",
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'clear'",
            "INSERT INTO t VALUES (1)");

        await there.UntilEqualAsync(withDdl: false);
        await back.UntilEqualAsync(withDdl: false);
        Assert.DoesNotMatch($"{Password}|(first|second)-token|PRIVATE KEY", server.Errors);
    }

    private static string KeyFor(HttpTarget issuer)
    {
        using var rsa = RSA.Create(2048);
        return Uri.EscapeDataString(JsonSerializer.Serialize(new
        {
            client_email = "app@example.com",
            private_key = rsa.ExportPkcs8PrivateKeyPem(),
            token_uri = $"{issuer.Url}/google",
        }));
    }

    private static async Task<string> ReadMessageAsync(Stream stream, int headBytes)
    {
        var head = new byte[headBytes];
        await stream.ReadExactlyAsync(head);
        var body = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(^4)) - 4];
        await stream.ReadExactlyAsync(body);
        return Encoding.UTF8.GetString(body).TrimEnd('\0');
    }

    private string Issue(Received request)
    {
        var form = HttpUtility.ParseQueryString(request.Body);
        var isAllowed = form["assertion"]?.Split('.') is [_, var claims, _]
            ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(claims)).Contains("sqlservice.login")
            : (form["client_secret"], form["scope"]) is (Password, EntraScope);
        return isAllowed ? JsonSerializer.Serialize(new { access_token = _token, expires_in = 3600 }) : "{}";
    }

    /// <summary>A token of RDS changes each second, so no real server can have it as a password.</summary>
    private async Task AssertRdsTokensAsync(MillraceServer server, string other)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var judging = JudgeLoginsAsync(listener);
        var rds = $"postgresql://app:{Password}@{listener.LocalEndpoint}/shop"
            + "?auth=rds&auth_id=key&auth_region=eu-west-1&sslmode=require";
        Assert.Matches("use the source.*a valid token", await server.RunAsync(2, "replicate", rds, other));
        Assert.Matches("use the target.*a valid token", await server.RunAsync(2, "replicate", other, rds));
        listener.Stop();
        await Record.ExceptionAsync(() => judging);
    }

    /// <summary>Refuses each login in PostgreSQL's protocol, with a message that judges its password.</summary>
    private async Task JudgeLoginsAsync(TcpListener listener)
    {
        using var certificate = binlogs.Certificates.Server("CN=localhost");
        var login = new TokenLogin(TokenIssuer.Rds, "key", HttpFactory.Unrestricted) { Region = "eu-west-1" };
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        while (true)
        {
            using var client = await listener.AcceptTcpClientAsync();
            await ReadMessageAsync(client.GetStream(), headBytes: 4);
            await client.GetStream().WriteAsync("S"u8.ToArray());
            await using var tls = new SslStream(client.GetStream());
            await tls.AuthenticateAsServerAsync(certificate);
            await ReadMessageAsync(tls, headBytes: 4);
            await tls.WriteAsync("R\0\0\0\u0008\0\0\0\u0003"u8.ToArray());
            var token = await ReadMessageAsync(tls, headBytes: 5);
            var isValid = DateTime.TryParseExact(HttpUtility.ParseQueryString(token)["X-Amz-Date"],
                    "yyyyMMdd'T'HHmmssK", CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal, out var time)
                && token == await DatabaseTokens.OfRdsAsync(login, new("127.0.0.1", port), "app", Password, time);
            var error = $"SFATAL\0VFATAL\0C28P01\0Ma {(isValid ? "valid" : "wrong")} token\0\0";
            await tls.WriteAsync(Encoding.ASCII.GetBytes($"E\0\0\0{(char)(error.Length + 4)}{error}"));
        }
    }
}
