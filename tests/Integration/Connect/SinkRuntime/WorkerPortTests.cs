using System.Net;
using System.Security.Cryptography.X509Certificates;
using Millrace.Shared;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>TLS and logins on the HTTP port of <c>connect worker</c>.</summary>
public sealed class WorkerPortTests(Servers servers) : IDisposable
{
    private const string Https = "listener.name.https.";
    private const string Mechanisms = "sasl.enabled.mechanisms";
    private const string Users = Https + "plain.sasl.jaas.config="
        + "org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"ann-secret\";";

    private readonly TestCertificates _certificates = new();

    [Fact]
    public async Task AWorkerServesHttpsOnlyToItsUsers()
    {
        servers.Require();
        var file = _certificates.Write("worker.properties", string.Join('\n',
            $"bootstrap.servers={servers.Bootstrap}", "group.id=secured-port", "listeners=https://127.0.0.1:0",
            $"listeners.https.ssl.keystore.location={_certificates.ServerFile}", $"{Https}{Mechanisms}=PLAIN", Users));
        await using var worker = MillraceServer.Run("connect", "worker", file);
        using var deadline = ChildProcess.Deadline();
        var ready = await worker.Output.ReadLineAsync(deadline.Token);
        Assert.True(ready?.StartsWith("ready http=", StringComparison.Ordinal), worker.Errors);
        using var http = Client(ready!);

        Assert.Equal(HttpStatusCode.OK, (await http.Send("GET /livez")).Status);
        foreach (var route in (string[])["GET /connectors", "GET /metrics", "DELETE /connectors/a"])
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.Send(route)).Status);
        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("ann", "wrong");
        Assert.Equal(HttpStatusCode.Unauthorized, (await http.Send("GET /connectors")).Status);
        http.DefaultRequestHeaders.Authorization = SecuredHttp.Basic("ann");
        Assert.Equal(HttpStatusCode.OK, (await http.Send("GET /metrics")).Status);
        Assert.Equal(HttpStatusCode.OK, (await http.Send("GET /connector-plugins")).Status);
    }

    public void Dispose() => _certificates.Dispose();

    private HttpClient Client(string address)
    {
        var handler = new SocketsHttpHandler();
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _certificates.Authority },
        };
        return SecuredHttp.Client($"https://localhost:{address.Split(':')[^1]}", handler);
    }
}
