using System.Security.Cryptography.X509Certificates;
using Millrace.Broker;
using Millrace.Broker.Io.Tls;
using Millrace.Core.Model;
using Millrace.Shared;
using static Millrace.Shared.TestCertificates;

namespace Millrace.Unit.Broker.Tls;

/// <summary>Which certificates are accepted, and as whom.</summary>
public sealed class CertificateTests : IDisposable
{
    private const string Required = "ssl.client.auth=required";
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData("required", "good", "secured User:CN=alice")]
    [InlineData("required", "none", "the client has shown no certificate")]
    [InlineData("required", "expired", "has expired")]
    [InlineData("required", "foreign", "is not signed by a trusted CA")]
    [InlineData("required", "self-signed", "is not signed by a trusted CA")]
    [InlineData("required", "signed by a client", "the certificate 'CN=alice' is")]
    [InlineData("required", "for servers", "extended key usage")]
    [InlineData("requested", "none", "secured nobody")]
    [InlineData("requested", "expired", "has expired")]
    [InlineData("none", "good", "secured nobody")]
    public void AClientIsJudgedByItsCertificate(string clientAuth, string kind, string expected)
    {
        var (authority, client) = (_certificates.Authority, _certificates.Client("CN=mallory"));
        X509Certificate2[] shown = kind switch
        {
            "good" => [Issue(authority, "CN=alice")],
            "expired" => [Issue(authority, "CN=alice", days: -1)],
            "foreign" => [Issue(NewAuthority(authority.Subject, null), "CN=alice")],
            "self-signed" => [NewAuthority("CN=alice", null)],
            "signed by a client" => [Issue(client, "CN=alice"), client],
            "for servers" => [Issue(authority, "CN=alice", ServerUsage)],
            _ => [],
        };

        var outcome = Outcome([.. _certificates.ServerSettings, $"ssl.client.auth={clientAuth}"], shown);

        Assert.Contains(expected, outcome, Ordinal);
    }

    [Fact]
    public void AnIntermediateCaIsAnAnchorAsInJava()
    {
        var intermediate = NewAuthority("CN=Issuing", _certificates.Authority);
        string[] server =
        [
            Required, $"ssl.keystore.location={_certificates.ServerFile}",
            $"ssl.truststore.certificates={intermediate.ExportCertificatePem()}",
        ];

        Assert.Equal("secured User:CN=a", Outcome(server, Issue(intermediate, "CN=a")));
        Assert.Contains("not signed", Outcome(server, Issue(NewAuthority("CN=Issuing", null), "CN=a")), Ordinal);
        Assert.Contains("not signed", Outcome(server, _certificates.Client("CN=a")), Ordinal);
        Assert.Contains("has expired", Outcome(server, Issue(intermediate, "CN=a", days: -1)), Ordinal);
        Assert.Contains("usage", Outcome(server, Issue(intermediate, "CN=a", ServerUsage)), Ordinal);
        Assert.Equal("secured User:CN=a",
            Outcome([Required, .. _certificates.ServerSettings], Issue(intermediate, "CN=a"), intermediate));
    }

    [Theory]
    [InlineData(Required, "secured")]
    [InlineData("listener.name.l." + Required, "the client has shown no certificate")]
    public void AListenerWithLoginsAsksForCertificatesOnlyByItsOwnSetting(string setting, string outcome) =>
        Assert.Equal(outcome, new TlsPair(
            [.. _certificates.ServerSettings, setting], Trust(), SecurityProtocol.SaslSsl).Connect().Server.Outcome);

    [Theory]
    [InlineData("other", 100, "https", "does not name the host localhost")]
    [InlineData("other", 100, "", "secured")]
    [InlineData("localhost", -1, "", "has expired")]
    public void AServerIsJudgedByItsCertificate(string host, int days, string check, string outcome) => Assert.Contains(
        outcome,
        new TlsPair(
            [$"ssl.keystore.location={_certificates.Pem("s.pem", _certificates.Server("CN=s", host, days))}"],
            [.. Trust(), $"ssl.endpoint.identification.algorithm={check}"]).Connect().Client.Outcome,
        Ordinal);

    [Theory]
    [InlineData("ssl.enabled.protocols=TLSv1.3", "ssl.enabled.protocols=TLSv1.2", false)]
    [InlineData("ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", false)]
    [InlineData("ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "ssl.cipher.suites=", true)]
    public void OnlyTheEnabledVersionsAndSuitesAreAgreed(string server, string client, bool isSecured) => Assert.Equal(
        isSecured,
        new TlsPair([.. _certificates.ServerSettings, server], [.. Trust(), client]).Connect().Server.Outcome
            == "secured");

    [Fact]
    public void ASubjectThatNoRuleMapsIsRefused()
    {
        string[] server = [Required, .. _certificates.ServerSettings, "ssl.principal.mapping.rules=RULE:CN=a(.+)/$1/U"];

        Assert.Equal("secured User:LICE", Outcome(server, _certificates.Client("CN=alice")));
        Assert.Contains("matches no rule", Outcome(server, _certificates.Client("CN=bob")), Ordinal);
    }

    [Theory]
    [InlineData("CN=Duke, OU=Java Soft, O=Sun, S=CA, C=US", "CN=Duke,OU=Java Soft,O=Sun,ST=CA,C=US")]
    [InlineData("CN=\"a,OU=b\", DC=org", @"CN=a\,OU\=b,DC=org")]
    [InlineData("E=a@b.c, CN=\" Jörg \"", @"1.2.840.113549.1.9.1=#16056140622e63,CN=\ Jörg\ ")]
    public void ASubjectIsWrittenAsJavaWritesIt(string subject, string expected) =>
        Assert.Equal(expected, DistinguishedName.Of(new X500DistinguishedName(subject)));

    [Theory]
    [InlineData("", "CN=a,O=b", "CN=a,O=b")]
    [InlineData("RULE:^CN=(.*?),OU=Apps.*$/$1/L, DEFAULT", "CN=Shop,OU=Apps,O=x", "shop")]
    [InlineData("RULE:^CN=(.*?),OU=Apps.*$/$1/L, DEFAULT", "CN=Shop,OU=Other", "CN=Shop,OU=Other")]
    [InlineData(@"RULE:^CN=(.*?),O=(.*)$/$1\/$2\$/,RULE:.*/x/", "CN=a,O=b", "a/b$")]
    [InlineData("RULE:^CN=(?<user>[a-z]{1,3})$/${user}-$10/", "CN=abc", "abc-abc0")]
    [InlineData("RULE:CN=admin/operator/", "CN=admin2", null)]
    public void TheFirstRuleThatMatchesTheWholeSubjectNamesTheUser(string rules, string subject, string? user) =>
        Assert.Equal(user, PrincipalMapping.Parse(rules)!.Apply(subject));

    [Theory]
    [InlineData("default")]
    [InlineData("RULE:a/b")]
    [InlineData("RULE:a/b/X")]
    [InlineData("RULE:a)|(b/c/")]
    [InlineData("DEFAULT,,DEFAULT")]
    public void MalformedRulesAreRefused(string rules) => Assert.Null(PrincipalMapping.Parse(rules));

    private string[] Trust() => [$"ssl.truststore.location={_certificates.CaFile}"];

    private string Outcome(string[] server, params X509Certificate2[] shown)
    {
        string[] client = shown.Length == 0 ? Trust() :
        [
            .. Trust(), $"ssl.keystore.key={shown[0].GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}",
            $"ssl.keystore.certificate.chain={new X509Certificate2Collection(shown).ExportCertificatePems()}",
        ];
        var end = new TlsPair(server, client).Connect().Server;
        return end.Outcome == "secured" ? $"secured {end.Tls.Principal?.ToString() ?? "nobody"}" : end.Outcome!;
    }
}
