using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Admin.Access;
using Millrace.Core.Audit;
using Millrace.Shared;

namespace Millrace.Integration.Http;

public sealed class LoginTests(SecuredServer fixture)
{
    [Fact]
    public async Task ARefusalDoesNotTellWhetherTheUserExists()
    {
        var server = await fixture.StartedAsync();
        using var client = server.Client();
        string[] headers =
        [
            $"{SecuredHttp.Basic("reader", "not-the-password")}", $"{SecuredHttp.Basic("nobody")}", "Basic ???",
            "Basic", "Bearer a.b.c", "Digest x",
        ];
        var responses = await Task.WhenAll(
            headers.Select(it => client.Send("GET /connectors", null, ("Authorization", it))));
        Assert.Equal(HttpStatusCode.Unauthorized, Assert.Single(responses.Distinct()).Status);
        await server.UntilAudited(it => it is { Kind: AuditKind.Login, Principal: "User:nobody", IsAllowed: false });
        Assert.DoesNotContain(server.Audited, it => $"{it}".Contains("not-the-password"));
    }

    [Fact]
    public async Task AfterTooManyFailuresEvenTheRightPasswordIsRefused()
    {
        var server = await fixture.StartedAsync();
        using var guesser = server.Client();
        for (var attempt = 0; attempt < 20; attempt++)
            Assert.Equal(HttpStatusCode.Unauthorized, (await guesser.LogIn("guessed", $"guess {attempt}")).StatusCode);
        Assert.Equal(HttpStatusCode.TooManyRequests, (await guesser.LogIn("guessed")).StatusCode);
        using var rest = server.Client("guessed");
        Assert.Equal(HttpStatusCode.TooManyRequests, (await rest.Send("GET /connectors")).Status);
        Assert.Equal(HttpStatusCode.SeeOther, (await guesser.LogIn("reader")).StatusCode);
    }

