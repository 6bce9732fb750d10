using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Org.BouncyCastle.Pkcs;
using Org.BouncyCastle.Security;

namespace Millrace.Credentials.Certificates;

/// <summary>Decodes Java's own key stores. It is a type of its own, so that only these files load BouncyCastle.
/// </summary>
internal static class JksDecoder
{
    /// <summary>What Java trusts: the trusted entries, and the first certificate of each key entry.</summary>
    public static X509Certificate2Collection Trusted(CertificateFile file, TlsSetting password) =>
        Decode(file, password, () =>
        {
            var store = Open(file, password);
            return Converted(store.Aliases.Select(store.GetCertificate));
        });

    /// <summary>The first key entry by alias with its chain, and then the trusted entries, which may complete the
    /// chain. It is empty if the store has no key.</summary>
    public static X509Certificate2Collection Own(CertificateFile file, TlsSetting password, TlsSetting keyPassword) =>
        Decode(file, password, () =>
        {
            var store = Open(file, password);
            if (store.Aliases.Where(store.IsKeyEntry).Min(StringComparer.Ordinal) is not { } alias)
                return [];
            var trusted = store.Aliases.Where(store.IsCertificateEntry).Select(store.GetCertificate);
            var own = Converted(store.GetCertificateChain(alias).Concat(trusted));
            var pem = PemEncoding.WriteString("PRIVATE KEY", KeyOf(file, store, alias, password, keyPassword));
            own[0] = CertificateDecoder.WithKey(own[0], pem, file, keyPassword);
            return own;
        });

    private static byte[] KeyOf(
        CertificateFile file, JksStore store, string alias, TlsSetting password, TlsSetting keyPassword)
    {
        var used = keyPassword.Or(password);
        try
        {
            return PrivateKeyInfoFactory.CreatePrivateKeyInfo(store.GetKey(alias, used.Value.AsSpan())).GetEncoded();
        }
        catch (IOException)
        {
            throw new CertificateException(file, $"holds a key that {used} does not open", keyPassword.Name is null
                ? "give the key the store's password with keytool -keypasswd"
                : $"give the key's password in {keyPassword}");
        }
    }

    /// <summary>As in Java, a store is read without a password too, and its checksum is then not verified.</summary>
    private static JksStore Open(CertificateFile file, TlsSetting password)
    {
        var store = new JksStore();
        using var content = new MemoryStream(file.Content.ToArray());
        store.Load(content, password.IsSet ? password.Value!.ToCharArray() : null);
        return store;
    }

    private static X509Certificate2Collection Converted(IEnumerable<Org.BouncyCastle.X509.X509Certificate?> entries) =>
        [.. entries.Where(it => it is not null).Select(it => X509CertificateLoader.LoadCertificate(it!.GetEncoded()))];

    private static T Decode<T>(CertificateFile file, TlsSetting password, Func<T> decode)
    {
        try
        {
            return decode();
        }
        catch (Exception failure) when (failure is not CertificateException) // BouncyCastle has no common type.
        {
            throw CertificateDecoder.WrongPassword(file, password);
        }
    }
}
