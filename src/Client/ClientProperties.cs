using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Client;

/// <summary>The properties of <see cref="ClientSettings"/>, with the names of Kafka's Java client.</summary>
public static class ClientProperties
{
    public static readonly SettingList All = new();

    // Logins and TLS
    public static readonly StringSetting SecurityProtocol = new(All, "security.protocol", "PLAINTEXT",
        "Protocol for connections to the Kafka cluster", Among("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"));
    public static readonly StringSetting SaslMechanism = new(All, "sasl.mechanism", "PLAIN",
        "SASL mechanism", Among("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"))
    { Aliases = ["sasl.mechanisms"] };
    public static readonly PasswordSetting SaslJaasConfig = new(All, "sasl.jaas.config", "",
        "JAAS login configuration, as for Kafka clients: MODULE required username=\"...\" password=\"...\";");
    public static readonly StringSetting SaslUsername = new(All, "sasl.username", "",
        "User, instead of sasl.jaas.config");
    public static readonly PasswordSetting SaslPassword = new(All, "sasl.password", "", "Password of sasl.username");
    public static readonly StringSetting TokenUrl = new(All, "sasl.oauthbearer.token.endpoint.url", "",
        "The identity provider's token endpoint, for OAUTHBEARER with the client credentials grant");
    public static readonly StringSetting ClientId = new(All, "sasl.oauthbearer.client.credentials.client.id", "",
        "OAuth client, instead of clientId in sasl.jaas.config")
    { Aliases = ["sasl.oauthbearer.client.id"] };
    public static readonly PasswordSetting ClientSecret = new(All, "sasl.oauthbearer.client.credentials.client.secret",
        "", "Secret of the OAuth client")
    { Aliases = ["sasl.oauthbearer.client.secret"] };
    public static readonly StringSetting Scope = new(All, "sasl.oauthbearer.scope", "",
        "Scope to request with the token");
    public static readonly PathSetting TruststoreLocation = new(All, "ssl.truststore.location", "",
        "File (PEM, PKCS12 or JKS) of trusted CA certificates; the system's trust store if empty")
    { Aliases = ["ssl.ca.location"] };
    public static readonly PasswordSetting TruststorePassword = new(All, "ssl.truststore.password", "",
        "Password of the truststore, if it is PKCS12 or JKS");
    public static readonly StringSetting TruststoreCertificates = new(All, "ssl.truststore.certificates", "",
        "Trusted CA certificates as PEM")
    { Aliases = ["ssl.ca.pem"] };
    public static readonly PathSetting KeystoreLocation = new(All, "ssl.keystore.location", "",
        "File (PEM, PKCS12 or JKS) of the client certificate and key, for mutual TLS")
    { Aliases = ["ssl.certificate.location"] };
    public static readonly PasswordSetting KeystorePassword = new(All, "ssl.keystore.password", "",
        "Password of the keystore, if it is PKCS12 or JKS");
    public static readonly PathSetting KeyLocation = new(All, "ssl.key.location", "",
        "File (PEM) of the client's private key, if it is stored separately");
    public static readonly PasswordSetting KeyPassword = new(All, "ssl.key.password", "",
        "Password of the key, if it is PEM or JKS");
    public static readonly StringSetting EndpointIdentificationAlgorithm = new(All,
        "ssl.endpoint.identification.algorithm", "https", "Empty or none disables host name verification");

    // Timeouts and limits
    public static readonly LongSetting RequestTimeoutMs = new(All, "request.timeout.ms", 30_000,
        "How long to wait for a broker's response; less if the cluster removes that broker");
    public static readonly LongSetting ConnectionSetupTimeoutMs = new(All, "socket.connection.setup.timeout.ms", 10_000,
        "How long to wait for a connection, including TLS and SASL");
    public static readonly LongSetting DeliveryTimeoutMs = new(All, "delivery.timeout.ms", 120_000,
        "How long a request is retried before the connector restarts from its stored position");
    public static readonly LongSetting DefaultApiTimeoutMs = new(All, "default.api.timeout.ms", 15_000,
        "How long to wait for a missing topic, and in commands for a new leader or coordinator");
    public static readonly LongSetting RetryBackoffMs = new(All, "retry.backoff.ms", 10,
        "First pause before a request is sent again; it doubles with each attempt");
    public static readonly LongSetting RetryBackoffMaxMs = new(All, "retry.backoff.max.ms", 500,
        "Longest pause before a request is sent again");
    public static readonly LongSetting MetadataMaxAgeMs = new(All, "metadata.max.age.ms", 300_000,
        "How often to look for partitions that were added to the topics");
    public static readonly LongSetting ConnectionsMaxIdleMs = new(All, "connections.max.idle.ms", 240_000,
        "A connection that was idle for longer is replaced; -1: never");
    public static readonly LongSetting MaxInFlight = new(All, "max.in.flight.requests.per.connection", 5,
        "Unacknowledged produce requests per broker; a value above 5 counts as 5");
}
