using Millrace.Credentials.Certificates;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>
/// A truststore's certificates as a temporary PEM file. Microsoft's driver takes no CAs, so its process gets them as
/// the system's, through OpenSSL's variables.
/// </summary>
internal sealed class TrustedFolder : IDisposable
{
    private readonly DirectoryInfo _folder;

    /// <exception cref="ConnectorException">The truststore cannot be used.</exception>
    public TrustedFolder(Truststore truststore)
    {
        string[] certificates;
        try
        {
            certificates = [.. truststore.Load().Select(certificate => certificate.ExportCertificatePem())];
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }

        _folder = Directory.CreateTempSubdirectory("millrace-trusted-");
        File.WriteAllLines(PemFile, certificates);
    }

    private string PemFile => Path.Combine(_folder.FullName, "trusted.pem");

    public void ReplaceSystemStore(IDictionary<string, string?> environment)
    {
        environment["SSL_CERT_FILE"] = PemFile;
        environment["SSL_CERT_DIR"] = _folder.FullName;
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
