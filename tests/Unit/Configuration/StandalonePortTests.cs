using System.Net;
using System.Security.Cryptography.X509Certificates;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Shared;
using Millrace.Web;

namespace Millrace.Unit.Configuration;

/// <summary>TLS and logins on the HTTP ports of <c>connect worker</c> and <c>cdc</c>.</summary>
public sealed class StandalonePortTests : IDisposable
{
    private const string Https = "listener.name.https.";
    private const string Mechanisms = "sasl.enabled.mechanisms";
    private const string Users = Https + "plain.sasl.jaas.config="
        + "org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"ann-secret\";";

    private readonly TestCertificates _certificates = new();

    [Fact]
    public async Task AConnectorShowsItsStatusOnlyToAClientWithACertificate()
    {
        using var settings = Settings(true,
            [.. _certificates.ServerSettings.Append("ssl.client.auth=required").Select(setting => Https + setting)]);
        await using var server = await ConnectorServer.StartAsync(
            settings.Open("", _ => { }), "shop",
            () => new ConnectorStatus(ConnectorState.Stopped, "", 0, 0, "", null));
        using var certificate = _certificates.Client("CN=ann");
        using var known = Client(server.Address, certificate);
        using var unknown = Client(server.Address, user: null);

        var (status, cancellation) = ("/connectors/shop/status", TestContext.Current.CancellationToken);
        Assert.Contains("\"shop\"", await known.GetStringAsync(status, cancellation), StringComparison.Ordinal);
        await Assert.ThrowsAsync<HttpRequestException>(() => unknown.GetStringAsync(status, cancellation));
    }

    [Theory]
    [InlineData(false, Users, "would not protect the port")]
    [InlineData(true, Users, "must be PLAIN, OAUTHBEARER or both")]
    [InlineData(true, Https + Mechanisms + "=PLAIN", "names no user")]
    [InlineData(true, Https + "sasl.enabled.mechanism=PLAIN", "no such setting")]
    public void IncompleteLoginsAreRefused(bool usesTls, string setting, string problem) => Assert.Contains(
        problem, Assert.Throws<ConfigException>(() => Settings(usesTls, setting)).Message, StringComparison.Ordinal);

    public void Dispose() => _certificates.Dispose();

    private static StandalonePortSettings Settings(bool usesTls, params string[] settings) =>
        new("--http", new IPEndPoint(IPAddress.Loopback, 0), usesTls,
            settings.Select(setting => setting.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]));

    private HttpClient Client(string address, X509Certificate2? user)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.ClientCertificates = user is null ? [] : [user];
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _certificates.Authority },
        };
        return new HttpClient(handler) { BaseAddress = new Uri($"https://localhost:{address.Split(':')[^1]}") };
    }
}
