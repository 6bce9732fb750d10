using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Millrace.Credentials.Certificates;

/// <summary>The settings that name a certificate and its key. Every component reads its keystore through this type.
/// Where only one of the two passwords is set, it stands for both.</summary>
/// <param name="Location">A PKCS12 or JKS file, or a PEM or DER file that begins with the own certificate.</param>
/// <param name="Password">The password of a PKCS12 or JKS file.</param>
public sealed record Keystore(TlsSetting Location, TlsSetting Password = default)
{
    /// <summary>A PEM or DER file with the key, if <see cref="Location"/> has only certificates.</summary>
    public TlsSetting KeyLocation { get; init; }

    public TlsSetting KeyPassword { get; init; }

    /// <summary>The certificates as PEM text, in place of <see cref="Location"/>.</summary>
    public TlsSetting ChainText { get; init; }

    /// <summary>The key of <see cref="ChainText"/> as PEM text.</summary>
    public TlsSetting KeyText { get; init; }

    /// <summary>Takes Kafka's settings for a keystore in a file, and librdkafka's ssl.key.location.</summary>
    public static Keystore OfKafka(Func<string, TlsSetting> setting) =>
        new(setting("ssl.keystore.location"), setting("ssl.keystore.password"))
        {
            KeyLocation = setting("ssl.key.location"),
            KeyPassword = setting("ssl.key.password"),
        };

    /// <summary>
    /// Takes PostgreSQL's sslcert, sslkey and sslpassword. As in its JDBC driver, the key's file may have the
    /// certificate too. The one password is that of the key, so a JKS file may have another.
    /// </summary>
    public static Keystore OfPostgres(TlsSetting certificate, TlsSetting key, TlsSetting password) =>
        IsWholeStore(key, acceptsPem: !certificate.IsSet)
            ? new(key) { KeyPassword = password }
            : new(certificate) { KeyLocation = key, KeyPassword = password };

    /// <summary>What a TLS client presents; null if no certificate is set.</summary>
    public static SslStreamCertificateContext? ContextOf(X509Certificate2Collection own) =>
        own.Count > 0 ? SslStreamCertificateContext.Create(own[0], own, offline: true) : null;

    /// <summary>The own certificate with its key, and then the rest of its chain; empty if none is set.</summary>
    /// <exception cref="CertificateException">A setting cannot be used.</exception>
    public X509Certificate2Collection Load()
    {
        if (!Location.IsSet && !ChainText.IsSet)
            return [];
        var file = Location.IsSet ? CertificateFile.Read(Location) : CertificateFile.OfText(ChainText);
        var all = file.Format() switch
        {
            CertificateFormat.Jks => JksDecoder.Own(file, Password, KeyPassword),
            CertificateFormat.Pkcs12 => CertificateDecoder.Pkcs12(file, Password.Or(KeyPassword)),
            _ => ChainWithKey(file),
        };
        return all.Any(it => it.HasPrivateKey) ? [.. all.OrderBy(it => !it.HasPrivateKey)]
            : throw new CertificateException(file, "holds no private key", "give the keystore, not the truststore");
    }

    /// <inheritdoc cref="ContextOf"/>
    /// <exception cref="CertificateException">A setting cannot be used.</exception>
    public SslStreamCertificateContext? Context() => ContextOf(Load());

    /// <summary>Whether a file is readable, and of a kind that has a key together with its certificates.</summary>
    private static bool IsWholeStore(TlsSetting location, bool acceptsPem)
    {
        try
        {
            return location.IsSet && CertificateFile.Read(location) is var file
                && (file.Format() is CertificateFormat.Pkcs12 or CertificateFormat.Jks
                    || (acceptsPem && file.Text.Contains("-----BEGIN CERTIFICATE-----", StringComparison.Ordinal)));
        }
        catch (CertificateException)
        {
            return false;
        }
    }

    private X509Certificate2Collection ChainWithKey(CertificateFile file)
    {
        var chain = CertificateDecoder.Certificates(file);
        var keyFile = file;
        if (KeyText.IsSet)
            keyFile = CertificateFile.OfText(KeyText);
        else if (KeyLocation.IsSet)
            keyFile = CertificateFile.Read(KeyLocation);
        chain[0] = CertificateDecoder.WithKey(chain[0], keyFile, KeyPassword.Or(Password));
        return chain;
    }
}
