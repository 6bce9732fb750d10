using System.Buffers.Text;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Millrace.Credentials.Certificates;

/// <summary>Decodes PEM, DER and PKCS12. Every failure is a <see cref="CertificateException"/>.</summary>
internal static class CertificateDecoder
{
    private const string EncryptedKey = "ENCRYPTED PRIVATE KEY";

    /// <summary>macOS loads no key into memory alone, and Windows' TLS cannot use such a key.</summary>
    private static X509KeyStorageFlags KeyStorage =>
        OperatingSystem.IsLinux() ? X509KeyStorageFlags.EphemeralKeySet : X509KeyStorageFlags.Exportable;

    /// <summary>The certificates of a PEM or DER file, without keys; at least one.</summary>
    public static X509Certificate2Collection Certificates(CertificateFile file)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            if (file.Format() == CertificateFormat.Pem)
                certificates.ImportFromPem(file.Text);
            else
                certificates.Add(X509CertificateLoader.LoadCertificate(file.Content.Span));
        }
        catch (CryptographicException)
        {
            throw new CertificateException(file, "holds a damaged certificate", "copy it again from its source");
        }

        return certificates.Count > 0 ? certificates : throw new CertificateException(
            file, "holds no certificate", "add the block that starts with -----BEGIN CERTIFICATE-----");
    }

    public static X509Certificate2Collection Pkcs12(CertificateFile file, TlsSetting password)
    {
        try
        {
            // The default limits refuse stores that Java reads, such as those with more than 200 certificates.
            return X509CertificateLoader.LoadPkcs12Collection(file.Content.Span, password.Value ?? "",
                KeyStorage, Pkcs12LoaderLimits.DangerousNoLimits);
        }
        catch (CryptographicException)
        {
            throw WrongPassword(file, password);
        }
    }

    /// <summary>Joins a certificate with its key, which is in a PEM or DER file.</summary>
    public static X509Certificate2 WithKey(X509Certificate2 certificate, CertificateFile keyFile, TlsSetting password)
    {
        var key = keyFile.Format() == CertificateFormat.Pem ? keyFile.Text : DerKeyAsPem(keyFile.Content);
        if (!key.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            throw new CertificateException(keyFile, "holds no private key", "give the certificate's key too");
        return WithKey(certificate, key, keyFile, password);
    }

    /// <summary>Joins a certificate with its key in PEM, which came from <paramref name="keyFile"/>.</summary>
    public static X509Certificate2 WithKey(
        X509Certificate2 certificate, string key, CertificateFile keyFile, TlsSetting password)
    {
        var isEncrypted = IsEncrypted(key, keyFile);
        try
        {
            var own = certificate.ExportCertificatePem();
            var joined = isEncrypted ? X509Certificate2.CreateFromEncryptedPem(own, key, password.Value)
                : X509Certificate2.CreateFromPem(own, key);
            if (!OperatingSystem.IsWindows())
                return joined;
            using (joined)
                return X509CertificateLoader.LoadPkcs12(joined.Export(X509ContentType.Pkcs12), null, KeyStorage);
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            if (isEncrypted && !Opens(RSA.Create(), key, password) && !Opens(ECDsa.Create(), key, password))
            {
                throw new CertificateException(keyFile,
                    $"holds an encrypted key that is neither RSA nor ECDSA, or {NotItsPassword(password)}",
                    password.Name is null ? "give the key without encryption" : $"check {password}");
            }

            throw new CertificateException(keyFile,
                "holds a private key that is not that of the first certificate, or is neither RSA nor ECDSA",
                "give the certificate first, and its own key");
        }
    }

    /// <summary>An RSA key in a setting, as PEM or as the Base64 of its DER.</summary>
    public static RSA RsaKey(CertificateFile keyText, TlsSetting password)
    {
        var text = keyText.Text;

        // The content decides the kind of key, because markers that are added by hand often name another.
        var hasMarkers = PemEncoding.TryFind(text, out var pem)
            && text[pem.Label].EndsWith("PRIVATE KEY", StringComparison.Ordinal);
        var base64 = hasMarkers ? text[pem.Base64Data] : text;
        var key = Base64.IsValid(base64) ? DerKeyAsPem(Convert.FromBase64String(base64)) : text;
        if (!key.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            throw new CertificateException(keyText, "holds no private key", "give the content of the key's file");
        var isEncrypted = IsEncrypted(key, keyText);
        if (password.IsSet && !isEncrypted)
            throw new CertificateException(keyText, "is not encrypted", $"remove {password}");
        var rsa = RSA.Create();
        try
        {
            if (isEncrypted)
                rsa.ImportFromEncryptedPem(key, password.Value);
            else
                rsa.ImportFromPem(key);
            return rsa;
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            rsa.Dispose();
            throw isEncrypted ? WrongPassword(keyText, password)
                : new CertificateException(keyText, "is damaged, or is no RSA key", "give one whole RSA key");
        }
    }

    public static CertificateException WrongPassword(CertificateFile file, TlsSetting password) => new(
        file, $"is damaged, or {NotItsPassword(password)}",
        password.Name is null ? "give the certificates in PEM" : $"check {password}");

    /// <exception cref="CertificateException">The key's encryption is not that of PKCS #8.</exception>
    private static bool IsEncrypted(string key, CertificateFile keyFile)
    {
        if (key.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
        {
            throw new CertificateException(
                keyFile, "holds a key in OpenSSL's legacy encryption", "convert it with openssl pkcs8 -topk8");
        }

        return key.Contains(EncryptedKey, StringComparison.Ordinal);
    }

    /// <summary>Whether a password opens an encrypted key of an algorithm, which is then disposed.</summary>
    private static bool Opens(AsymmetricAlgorithm algorithm, string key, TlsSetting password)
    {
        using var empty = algorithm;
        try
        {
            empty.ImportFromEncryptedPem(key, password.Value);
            return true;
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    private static string NotItsPassword(TlsSetting password) =>
        password.Name is null ? "has a password" : $"{password} is not its password";

    /// <summary>The types of a key's first two fields distinguish PKCS #8, encrypted PKCS #8, PKCS #1 and SEC 1.
    /// </summary>
    private static string DerKeyAsPem(ReadOnlyMemory<byte> der)
    {
        try
        {
            var fields = new AsnReader(der, AsnEncodingRules.BER).ReadSequence();
            if (fields.PeekTag() != Asn1Tag.Integer)
                return PemEncoding.WriteString(EncryptedKey, der.Span);
            fields.ReadInteger();
            var label = (UniversalTagNumber)fields.PeekTag().TagValue switch
            {
                UniversalTagNumber.Sequence => "PRIVATE KEY",
                UniversalTagNumber.Integer => "RSA PRIVATE KEY",
                _ => "EC PRIVATE KEY",
            };
            return PemEncoding.WriteString(label, der.Span);
        }
        catch (AsnContentException)
        {
            return "";
        }
    }
}
