using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Millrace.Shared;

/// <summary>A CA in a temporary folder, with a certificate for servers on loopback. All keys are ECDSA P-256.</summary>
internal sealed class TestCertificates : IDisposable
{
    public const string Password = "test-store-secret";
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>The principal of <see cref="ServerFile"/>, for super.users.</summary>
    public const string NodePrincipal = "User:CN=node";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-tls-");

    public TestCertificates()
    {
        Authority = NewAuthority("CN=Test CA", issuer: null);
        CaFile = Write("ca.pem", Authority.ExportCertificatePem());
        ServerFile = Pem("node.pem", Server("CN=node"));
    }

    public X509Certificate2 Authority { get; }

    public string CaFile { get; }

    /// <summary>The key and certificate of CN=node, for localhost and 127.0.0.1, as a server and as a client.</summary>
    public string ServerFile { get; }

    /// <summary>Lines of a server's settings.</summary>
    public string[] ServerSettings => [$"ssl.keystore.location={ServerFile}", $"ssl.truststore.location={CaFile}"];

    /// <summary>A CA's certificate with its key; self-signed if there is no issuer.</summary>
    public static X509Certificate2 NewAuthority(string subject, X509Certificate2? issuer, int days = 300) =>
        Sign(subject, issuer, days, new X509BasicConstraintsExtension(true, false, 0, critical: true));

    /// <summary>A certificate with its key. A negative number of days makes one that has expired.</summary>
    public static X509Certificate2 Issue(
        X509Certificate2 issuer, string subject, string usage = ClientUsage, int days = 100) =>
        Sign(subject, issuer, days, new X509EnhancedKeyUsageExtension([new Oid(usage)], critical: false));

    public X509Certificate2 Client(string subject) => Issue(Authority, subject);

    public X509Certificate2 Server(string subject, string host = "localhost", int days = 100)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        if (host == "localhost")
            names.AddIpAddress(IPAddress.Loopback);
        return Sign(subject, Authority, days, names.Build(),
            new X509EnhancedKeyUsageExtension([new Oid(ServerUsage), new Oid(ClientUsage)], critical: false));
    }

    /// <summary>Properties for Java's client and Millrace's, without a login.</summary>
    /// <param name="user">The common name of a new client certificate; null for none.</param>
    /// <param name="protocol">SSL or SASL_SSL.</param>
    public Dictionary<string, string> ClientProperties(string? user = null, string protocol = "SSL")
    {
        var properties = new Dictionary<string, string>
        {
            ["security.protocol"] = protocol,
            ["ssl.truststore.type"] = "PEM",
            ["ssl.truststore.location"] = CaFile,
        };
        if (user is not null)
        {
            properties["ssl.keystore.type"] = "PEM";
            properties["ssl.keystore.location"] = Pem($"{user}.pem", Client($"CN={user}"));
        }

        return properties;
    }

    /// <summary>Writes the key and the certificate to one file, and returns its path.</summary>
    public string Pem(string name, X509Certificate2 certificate) => Write(
        name, $"{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}");

    /// <summary>Writes a PKCS12 file with <see cref="Password"/>, and returns its path.</summary>
    public string Pkcs12(string name, params X509Certificate2[] certificates)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllBytes(path, new X509Certificate2Collection(certificates)
            .ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password));
        return path;
    }

    /// <summary>Replaces a file in one step, and returns its path.</summary>
    public string Write(string name, string text)
    {
        var (path, fresh) = (Path.Combine(_folder.FullName, name), Path.Combine(_folder.FullName, $"{Guid.NewGuid()}"));
        File.WriteAllText(fresh, text);
        File.Move(fresh, path, overwrite: true);
        return path;
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static X509Certificate2 Sign(
        string subject, X509Certificate2? issuer, int days, params X509Extension[] extensions)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        foreach (var extension in extensions)
            request.CertificateExtensions.Add(extension);
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key);
        var now = DateTimeOffset.UtcNow;
        return request.Create(
            issuer?.SubjectName ?? request.SubjectName, signer, now.AddDays(-30), now.AddDays(days),
            RandomNumberGenerator.GetBytes(8)).CopyWithPrivateKey(key);
    }
}
