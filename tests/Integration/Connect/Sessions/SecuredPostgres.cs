using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Org.BouncyCastle.Security;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>
/// A PostgreSQL whose certificate is signed with RSA-PSS and SHA-384. User <c>scram</c> logs in by password, user
/// <c>client</c> by a certificate of an intermediate authority that the server does not have.
/// </summary>
public sealed class SecuredPostgres : IAsyncLifetime
{
    public const string Password = "s3cret-pw";
    private PrivatePostgres? _postgres;

    public PrivatePostgres Postgres => _postgres ?? throw new InvalidOperationException("not started");

    public string PathOf(string file) => Path.Combine(Postgres.SocketDirectory, file);

    public async ValueTask InitializeAsync()
    {
        if (PrivatePostgres.Binaries() is null)
            return;
        _postgres = await PrivatePostgres.StartAsync();
        await _postgres.SqlAsync("postgres", $"CREATE ROLE scram LOGIN SUPERUSER PASSWORD '{Password}'; "
            + $"CREATE ROLE clear LOGIN SUPERUSER PASSWORD '{Password}'; CREATE ROLE client LOGIN SUPERUSER");
        await _postgres.EnableTlsAsync();
        WriteCertificates();
        await _postgres.RequireAsync("hostssl all scram 127.0.0.1/32 scram-sha-256");
        await _postgres.RequireAsync("hostssl all clear 127.0.0.1/32 password");
        await _postgres.RequireAsync("hostssl all client 127.0.0.1/32 cert");
        await _postgres.KillAsync(); // A reload gives no sign of its end.
        await _postgres.BootAsync();
    }

    public ValueTask DisposeAsync() => _postgres?.DisposeAsync() ?? default;

    private void WriteCertificates()
    {
        using var root = Issue("root", null);
        using var other = Issue("other", null);
        using var intermediate = Issue("intermediate", root);
        using var server = Issue("127.0.0.1", root);
        using var client = Issue("client", intermediate);
        using var serverKey = server.GetRSAPrivateKey()!;
        using var key = client.GetRSAPrivateKey()!;
        var locked = new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 2048);
        File.WriteAllText(PathOf("server.crt"), server.ExportCertificatePem());
        File.WriteAllText(PathOf("server.key"), serverKey.ExportPkcs8PrivateKeyPem());
        File.WriteAllText(PathOf("clients.crt"), root.ExportCertificatePem());
        File.WriteAllText(PathOf("root.crt"), root.ExportCertificatePem());
        File.WriteAllBytes(PathOf("root.der"), root.RawData);
        File.WriteAllText(PathOf("other.crt"), other.ExportCertificatePem());
        X509Certificate2Collection chain = [client, X509CertificateLoader.LoadCertificate(intermediate.RawData)];
        File.WriteAllText(PathOf("client.crt"), chain.ExportCertificatePems());
        File.WriteAllText(PathOf("client.key"), key.ExportRSAPrivateKeyPem());
        File.WriteAllBytes(PathOf("client.pk8"), key.ExportPkcs8PrivateKey());
        File.WriteAllBytes(PathOf("locked.pk8"), key.ExportEncryptedPkcs8PrivateKey(Password, locked));
        File.WriteAllBytes(PathOf("client.p12"), chain.ExportPkcs12(locked, Password));
        File.WriteAllText(PathOf("both.pem"), $"{key.ExportRSAPrivateKeyPem()}\n{chain.ExportCertificatePems()}");

        var (own, trusted) = (new JksStore(), new JksStore());
        own.SetKeyEntry("client", PrivateKeyFactory.CreateKey(key.ExportPkcs8PrivateKey()), Password,
            [.. chain.Select(DotNetUtilities.FromX509Certificate)]);
        trusted.SetCertificateEntry("root", DotNetUtilities.FromX509Certificate(root));
        Save(own, "client.jks");
        Save(trusted, "root.jks");

        // The stores have another password than the key.
        void Save(JksStore store, string name)
        {
            using var file = File.Create(PathOf(name));
            store.Save(file, "store-pw");
        }
    }

    private static X509Certificate2 Issue(string name, X509Certificate2? issuer)
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA384, RSASignaturePadding.Pss);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(
            name is "127.0.0.1" or "client" ? names.Build() : new X509BasicConstraintsExtension(true, false, 0, true));
        if (issuer is null)
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var signed = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }
}
