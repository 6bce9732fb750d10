using System.Security.Cryptography.X509Certificates;

namespace Millrace.Credentials.Certificates;

/// <summary>The settings that name the CAs to trust. Every component reads its truststore through this type.</summary>
/// <param name="Location">A PEM, DER, PKCS12 or JKS file.</param>
/// <param name="Password">The password of a PKCS12 or JKS file.</param>
public sealed record Truststore(TlsSetting Location, TlsSetting Password = default)
{
    /// <summary>More certificates, as PEM text.</summary>
    public TlsSetting Text { get; init; }

    /// <summary>Whether the CAs of the operating system stay trusted beside these.</summary>
    public bool KeepsSystem { get; init; }

    /// <summary>Whether <see cref="Password"/> is also that of a key. A JKS file is then read without it.</summary>
    public bool SharesPassword { get; init; }

    /// <summary>Takes Kafka's ssl.truststore.* settings.</summary>
    public static Truststore OfKafka(Func<string, TlsSetting> setting) =>
        new(setting("ssl.truststore.location"), setting("ssl.truststore.password"))
        {
            Text = setting("ssl.truststore.certificates"),
        };

    /// <summary>Trusts only these CAs, and checks no revocation lists; null if there are none, so that those of the
    /// operating system apply.</summary>
    public static X509ChainPolicy? PolicyOf(X509Certificate2Collection trusted)
    {
        if (trusted.Count == 0)
            return null;
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.AddRange(trusted);
        return policy;
    }

    /// <summary>The trusted certificates; empty only if no setting is set.</summary>
    /// <exception cref="CertificateException">A setting cannot be used.</exception>
    public X509Certificate2Collection Load()
    {
        var trusted = Text.IsSet ? CertificateDecoder.Certificates(CertificateFile.OfText(Text)) : [];
        if (!Location.IsSet)
            return trusted;
        var file = CertificateFile.Read(Location);
        var inFile = file.Format() switch
        {
            CertificateFormat.Jks => JksDecoder.Trusted(file, SharesPassword ? default : Password),
            CertificateFormat.Pkcs12 => CertificateDecoder.Pkcs12(file, Password),
            _ => CertificateDecoder.Certificates(file),
        };
        if (inFile.Count == 0)
            throw new CertificateException(file, "holds no certificate", "add the CA's");
        trusted.AddRange(inFile);
        return trusted;
    }

    /// <inheritdoc cref="PolicyOf"/>
    /// <exception cref="CertificateException">A setting cannot be used.</exception>
    public X509ChainPolicy? Policy()
    {
        var policy = PolicyOf(Load());
        if (policy is not null && KeepsSystem)
        {
            using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
            policy.CustomTrustStore.AddRange(system.Certificates);
        }

        return policy;
    }
}
