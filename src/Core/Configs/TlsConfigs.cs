using Millrace.Core.Model;
using Millrace.Protocol.Config;

namespace Millrace.Core.Configs;

/// <summary>The broker's TLS settings. With the prefix <c>listener.name.NAME.</c> each is for one listener.</summary>
internal static class TlsConfigs
{
    public const string KeystoreLocation = "ssl.keystore.location";
    public const string KeystorePassword = "ssl.keystore.password";
    public const string KeystoreKey = "ssl.keystore.key";
    public const string KeystoreChain = "ssl.keystore.certificate.chain";
    public const string KeyLocation = "ssl.key.location";
    public const string KeyPassword = "ssl.key.password";
    public const string TruststoreLocation = "ssl.truststore.location";
    public const string TruststorePassword = "ssl.truststore.password";
    public const string TruststoreCertificates = "ssl.truststore.certificates";
    public const string ClientAuth = "ssl.client.auth";
    public const string Protocols = "ssl.enabled.protocols";
    public const string CipherSuites = "ssl.cipher.suites";
    public const string HostCheck = "ssl.endpoint.identification.algorithm";
    public const string MappingRules = "ssl.principal.mapping.rules";
    public const string InterBrokerProtocol = "security.inter.broker.protocol";

    /// <summary>The listener name under which the certificates for an external etcd are given.</summary>
    public const string EtcdName = "etcd";

    private const string AnyType = "Accepted for compatibility: the format is recognised by the content.";

    public static readonly ConfigDefinition[] OfBroker =
    [
        new(KeystoreLocation, ConfigType.String, null,
            "The node's key and certificate chain, as a PEM, PKCS12 or JKS file. It is reloaded if it changes."),
        new("ssl.keystore.type", ConfigType.String, "JKS", AnyType),
        new(KeystorePassword, ConfigType.Password, null, "The password of a PKCS12 or JKS keystore."),
        new(KeystoreKey, ConfigType.Password, null, $"The private key as PEM text, in place of {KeystoreLocation}."),
        new(KeystoreChain, ConfigType.Password, null, $"The certificate chain of {KeystoreKey}, as PEM text."),
        new(KeyLocation, ConfigType.String, null,
            $"The PEM file of the private key, if {KeystoreLocation} holds only certificates."),
        new(KeyPassword, ConfigType.Password, null, "The password of an encrypted PEM key, or of a JKS key."),
        new(TruststoreLocation, ConfigType.String, null,
            "The certificates that clients' and other nodes' certificates must lead to, as a PEM, PKCS12 or JKS "
            + "file. If not set, those of the operating system."),
        new("ssl.truststore.type", ConfigType.String, "JKS", AnyType),
        new(TruststorePassword, ConfigType.Password, null, "The password of a PKCS12 or JKS truststore."),
        new(TruststoreCertificates, ConfigType.Password, null,
            $"The trusted certificates as PEM text, in place of {TruststoreLocation}."),
        new(ClientAuth, ConfigType.String, "none",
            "Whether clients show a certificate: required, requested or none. A SASL_SSL listener uses it only with "
            + "the prefix listener.name.NAME.",
            new ConfigRule("must be required, requested or none",
                text => text.ToLowerInvariant() is "required" or "requested" or "none")),
        new(Protocols, ConfigType.List, "TLSv1.2,TLSv1.3",
            "The TLS versions that are offered: TLSv1.2, TLSv1.3 or both. Older ones are never offered."),
        new(CipherSuites, ConfigType.List, "",
            "The cipher suites that are offered, by their IANA names; empty means .NET's defaults."),
        new(HostCheck, ConfigType.String, "https",
            "https checks that another node's certificate names its host; empty turns the check off.",
            new ConfigRule("must be https or empty", text => text.ToLowerInvariant() is "https" or "" or "none")),
        new(MappingRules, ConfigType.String, "DEFAULT",
            "Turns a client certificate's subject into a user name: a list of RULE:PATTERN/REPLACEMENT/[L|U] and "
            + "DEFAULT, which keeps the subject. The first match counts.",
            new ConfigRule("must be a list of DEFAULT and RULE:PATTERN/REPLACEMENT/[L|U] with valid patterns",
                text => PrincipalMapping.Parse(text) is not null)),
        new(InterBrokerProtocol, ConfigType.String, "PLAINTEXT",
            "Brokers use the listener of this name between them, unless inter.broker.listener.name is set."),
    ];

    /// <summary>Whether the key is a TLS setting, with or without a listener's prefix.</summary>
    public static bool Has(string key) => key.StartsWith("ssl.", StringComparison.Ordinal)
        || (ListenerConfig.ListenerOf(key) is not null && key.Split('.') is [_, _, _, "ssl", _, ..]);

    public static bool IsDynamic(string key) => Has(key) && !key.EndsWith(MappingRules, StringComparison.Ordinal);
}
