using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Millrace.Core.Configs;
using Millrace.Credentials.Certificates;
using static Millrace.Core.Configs.TlsConfigs;

namespace Millrace.Broker.Io.Tls;

/// <summary>
/// A listener's keystore and truststore. Every failure is an <see cref="InvalidConfigException"/> that shows no secret.
/// </summary>
internal sealed class KeyStores(ListenerConfig config)
{
    private const string Hidden = "[hidden]";

    /// <summary>The own certificate with its key, and then the rest of its chain; empty if none is configured.
    /// </summary>
    public X509Certificate2Collection Own()
    {
        if (Has(KeystoreKey) || Has(KeystoreChain))
        {
            if (Has(KeystoreLocation))
                throw Wrong(KeystoreLocation, $"cannot be set together with {config.KeyOf(KeystoreKey)}; keep one");
            if (!Has(KeystoreKey) || !Has(KeystoreChain))
                throw Wrong(Has(KeystoreKey) ? KeystoreKey : KeystoreChain, $"needs {KeystoreKey} and {KeystoreChain}");
        }

        var store = Keystore.OfKafka(Setting) with
        {
            ChainText = Setting(KeystoreChain),
            KeyText = Setting(KeystoreKey),
        };
        return Loaded(store.Load);
    }

    /// <summary>The trusted certificates; empty if those of the operating system apply.</summary>
    public X509Certificate2Collection Trusted() => Has(TruststoreCertificates) && Has(TruststoreLocation)
        ? throw Wrong(TruststoreLocation, $"cannot be set together with {TruststoreCertificates}; keep one")
        : Loaded(Truststore.OfKafka(Setting).Load);

    /// <summary>A value that changes whenever a TLS setting or one of the files does.</summary>
    public string Fingerprint()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var setting in OfBroker)
            hash.AppendData(Encoding.UTF8.GetBytes($"{config.Find(setting.Name)}\n"));
        foreach (var file in new string[] { KeystoreLocation, KeyLocation, TruststoreLocation }.Where(Has))
        {
            try
            {
                hash.AppendData(CertificateFile.Read(Setting(file)).Content.Span);
            }
            catch (CertificateException unreadable)
            {
                hash.AppendData(Encoding.UTF8.GetBytes(unreadable.Message));
            }
        }

        return Convert.ToHexString(hash.GetCurrentHash());
    }

    public InvalidConfigException Wrong(string key, string problem) => new(config.KeyOf(key),
        key == KeystoreKey || key == KeystoreChain || key == TruststoreCertificates ? Hidden : config.Find(key),
        problem);

    private static X509Certificate2Collection Loaded(Func<X509Certificate2Collection> load)
    {
        try
        {
            return load();
        }
        catch (CertificateException wrong)
        {
            throw new InvalidConfigException(
                wrong.File.Setting, wrong.File.Path ?? Hidden, $"{wrong.Problem}; {wrong.Remedy}");
        }
    }

    private bool Has(string key) => Setting(key).IsSet;

    private TlsSetting Setting(string key) => new(config.KeyOf(key), config.Find(key));
}
