using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.MySql.Sessions.Io;

/// <summary>Applies the database.ssl.* properties to a TLS handshake. The files are read for each connection, so that
/// renewed certificates need no restart.</summary>
internal static class MySqlTls
{
    /// <exception cref="ConnectorException">A file cannot be used, or the server's certificate is refused.</exception>
    public static async Task HandshakeAsync(SslStream stream, MySqlEndpoint endpoint, CancellationToken cancellation)
    {
        string? problem = null;
        var options = Options(endpoint);
        options.RemoteCertificateValidationCallback =
            (_, _, chain, errors) => (problem = Problem(endpoint, chain, errors)) is null;
        try
        {
            await stream.AuthenticateAsClientAsync(options, cancellation);
        }
        catch (AuthenticationException e)
        {
            throw problem is null
                ? new ConnectorException($"the TLS handshake with {endpoint} failed: {e.GetBaseException().Message}",
                    "enable TLS 1.2 or 1.3 on the server, and check database.ssl.keystore", e)
                : new ConnectorException($"the certificate of {endpoint} is refused: {problem}",
                    "put the CA that issued it into database.ssl.truststore, and use a database.hostname that it "
                    + "names", e);
        }
    }

    private static SslClientAuthenticationOptions Options(MySqlEndpoint endpoint)
    {
        var keystore = new Keystore(new("database.ssl.keystore", endpoint.Keystore),
            new("database.ssl.keystore.password", endpoint.KeystorePassword));
        try
        {
            return new SslClientAuthenticationOptions
            {
                TargetHost = endpoint.Host,
                EnabledSslProtocols = endpoint.TlsVersions.Aggregate(
                    SslProtocols.None, (all, version) => all | Enum.Parse<SslProtocols>($"Tls1{version[^1]}")),
                ClientCertificateContext = keystore.Context(),
                CertificateChainPolicy = Policy(endpoint),
            };
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }

    private static bool Verifies(MySqlEndpoint endpoint) =>
        endpoint.SslMode is not ("disabled" or "preferred" or "required");

    private static string? Problem(MySqlEndpoint endpoint, X509Chain? chain, SslPolicyErrors errors)
    {
        if (!Verifies(endpoint) || errors == SslPolicyErrors.None)
            return null;
        if (errors == SslPolicyErrors.RemoteCertificateNameMismatch)
            return endpoint.SslMode == "verify_ca" ? null : $"it was not issued for {endpoint.Host}";
        var reasons = chain?.ChainStatus.Select(status => status.StatusInformation.Trim()).Distinct() ?? [];
        var roots = endpoint.Truststore.Length == 0 ? "the system's authorities" : endpoint.Truststore;
        return $"it cannot be verified with {roots}: {string.Join(", ", reasons)}";
    }

    private static X509ChainPolicy Policy(MySqlEndpoint endpoint)
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        // Without verification the system's store is not loaded either, which takes long.
        if (!Verifies(endpoint) || endpoint.Truststore.Length > 0)
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        if (Verifies(endpoint))
        {
            var truststore = new Truststore(new("database.ssl.truststore", endpoint.Truststore),
                new("database.ssl.truststore.password", endpoint.TruststorePassword));
            policy.CustomTrustStore.AddRange(truststore.Load());
        }

        return policy;
    }
}
