using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Millrace.Broker;
using Millrace.Broker.Io.Tls;
using Millrace.Shared;

namespace Millrace.Unit.Configuration;

/// <summary>Kafka's TLS settings and files, as operators write them.</summary>
public sealed class TlsSettingsTests : IDisposable
{
    private const string Listener = "listeners=SSL://127.0.0.1:9092\n";
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private readonly SettingsFolder _folder = new();
    private readonly TestCertificates _certificates = new();

    public void Dispose()
    {
        _folder.Dispose();
        _certificates.Dispose();
    }

    [Theory]
    [InlineData("pkcs12")]
    [InlineData("pem from windows")]
    [InlineData("encrypted pem")]
    [InlineData("two files")]
    [InlineData("inline")]
    public void EveryFormOfAKeystoreIsRead(string form)
    {
        var own = _certificates.Server("CN=own");
        var (key, certificate) = (own.GetECDsaPrivateKey()!, own.ExportCertificatePem());
        var plain = key.ExportPkcs8PrivateKeyPem();
        var chain = $"{certificate}\n{File.ReadAllText(_certificates.CaFile)}";
        var encrypted = key.ExportEncryptedPkcs8PrivateKeyPem(
            "secret", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 10));
        var lines = form switch
        {
            "pkcs12" => $"ssl.keystore.location={_certificates.Pkcs12("k.jks", own)}\nssl.keystore.type=PKCS12\n"
                + $"ssl.keystore.password={TestCertificates.Password}",
            "pem from windows" => "ssl.keystore.location="
                + _folder.Write("k.pem", $"{plain}\n{chain}".ReplaceLineEndings("\r\n"), Encoding.Unicode),
            "encrypted pem" => $"ssl.keystore.location={_folder.Write("k.pem", $"Bag\n{chain}\n{encrypted}")}\n"
                + "ssl.key.password=secret",
            "two files" => $"ssl.keystore.location={_folder.Write("tls.crt", chain)}\n"
                + $"ssl.key.location={_folder.Write("tls.key", key.ExportECPrivateKeyPem())}",
            _ => $"ssl.keystore.key={plain.Replace("\n", "\\\n  ", Ordinal)}\n"
                + $"ssl.keystore.certificate.chain={chain.Replace("\n", "\\\n  ", Ordinal)}",
        };

        var settings = _folder.Server(Listener + lines);

