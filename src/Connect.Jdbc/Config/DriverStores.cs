using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>
/// The stores that a JDBC URL names. A driver gets their content, because it reads only some formats itself. They are
/// read for each session, so that renewed certificates need no restart.
/// </summary>
internal sealed record DriverStores
{
    /// <summary>Null if the URL names none, or if the server is not verified.</summary>
    public Truststore? Truststore { get; init; }

    public Keystore? Keystore { get; init; }

    /// <summary>For <see cref="NewValidation"/>: whether the server's certificate must have the host's name.</summary>
    public bool ChecksHost { get; init; }

    /// <summary>For <see cref="NewValidation"/>: whether the system's CAs count besides the truststore's.</summary>
    public bool TrustsSystem { get; init; }

    /// <exception cref="ConnectorException">The truststore cannot be used.</exception>
    public X509Certificate2Collection Trusted() => Loaded(() => Truststore?.Load());

    /// <summary>The own certificate with its key, and then its chain; empty if there is none.</summary>
    /// <exception cref="ConnectorException">The keystore cannot be used.</exception>
    public X509Certificate2Collection Own() => Loaded(() => Keystore?.Load());

    /// <summary>Verifies a server for a driver that takes no CAs; null without a truststore.</summary>
    /// <exception cref="ConnectorException">The truststore cannot be used.</exception>
    public RemoteCertificateValidationCallback? NewValidation()
    {
        if (Truststore.PolicyOf(Trusted()) is not { } policy)
            return null;
        return (_, certificate, presented, errors) =>
        {
            if (certificate is not X509Certificate2 server
                || (ChecksHost && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)))
                return false;
            if (TrustsSystem && !errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors))
                return true;
            using var chain = new X509Chain { ChainPolicy = policy.Clone() };
            chain.ChainPolicy.ExtraStore.AddRange(presented?.ChainPolicy.ExtraStore ?? []);
            return chain.Build(server);
        };
    }

    private static X509Certificate2Collection Loaded(Func<X509Certificate2Collection?> load)
    {
        try
        {
            return load() ?? [];
        }
        catch (CertificateException wrong)
        {
            throw new ConnectorException(wrong);
        }
    }
}
