using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>Applies the database.ssl* properties to a TLS handshake, for our own connections and Npgsql's alike.
/// </summary>
internal static class PostgresTls
{
    /// <summary>Reads the files for each connection, so that renewed certificates need no restart.</summary>
    /// <param name="options">The handshake's options.</param>
    /// <param name="endpoint">One server.</param>
    /// <param name="pinned">The only server certificate to accept; null if sslmode alone decides.</param>
    /// <exception cref="AuthenticationFailedException">A file cannot be used.</exception>
    public static void Configure(SslClientAuthenticationOptions options, PostgresEndpoint endpoint, byte[]? pinned)
    {
        options.TargetHost = endpoint.Host;
        options.ClientCertificates = null; // Npgsql adds one from the server's own variables and home directory.
        try
        {
            options.ClientCertificateContext = KeystoreOf(endpoint).Context();
            if (endpoint is { VerifiesServer: true, SslRootCertificate: not ("" or "system") })
            {
                var roots = new TlsSetting("database.sslrootcert", endpoint.SslRootCertificate);
                options.CertificateChainPolicy =
                    new Truststore(roots, PasswordOf(endpoint)) { SharesPassword = true }.Policy();
            }
        }
        catch (CertificateException wrong)
        {
            throw new AuthenticationFailedException($"{wrong.File} cannot be used: it {wrong.Problem}", wrong.Remedy);
        }

        options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
        {
            if (pinned is not null && !pinned.AsSpan().SequenceEqual(certificate?.GetRawCertData()))
                throw new IOException("the server presented another certificate than the one that channel binding "
                    + "had just verified");
            // As in libpq, only some values of database.sslmode verify the server.
            var problem = endpoint.VerifiesServer ? Problem(endpoint, chain, errors) : null;
            return problem is null ? true : throw new AuthenticationException(problem);
        };
    }

    public static Keystore KeystoreOf(PostgresEndpoint endpoint) => Keystore.OfPostgres(
        new("database.sslcert", endpoint.SslCertificate), new("database.sslkey", endpoint.SslKey),
        PasswordOf(endpoint));

    private static TlsSetting PasswordOf(PostgresEndpoint endpoint) =>
        new("database.sslpassword", endpoint.SslPassword);

    private static string? Problem(PostgresEndpoint endpoint, X509Chain? chain, SslPolicyErrors errors)
    {
        if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) != SslPolicyErrors.None)
        {
            var roots = endpoint.SslRootCertificate is "" or "system"
                ? "the system's authorities" : endpoint.SslRootCertificate;
            var reasons = chain?.ChainStatus.Select(status => status.StatusInformation.Trim()).Distinct() ?? [];
            return $"it cannot be verified with {roots}: {string.Join(", ", reasons)}";
        }
        return errors != SslPolicyErrors.None && endpoint.SslMode == "verify-full"
            ? $"it was not issued for {endpoint.Host}" : null;
    }
}
