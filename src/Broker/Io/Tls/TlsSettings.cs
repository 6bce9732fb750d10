using System.Diagnostics.CodeAnalysis;
using System.Formats.Asn1;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Model;

namespace Millrace.Broker.Io.Tls;

/// <summary>A listener's certificates and TLS settings, as they were loaded at one time. Immutable.</summary>
internal sealed class TlsSettings
{
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    private readonly X509Certificate2Collection _trusted;
    private readonly SslStreamCertificateContext? _own;
    private readonly SslProtocols _protocols;
    private readonly CipherSuitesPolicy? _ciphers;
    private readonly PrincipalMapping _mapping;
    private readonly string _clientAuth;
    private readonly bool _checksHost;

    /// <param name="config">The listener's settings.</param>
    /// <param name="protocol">The listener's protocol; null if the settings are only for outbound connections.</param>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public TlsSettings(ListenerConfig config, SecurityProtocol? protocol)
    {
        var stores = new KeyStores(config);
        _trusted = stores.Trusted();
        var own = stores.Own();
        if (own.Count > 0)
        {
            Certificate = own[0];
            own.RemoveAt(0);
            own.AddRange(_trusted); // It may complete the chain.
            _own = SslStreamCertificateContext.Create(Certificate, own, offline: true);
            FirstToExpire = ChainOf(Certificate, own).MinBy(certificate => certificate.NotAfter);
        }
        else if (protocol is not null)
        {
            throw stores.Wrong(TlsConfigs.KeystoreLocation, $"the listener {config.Listener} uses TLS and needs a "
                + "certificate. Give a PEM, PKCS12 or JKS file, or run 'millrace security init'");
        }

        (_protocols, _ciphers) = (Protocols(config, stores), Ciphers(config, stores));
        _mapping = PrincipalMapping.Parse(config.Find(TlsConfigs.MappingRules)!)!;
        _checksHost = config.Find(TlsConfigs.HostCheck)!.Equals("https", StringComparison.OrdinalIgnoreCase);

        // Kafka has always ignored the general setting on listeners with logins (KIP-684).
        _clientAuth = (protocol == SecurityProtocol.Ssl ? config.Find(TlsConfigs.ClientAuth)
            : config.FindOwn(TlsConfigs.ClientAuth))?.ToLowerInvariant() ?? "none";
    }

    /// <summary>The own certificate; null only for outbound connections without one.</summary>
    public X509Certificate2? Certificate { get; }

    /// <summary>The own certificate, or one of its issuers in the key store or truststore that expires sooner.
    /// </summary>
    public X509Certificate2? FirstToExpire { get; }

    public bool HasTruststore => _trusted.Count > 0;

    public bool AsksForCertificate => _clientAuth != "none";

    /// <summary>Whether the certificate's extended key usage, if it has one, includes serving.</summary>
    public static bool MayServe(X509Certificate2 certificate) => certificate.Extensions
        .OfType<X509EnhancedKeyUsageExtension>().All(usage => usage.EnhancedKeyUsages[ServerUsage] is not null);

    /// <summary>Null if no mapping rule gives the certificate's subject a name.</summary>
    public KafkaPrincipal? PrincipalOf(X509Certificate2 certificate)
    {
        try
        {
            return _mapping.Apply(DistinguishedName.Of(certificate.SubjectName)) is { Length: > 0 } name
                ? KafkaPrincipal.User(name)
                : null;
        }
        catch (AsnContentException)
        {
            return null;
        }
    }

    /// <summary>The options for one handshake with a client.</summary>
    public SslServerAuthenticationOptions ForClient(TlsVerdict verdict) => Server(
        AsksForCertificate,
        (certificate, chain, errors) => certificate is null
            ? verdict.Accepts(_clientAuth == "required" ? "the client has shown no certificate" : null)
            : verdict.Accepts(certificate, Problem(certificate, chain, errors)
                ?? ((verdict.Principal = PrincipalOf(certificate)) is null
                    ? $"matches no rule of {TlsConfigs.MappingRules}"
                    : null)));

    /// <summary>The options for one handshake with a caller that must be a node, whatever ssl.client.auth is.</summary>
    /// <param name="verdict">Gets the outcome.</param>
    /// <param name="whyNoNode">Judges a trusted certificate; returns null if it is a node's.</param>
    public SslServerAuthenticationOptions ForNode(TlsVerdict verdict, Func<X509Certificate2, string?> whyNoNode) =>
        Server(asksForCertificate: true, (certificate, chain, errors) => certificate is null
            ? verdict.Accepts("the caller has shown no certificate")
            : verdict.Accepts(certificate,
                Problem(certificate, chain, errors, ignoresUsage: MayServe(certificate)) ?? whyNoNode(certificate)));

