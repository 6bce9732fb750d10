using Millrace.Base.Config;
using Millrace.Core.Model;

namespace Millrace.Core.Configs;

/// <summary>The broker's TLS settings. With the prefix <c>listener.name.NAME.</c> each is for one listener.</summary>
internal static class TlsConfigs
{
    /// <summary>The listener name under which the certificates for an external etcd are given.</summary>
    public const string EtcdName = "etcd";

    private const string AnyType = "Accepted for compatibility: the format is recognised by the content.";

    public static readonly SettingList OfBroker = new();

    public static readonly StringSetting KeystoreLocation = new(OfBroker, "ssl.keystore.location", null,
        "The node's key and certificate chain, as a PEM, PKCS12 or JKS file. It is reloaded if it changes.");
    public static readonly StringSetting KeystoreType = new(OfBroker, "ssl.keystore.type", "JKS", AnyType);
    public static readonly PasswordSetting KeystorePassword = new(OfBroker, "ssl.keystore.password", null,
        "The password of a PKCS12 or JKS keystore.");
    public static readonly PasswordSetting KeystoreKey = new(OfBroker, "ssl.keystore.key", null,
        $"The private key as PEM text, in place of {KeystoreLocation}.");
    public static readonly PasswordSetting KeystoreChain = new(OfBroker, "ssl.keystore.certificate.chain", null,
        $"The certificate chain of {KeystoreKey}, as PEM text.");
    public static readonly StringSetting KeyLocation = new(OfBroker, "ssl.key.location", null,
        $"The PEM file of the private key, if {KeystoreLocation} holds only certificates.");
    public static readonly PasswordSetting KeyPassword = new(OfBroker, "ssl.key.password", null,
        "The password of an encrypted PEM key, or of a JKS key.");
    public static readonly StringSetting TruststoreLocation = new(OfBroker, "ssl.truststore.location", null,
        "The certificates that clients' and other nodes' certificates must lead to, as a PEM, PKCS12 or JKS file. If "
        + "not set, those of the operating system.");
    public static readonly StringSetting TruststoreType = new(OfBroker, "ssl.truststore.type", "JKS", AnyType);
    public static readonly PasswordSetting TruststorePassword = new(OfBroker, "ssl.truststore.password", null,
        "The password of a PKCS12 or JKS truststore.");
    public static readonly PasswordSetting TruststoreCertificates = new(OfBroker, "ssl.truststore.certificates", null,
        $"The trusted certificates as PEM text, in place of {TruststoreLocation}.");
    public static readonly StringSetting ClientAuth = new(OfBroker, "ssl.client.auth", "none",
        "Whether clients show a certificate: required, requested or none. A SASL_SSL listener uses it only with the "
        + "prefix listener.name.NAME.",
        new ConfigRule("must be required, requested or none",
            text => text.ToLowerInvariant() is "required" or "requested" or "none"));
    public static readonly ListSetting Protocols = new(OfBroker, "ssl.enabled.protocols", "TLSv1.2,TLSv1.3",
        "The TLS versions that are offered: TLSv1.2, TLSv1.3 or both. Older ones are never offered.");
    public static readonly ListSetting CipherSuites = new(OfBroker, "ssl.cipher.suites", "",
        "The cipher suites that are offered, by their IANA names; empty means .NET's defaults.");
    public static readonly StringSetting HostCheck = new(OfBroker, "ssl.endpoint.identification.algorithm", "https",
        "https checks that another node's certificate names its host; empty turns the check off.",
        new ConfigRule("must be https or empty", text => text.ToLowerInvariant() is "https" or "" or "none"));
    public static readonly StringSetting MappingRules = new(OfBroker, "ssl.principal.mapping.rules", "DEFAULT",
        "Turns a client certificate's subject into a user name: a list of RULE:PATTERN/REPLACEMENT/[L|U] and "
        + "DEFAULT, which keeps the subject. The first match counts.",
        new ConfigRule("must be a list of DEFAULT and RULE:PATTERN/REPLACEMENT/[L|U] with valid patterns",
            text => PrincipalMapping.Parse(text) is not null));
    public static readonly StringSetting InterBrokerProtocol = new(OfBroker, "security.inter.broker.protocol",
        "PLAINTEXT", "Brokers use the listener of this name between them, unless inter.broker.listener.name is set.");

    /// <summary>Whether the key is a TLS setting, with or without a listener's prefix.</summary>
    public static bool Has(string key) => key.StartsWith("ssl.", StringComparison.Ordinal)
        || (ListenerConfig.ListenerOf(key) is not null && key.Split('.') is [_, _, _, "ssl", _, ..]);

    public static bool IsDynamic(string key) => Has(key) && !key.EndsWith(MappingRules, StringComparison.Ordinal);
}
