using Millrace.Base.Config;
using Millrace.Bench.Wire;
using Millrace.Client;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>A TLS listener beside a single node's plaintext one, with the default versions and cipher suites.</summary>
internal sealed class TlsListener(TestCertificates certificates)
{
    private readonly int _port = Demo.FreePort.Next();

    /// <summary>Millrace's settings, with the placeholders of a broker's command.</summary>
    public string[] Settings => [$"listeners={Listeners}", .. Common];

    public string[] KafkaSettings =>
    [
        $"listeners={Listeners},CONTROLLER://127.0.0.1:{{port+1}}", .. Common,
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
    ];

    private string Listeners => $"PLAINTEXT://127.0.0.1:{{port}},SSL://127.0.0.1:{_port}";

    private string[] Common =>
    [
        $"advertised.listeners={Listeners}", "ssl.keystore.type=PEM", "ssl.truststore.type=PEM",
        .. certificates.ServerSettings,
    ];

    /// <summary>The same server as a client of this listener sees it.</summary>
    public Side Connect(Side plaintext)
    {
        var settings = new ClientSettings($"127.0.0.1:{_port}", certificates.ClientProperties());
        var endpoint = Cluster.Endpoint(new HostPort("127.0.0.1", _port), settings);
        return new Side($"{plaintext} over TLS", endpoint, plaintext.Pids);
    }
}
