using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared;

namespace Millrace.Integration.Security;

/// <summary>Millrace's own client and commands log in at a real server.</summary>
public sealed class LoginServerTests
{
    private const string Sha256 = "SCRAM-SHA-256";

    private static readonly string[] Common =
    [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "delegation.token.secret.key=k",
        "sasl.scram.initial.credentials=" + string.Join(
            ';', ((string[])["admin", "ann", "bob"]).Select(it => $"{Sha256}=[name={it},password={it}-secret]")),
    ];

    [Fact]
    public async Task TheClientLogsInWithATokenOfARealProviderAndRenewsItsSession()
    {
        await using var provider = await OidcProvider.Start();
        await using var server = await Start(
            [.. provider.ServerSettings, "sasl.enabled.mechanisms=OAUTHBEARER", "connections.max.reauth.ms=200"]);

        using var connection = Open(OAuth("app", "app-secret"));
        await Poll.Until(() => connection.IsExpiring, () => "the session has no end");
        connection.RenewSession();

        Assert.Equal(2, connection.Responses); // the handshake and the token, on the same connection
        var foreign = Assert.Throws<ClusterException>(() => Open(OAuth("foreign", "foreign-secret")));
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, foreign.Code);
        await Poll.Until(
            () => server.Errors.Contains("token's audience", StringComparison.Ordinal), () => server.Errors);
        var unknown = Assert.Throws<ClusterUnreachableException>(() => Open(OAuth("app", "wrong")));
        Assert.Contains("HTTP status 401", unknown.Message);

        BrokerEndpoint OAuth(string client, string secret) => At(server, "OAUTHBEARER",
            $"clientId=\"{client}\" clientSecret=\"{secret}\"", provider.TokenUrl);
    }

    [Fact]
    public async Task DelegationTokensFollowTheAclsAndSurviveARestart()
    {
        await using var server = await Start(
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin");
        var forAnn = new CreateDelegationTokenRequest { OwnerPrincipalType = "User", OwnerPrincipalName = "ann" };
        Assert.Equal(ErrorCode.DelegationTokenAuthorizationFailed, Create(As("bob")).ErrorCode);
        var token = Create(As("admin"));
        var byToken = At(server, Sha256,
            $"username=\"{token.TokenId}\" password=\"{Convert.ToBase64String(token.Hmac.Span)}\" tokenauth=true");
        Assert.DoesNotContain("Microsoft.IdentityModel", await File.ReadAllTextAsync(
            $"/proc/{server.Process.Id}/maps", TestContext.Current.CancellationToken));
        await server.Kill();
        await server.StartAgain();

        Assert.Equal(ErrorCode.DelegationTokenRequestNotAllowed, Create(byToken).ErrorCode);
        Assert.Equal([1, 1, 0], [Visible("admin"), Visible("ann"), Visible("bob")]);
        Assert.Equal(ErrorCode.None, Call<RenewDelegationTokenResponse>(
            As("ann"), ApiKey.RenewDelegationToken, new RenewDelegationTokenRequest { Hmac = token.Hmac }).ErrorCode);
        Assert.Equal([ErrorCode.DelegationTokenOwnerMismatch, ErrorCode.None], [Expire("bob"), Expire("ann")]);
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, Assert.Throws<ClusterException>(() => Create(byToken)).Code);

        BrokerEndpoint As(string user) => At(server, Sha256, $"username={user} password={user}-secret");

        CreateDelegationTokenResponse Create(BrokerEndpoint client) =>
            Call<CreateDelegationTokenResponse>(client, ApiKey.CreateDelegationToken, forAnn);

        int Visible(string user) => Call<DescribeDelegationTokenResponse>(As(user), ApiKey.DescribeDelegationToken,
            new DescribeDelegationTokenRequest { Owners = null }).Tokens.Count;

        ErrorCode Expire(string user) => Call<ExpireDelegationTokenResponse>(As(user), ApiKey.ExpireDelegationToken,
            new ExpireDelegationTokenRequest { Hmac = token.Hmac, ExpiryTimePeriodMs = -1 }).ErrorCode;
    }

    /// <summary>Explicit, because a machine that stalls for a fifth of a session lets it expire.</summary>
    [Theory(Explicit = true)]
    [InlineData("produce", "--rate", "1MiB", "--limit-seconds", "0")]
    [InlineData("e2e")]
    public async Task ABenchmarkOutlastsItsSessions(params string[] scenario)
    {
        await using var server = await Start("connections.max.reauth.ms=2000");
        var file = Path.Combine(server.Data, "..", "client.properties");
        await File.WriteAllTextAsync(file, $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={Sha256}\n"
            + "sasl.username=ann\nsasl.password=ann-secret", TestContext.Current.CancellationToken);

        await ChildProcess.Run("", MillraceServer.Program,
            ["bench", .. scenario, "--bootstrap", server.Bootstrap, "--client-config", file, "--seconds", "4"]);

        Assert.DoesNotContain("session has expired", server.Errors);
    }

    private static Task<MillraceServer> Start(params string[] settings) =>
        MillraceServer.Start([.. Common.Concat(settings).SelectMany(line => (string[])["--set", line])]);

    private static BrokerEndpoint At(MillraceServer server, string mechanism, string options, string tokenUrl = "") =>
        new(HostPort.Parse(server.Bootstrap)!.Value, new ClientSettings(server.Bootstrap, new Dictionary<string, string>
        {
            ["security.protocol"] = "SASL_PLAINTEXT",
            ["sasl.mechanism"] = mechanism,
            ["sasl.jaas.config"] = $"Module required {options} ;",
            ["sasl.oauthbearer.token.endpoint.url"] = tokenUrl,
            ["socket.connection.setup.timeout.ms"] = "120000",
        }));

    private static BrokerConnection Open(BrokerEndpoint client) =>
        BrokerConnection.Open(client, TestContext.Current.CancellationToken);

    private static T Call<T>(BrokerEndpoint client, ApiKey key, Protocol.Wire.IMessage request)
        where T : Protocol.Wire.IMessage, new()
    {
        using var connection = Open(client);
        return connection.Call<T>(key, request);
    }
}
