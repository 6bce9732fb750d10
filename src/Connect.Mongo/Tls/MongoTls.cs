using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Credentials.Certificates;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Tls;

/// <summary>Gives the driver the content of a truststore and a keystore.</summary>
internal static class MongoTls
{
    /// <exception cref="ConnectorException">A store cannot be used.</exception>
    public static void UseStores(
        this MongoClientSettings settings, Truststore truststore, Keystore keystore, bool allowsAnyName)
    {
        var trusted = Loaded(truststore.Load);
        var own = Loaded(keystore.Load);
        settings.SslSettings = new SslSettings
        {
            CheckCertificateRevocation = false,
            ClientCertificates = own.Count > 0 ? own : null,
            ServerCertificateValidationCallback = settings.AllowInsecureTls ? null : (_, certificate, chain, errors) =>
                IsTrusted(certificate as X509Certificate2, chain, trusted,
                    allowsAnyName ? errors & ~SslPolicyErrors.RemoteCertificateNameMismatch : errors),
        };
    }

    private static bool IsTrusted(
        X509Certificate2? certificate, X509Chain? sent, X509Certificate2Collection trusted, SslPolicyErrors errors)
    {
        if (certificate is null || Truststore.PolicyOf(trusted) is not { } policy)
            return errors == SslPolicyErrors.None;
        using var chain = new X509Chain { ChainPolicy = policy };
        policy.DisableCertificateDownloads = true;
        policy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.1")); // server authentication
        policy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore ?? []);
        return (errors & ~SslPolicyErrors.RemoteCertificateChainErrors) == 0 && chain.Build(certificate);
    }

    private static X509Certificate2Collection Loaded(Func<X509Certificate2Collection> load)
    {
        try
        {
            return load();
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }
}