    /// <summary>The options for one handshake with a server.</summary>
    public SslClientAuthenticationOptions ToServer(string host, TlsVerdict verdict) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _own,
        EnabledSslProtocols = _protocols,
        CipherSuitesPolicy = _ciphers,
        AllowRenegotiation = false,
        AllowTlsResume = false,
        CertificateChainPolicy = Policy(),
        RemoteCertificateValidationCallback = (_, shown, chain, errors) => shown is not X509Certificate2 certificate
            ? verdict.Accepts("the server has shown no certificate")
            : verdict.Accepts(certificate, Problem(certificate, chain, errors)
                ?? (_checksHost && errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
                    ? $"does not name the host {host}"
                    : null)),
    };

    /// <summary>Of several issuers with one name, as while a CA is being renewed, takes the one that lasts longest.
    /// </summary>
    private static List<X509Certificate2> ChainOf(X509Certificate2 certificate, X509Certificate2Collection issuers)
    {
        List<X509Certificate2> chain = [certificate];
        while (issuers.Where(issuer => issuer.Subject == chain[^1].Issuer).MaxBy(issuer => issuer.NotAfter) is { } next
            && !chain.Contains(next))
            chain.Add(next);
        return chain;
    }

    [SuppressMessage("Security", "CA5398", Justification = "The operator chooses among the two current versions.")]
    private static SslProtocols Protocols(ListenerConfig config, KeyStores stores)
    {
        var names = ConfigText.Items(config.Find(TlsConfigs.Protocols)!);
        var protocols = (names.Length == 0 || names.Contains("TLSv1.2") ? SslProtocols.Tls12 : 0)
            | (names.Length == 0 || names.Contains("TLSv1.3") ? SslProtocols.Tls13 : 0);
        return protocols != 0 ? protocols : throw stores.Wrong(TlsConfigs.Protocols, "must include TLSv1.2 or TLSv1.3");
    }

    private static CipherSuitesPolicy? Ciphers(ListenerConfig config, KeyStores stores)
    {
        var suites = ConfigText.Items(config.Find(TlsConfigs.CipherSuites)!).Select(name =>
            Enum.TryParse<TlsCipherSuite>(name, out var suite) && Enum.IsDefined(suite) ? suite
                : throw stores.Wrong(
                    TlsConfigs.CipherSuites, $"{name} is no cipher suite. Give names such as TLS_AES_256_GCM_SHA384"))
            .ToList();
        if (suites.Count == 0)
            return null;
        return OperatingSystem.IsWindows()
            ? throw stores.Wrong(TlsConfigs.CipherSuites,
                "Windows chooses the cipher suites for all programs. Remove this setting, and use its group policy")
            : new CipherSuitesPolicy(suites);
    }

    private SslServerAuthenticationOptions Server(
        bool asksForCertificate, Func<X509Certificate2?, X509Chain?, SslPolicyErrors, bool> accepts) => new()
        {
            ServerCertificateContext = _own,
            EnabledSslProtocols = _protocols,
            CipherSuitesPolicy = _ciphers,
            ClientCertificateRequired = asksForCertificate,
            AllowRenegotiation = false,
            AllowTlsResume = !asksForCertificate, // A resumed session lacks the client's intermediate certificates.
            CertificateChainPolicy = Policy(),
            RemoteCertificateValidationCallback =
                (_, certificate, chain, errors) => accepts(certificate as X509Certificate2, chain, errors),
        };

    /// <summary>Nothing is downloaded, because the other end chooses the addresses in its certificate.</summary>
    private X509ChainPolicy Policy()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = HasTruststore ? X509ChainTrustMode.CustomRootTrust : X509ChainTrustMode.System,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(_trusted);
        return policy;
    }

    /// <summary>What is wrong with a certificate's chain, as a predicate; null if it is trusted.</summary>
    private string? Problem(
        X509Certificate2 certificate, X509Chain? chain, SslPolicyErrors errors, bool ignoresUsage = false)
    {
        const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
        if ((errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None)
            return null;
        if (chain is not { ChainStatus.Length: > 0 })
            return "cannot be verified";
        var flags = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, it) => all | it.Status);
        if (ignoresUsage)
            flags &= ~X509ChainStatusFlags.NotValidForUsage;

        // In Java every certificate of a truststore is an anchor; in .NET only a self-signed one is.
        if (chain.ChainElements.Any(element => _trusted.Any(
            trusted => trusted.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span))))
            flags &= ~NoRoot;
        return flags == X509ChainStatusFlags.NoError ? null
            : (flags & (NoRoot | X509ChainStatusFlags.NotSignatureValid)) != 0 ? "is not signed by a trusted CA"
            : flags.HasFlag(X509ChainStatusFlags.NotTimeValid) ? "or its CA's has expired or is not yet valid (it "
                + $"is valid from {certificate.NotBefore.ToUniversalTime():u} to "
                + $"{certificate.NotAfter.ToUniversalTime():u})"
            : flags.HasFlag(X509ChainStatusFlags.NotValidForUsage) ? "has an extended key usage that forbids this use"
            : $"is invalid ({flags})";
    }
}