    [Fact]
    public async Task ASessionServesOnlyItsOwnSiteAndEndsAtLogout()
    {
        var server = await fixture.StartedAsync();
        using var browser = server.Client();
        var login = await browser.LogIn("writer", next: "//elsewhere.invalid/ui");
        Assert.Equal("/ui", $"{login.Headers.Location}");
        var cookie = login.Headers.GetValues("Set-Cookie").Single();
        Assert.Matches("^__Host-.*; path=/; secure; samesite=lax; httponly$", cookie);

        const string Change = "PUT /connectors/shop/pause";
        Assert.Equal(HttpStatusCode.NotFound, (await browser.Send(Change, null, ("Origin", server.Url))).Status);
        Assert.Equal(HttpStatusCode.Forbidden,
            (await browser.Send(Change, null, ("Origin", "https://a.invalid"))).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await browser.Send(Change)).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await browser.Send("POST /ui/logout")).Status);

        using var copy = server.Client();
        Assert.Equal(HttpStatusCode.OK,
            (await copy.Send("GET /connectors", null, ("Cookie", cookie.Split(';')[0]))).Status);
        await browser.Send("POST /ui/logout", null, ("Origin", server.Url));
        Assert.Equal(HttpStatusCode.Unauthorized,
            (await copy.Send("GET /connectors", null, ("Cookie", cookie.Split(';')[0]))).Status);
        await server.UntilAudited(it => it is { Action: "Logout", Principal: "User:writer" });
    }

    [Fact]
    public async Task TheLoginPageShowsInputAsTextAndRefusesALargeForm()
    {
        var server = await fixture.StartedAsync();
        using var browser = server.Client();
        var refused = await browser.LogIn("\"><b>", "x", next: "/ui/\"><b>");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.DoesNotContain("<b>", await refused.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        Assert.Equal(HttpStatusCode.BadRequest, (await browser.LogIn("reader", new string('x', 17_000))).StatusCode);
    }

    [Fact]
    public async Task ANewPasswordEndsTheSessionsOfAScramUser()
    {
        var server = await fixture.StartedAsync();
        var cancelled = TestContext.Current.CancellationToken;
        await server.Admin.Users.SetPasswordAsync(
            "zoë", "pass: wörd", ScramMechanism.ScramSha512, cancellation: cancelled);
        using var browser = server.Client();
        await browser.LogIn("zoë", "pass: wörd");
        Assert.Equal(HttpStatusCode.NoContent, (await browser.Send("GET /ui/session")).Status);
        await server.Admin.Users.SetPasswordAsync(
            "zoë", "another", ScramMechanism.ScramSha512, cancellation: cancelled);
        Assert.Equal(HttpStatusCode.Unauthorized, (await browser.Send("GET /ui/session")).Status);
    }

    [Theory]
#pragma warning disable CA5398 // Each version is tested on its own.
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls13)]
#pragma warning restore CA5398
    public async Task AClientCertificateIsALogin(SslProtocols version)
    {
        var server = await fixture.StartedAsync();
        using var certificate = server.Certificates.Client("CN=reader");
        using var client = server.Client(tls: options => Present(options, certificate, version));
        Assert.Equal(HttpStatusCode.OK, (await client.Send("GET /metrics")).Status);
        Assert.Contains("User:reader is not authorized", (await client.Send("GET /clients")).Body);
        Assert.Contains("Continue as reader", (await client.Send("GET /ui/login")).Body);
        await client.PostForm("/ui/login", ("certificate", "yes"));
        Assert.Equal(HttpStatusCode.NoContent, (await client.Send("GET /ui/session")).Status);
    }

    [Fact]
    public async Task AnExpiredOrForeignCertificateIsRefusedAndAudited()
    {
        var server = await fixture.StartedAsync();
        using var other = TestCertificates.NewAuthority("CN=Other CA", null);
        foreach (var certificate in new[]
        {
            TestCertificates.Issue(other, "CN=foreign"),
            TestCertificates.Issue(server.Certificates.Authority, "CN=expired", days: -1),
        })
        {
            using var client = server.Client(tls: options => Present(options, certificate, SslProtocols.None));
            await Assert.ThrowsAsync<HttpRequestException>(() => client.Send("GET /livez"));
            await server.UntilAudited(it => it.Listener == "HTTP" && it.Detail.Contains(certificate.Subject));
        }
    }

    [Fact]
    public async Task ANewCertificateIsServedWhileOpenConnectionsContinue()
    {
        var server = await fixture.StartedAsync();
        var subjects = new List<string>();
        using var open = server.Client(tls: Note);
        await open.Send("GET /livez");
        server.Certificates.Pem(
            Path.GetFileName(server.Certificates.ServerFile), server.Certificates.Server("CN=renewed"));
        await Poll.Until(async () =>
        {
            using var fresh = server.Client(tls: Note);
            await fresh.Send("GET /livez");
            return subjects[^1] == "CN=renewed";
        }, () => subjects[^1]);
        var handshakes = subjects.Count;
        Assert.Equal(HttpStatusCode.OK, (await open.Send("GET /livez")).Status);
        Assert.Equal(("CN=node", handshakes), (subjects[0], subjects.Count));

        void Note(SslClientAuthenticationOptions options) => options.RemoteCertificateValidationCallback =
            (_, certificate, _, errors) =>
            {
                subjects.Add(certificate!.Subject);
                return errors == SslPolicyErrors.None;
            };
    }

    [Fact]
    public async Task ACommandLogsInWithItsProfile()
    {
        var server = await fixture.StartedAsync();
        var profile = server.Certificates.Write("reader.properties", $"""
            http.url={server.Url}
            security.protocol=SASL_SSL
            ssl.truststore.location={server.Certificates.CaFile}
            sasl.username=peer
            sasl.password=peer-secret
            """);
        Assert.Equal("[]", (await ChildProcess.Run(
            "", MillraceServer.Program, "cdc", "status", "--client-config", profile, "-o", "json")).Trim());
        await using var anonymous = MillraceServer.Run(
            "cdc", "status", "--http", server.Url, "--http-ca", server.Certificates.CaFile);
        Assert.Equal(4, await anonymous.Exit(TestContext.Current.CancellationToken));
        Assert.Contains("--profile", anonymous.Errors);
    }

    [Fact]
    public async Task ACommandSaysWhyAServerRefusedTheHandshake()
    {
        var cancelled = TestContext.Current.CancellationToken;
        byte[] fatalAlertProtocolVersion = [21, 3, 3, 0, 2, 2, 70]; // RFC 8446, section 6
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();

        await using var command = MillraceServer.Run("cdc", "status", "--http", $"https://{listener.LocalEndpoint}");
        using var connection = await listener.AcceptSocketAsync(cancelled);
        await connection.SendAsync(fatalAlertProtocolVersion, cancelled);

        Assert.Equal(3, await command.Exit(cancelled));
        Assert.Contains("alert protocol version", command.Errors);
    }

    private static void Present(SslClientAuthenticationOptions options, X509Certificate2 own, SslProtocols version) =>
        (options.ClientCertificateContext, options.EnabledSslProtocols) =
            (SslStreamCertificateContext.Create(own, null, offline: true), version);
}