        Assert.Equal(own.Thumbprint, TlsIdentity.Load(settings.Broker, "SSL", _ => { }).Certificate.Thumbprint);
        Assert.DoesNotContain("ssl.", _folder.Notices(settings), Ordinal);
    }

    [Theory]
    [InlineData("ssl.keystore.location={jks}", "is damaged, or ssl.keystore.password is not its password")]
    [InlineData("ssl.keystore.location={node}\nssl.truststore.location={jks}", "server.properties:3: ssl.truststore")]
    [InlineData("ssl.keystore.location={p12}\nssl.keystore.password=guessed", "ssl.keystore.password is not its")]
    [InlineData("ssl.keystore.location={ca}", "holds no private key")]
    [InlineData("ssl.keystore.location={ca}\nssl.key.location={node}", "not that of the first certificate")]
    [InlineData("listener.name.ssl.ssl.keystore.location=/missing", "listener.name.ssl.ssl.keystore.location=/missing")]
    [InlineData("ssl.keystore.key=guessed", "needs ssl.keystore.key and ssl.keystore.certificate.chain")]
    [InlineData("ssl.keystore.location={node}\nssl.enabled.protocols=TLSv1.1", "must include TLSv1.2 or TLSv1.3")]
    [InlineData("ssl.keystore.location={node}\nssl.cipher.suites=AES", "AES is no cipher suite")]
    [InlineData("ssl.keystore.location={node}\nssl.client.auth=true", "must be required, requested or none")]
    [InlineData("ssl.keystore.location={node}\nssl.client.aut=required", "Did you mean ssl.client.auth?")]
    [InlineData("ssl.keystore.location={node}\nlistener.name.SSL.ssl.client.auth=required", "in lower case: ssl")]
    public void AMistakeIsRefusedWithItsRemedyAndNoSecret(string lines, string expected)
    {
        var refusal = _folder.Refusal(() => _folder.Server(Listener + WithFiles(lines)));

        Assert.Contains(expected, refusal, Ordinal);
        Assert.DoesNotContain("guessed", refusal, Ordinal);
    }

    [Theory]
    [InlineData("ssl.keystore.location=/missing", "no effect, no listener uses TLS")]
    [InlineData(Listener + "ssl.keystore.location={node}\nlistener.name.x.ssl.client.auth=none", "is named x")]
    [InlineData(Listener + "ssl.keystore.location={node}\nssl.enabled.protocols=TLSv1.2,TLSv1", "TLSv1 is not offered")]
    [InlineData(Listener + "ssl.keystore.location={node}\nssl.client.auth=required", "of a public CA is accepted")]
    public void ADoubtfulSettingIsReported(string lines, string expected) =>
        Assert.Contains(expected, _folder.Notices(_folder.Server(WithFiles(lines))), Ordinal);

    [Fact]
    public void NodesUseTheProtocolsOfTheListenersBetweenThem()
    {
        var settings = _folder.Server(WithFiles("""
            node.id=1
            controller.quorum.voters=1@localhost:9093,2@localhost:9193
            controller.listener.names=C
            listeners=PLAINTEXT://localhost:9092,SSL://localhost:9094,C://localhost:9093
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,C:SSL
            security.inter.broker.protocol=SSL
            ssl.keystore.location={node}
            """));

        Assert.Equal([SecurityProtocol.Plaintext, SecurityProtocol.Ssl], settings.Listeners.Select(it => it.Protocol));
        Assert.Equal(
            ("SSL", SecurityProtocol.Ssl, SecurityProtocol.Ssl),
            (settings.Cluster!.InterBrokerListenerName, settings.Cluster.InterBrokerProtocol,
                settings.Cluster.ControllerProtocol));
    }

    [Fact]
    public void TheFileOfASecuredKafkaIsAccepted()
    {
        var settings = _folder.Server($"""
            process.roles=broker,controller
            node.id=1
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@127.0.0.1:9093
            listeners=CLIENTS://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,INSIDE://127.0.0.1:9094
            advertised.listeners=CLIENTS://outside:9092,INSIDE://inside:9094
            listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT
            inter.broker.listener.name=INSIDE
            sasl.enabled.mechanisms=SCRAM-SHA-512
            listener.name.clients.scram-sha-512.sasl.jaas.config=\
              org.apache.kafka.common.security.scram.ScramLoginModule required;
            ssl.protocol=TLS
            ssl.keystore.type=PKCS12
            ssl.keystore.location={_certificates.Pkcs12("k.p12", _certificates.Server("CN=k"))}
            ssl.keystore.password={TestCertificates.Password}
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin;User:ANONYMOUS
            """);

        Assert.Equal(
            [(SecurityProtocol.SaslSsl, "outside"), (SecurityProtocol.Plaintext, "inside")],
            settings.Listeners.Select(it => (it.Protocol, it.Advertised.Host)));
    }

    private string WithFiles(string lines)
    {
        var jks = Path.Combine(_folder.Path, "k.jks");
        File.WriteAllBytes(jks, [0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2]);
        if (lines.Contains("{p12}", Ordinal))
            lines = lines.Replace("{p12}", _certificates.Pkcs12("k.p12", _certificates.Authority), Ordinal);
        return lines.Replace("{jks}", jks, Ordinal).Replace("{node}", _certificates.ServerFile, Ordinal)
            .Replace("{ca}", _certificates.CaFile, Ordinal);
    }
}
