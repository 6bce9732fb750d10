using System.Security.Cryptography;

namespace Millrace.Credentials.Certificates;

/// <summary>Reads an RSA key that has no certificate, such as one that signs tokens.</summary>
public static class SigningKey
{
    /// <param name="text">PKCS #8, encrypted PKCS #8 or PKCS #1, as PEM or as the Base64 between its markers.</param>
    /// <param name="password">The password of an encrypted key.</param>
    /// <exception cref="CertificateException">The settings cannot be used.</exception>
    public static RSA Load(TlsSetting text, TlsSetting password) =>
        CertificateDecoder.RsaKey(CertificateFile.OfText(text), password);
}
