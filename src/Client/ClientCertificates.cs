using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Credentials.Certificates;

namespace Millrace.Client;

/// <summary>The trusted CAs and the client certificate. Immutable.</summary>
internal sealed class ClientCertificates
{
    private readonly X509Certificate2Collection _trusted;
    private readonly X509Certificate2Collection _own;

    /// <exception cref="ClientSettingException">A file can't be used.</exception>
    public ClientCertificates(Func<string, string> valueOf)
    {
        try
        {
            _trusted = Truststore.OfKafka(Setting).Load();
            _own = Keystore.OfKafka(Setting).Load();
        }
        catch (CertificateException wrong)
        {
            throw new ClientSettingException(wrong.File.Setting, wrong.File.Path, $"{wrong.Problem}; {wrong.Remedy}");
        }

        Own = Keystore.ContextOf(_own);

        TlsSetting Setting(string name) => new(name, valueOf(name));
    }

    public SslStreamCertificateContext? Own { get; }

    /// <summary>Returns the chain policy for the configured CAs; null to use the system trust store.</summary>
    public X509ChainPolicy? Policy() => Truststore.PolicyOf(_trusted);

    /// <summary>Passes the certificates to librdkafka as PEM, because it does not read every format.</summary>
    public void AddForLibrdkafka(Dictionary<string, string> client)
    {
        if (_trusted.Count > 0)
            client["ssl.ca.pem"] = _trusted.ExportCertificatePems();
        if (_own.Count == 0)
            return;
        using var key = (AsymmetricAlgorithm?)_own[0].GetRSAPrivateKey() ?? _own[0].GetECDsaPrivateKey();
        client["ssl.certificate.pem"] = _own.ExportCertificatePems();
        client["ssl.key.pem"] = key?.ExportPkcs8PrivateKeyPem()
            ?? throw new ClientSettingException(ClientProperties.KeystoreLocation, null,
                "must hold an RSA or ECDSA key");
    }
}
