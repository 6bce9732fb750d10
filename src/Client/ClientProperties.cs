using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Client;

/// <summary>The properties of <see cref="ClientSettings"/>, with the names of Kafka's Java client.</summary>
public static class ClientProperties
{
    public static IReadOnlyList<ConfigDefinition> All { get; } = [.. Security(), .. Timing()];

    private static IEnumerable<ConfigDefinition> Timing() =>
    [
        new("request.timeout.ms", ConfigType.Long, "30000",
            "How long to wait for a broker's response; less if the cluster removes that broker"),
        new("socket.connection.setup.timeout.ms", ConfigType.Long, "10000",
            "How long to wait for a connection, including TLS and SASL"),
        new("delivery.timeout.ms", ConfigType.Long, "120000",
            "How long a request is retried before the connector restarts from its stored position"),
        new("default.api.timeout.ms", ConfigType.Long, "15000",
            "How long to wait for a missing topic, and in commands for a new leader or coordinator"),
        new("retry.backoff.ms", ConfigType.Long, "10",
            "First pause before a request is sent again; it doubles with each attempt"),
        new("retry.backoff.max.ms", ConfigType.Long, "500",
            "Longest pause before a request is sent again"),
        new("metadata.max.age.ms", ConfigType.Long, "300000",
            "How often to look for partitions that were added to the topics"),
        new("connections.max.idle.ms", ConfigType.Long, "240000",
            "A connection that was idle for longer is replaced; -1: never"),
        new("max.in.flight.requests.per.connection", ConfigType.Long, "5",
            "Unacknowledged produce requests per broker; a value above 5 counts as 5"),
    ];

    private static IEnumerable<ConfigDefinition> Security() =>
    [
        new("security.protocol", ConfigType.String, "PLAINTEXT", "Protocol for connections to the Kafka cluster",
            Among("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")),
        new("sasl.mechanism", ConfigType.String, "PLAIN", "SASL mechanism")
        {
            Rule = Among("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"),
            Aliases = ["sasl.mechanisms"],
        },
        new("sasl.jaas.config", ConfigType.Password, "", "JAAS login configuration, as for Kafka clients: MODULE "
            + "required username=\"...\" password=\"...\";"),
        new("sasl.username", ConfigType.String, "", "User, instead of sasl.jaas.config"),
        new("sasl.password", ConfigType.Password, "", "Password of sasl.username"),
        new("sasl.oauthbearer.token.endpoint.url", ConfigType.String, "",
            "The identity provider's token endpoint, for OAUTHBEARER with the client credentials grant"),
        new("sasl.oauthbearer.client.credentials.client.id", ConfigType.String, "",
            "OAuth client, instead of clientId in sasl.jaas.config") { Aliases = ["sasl.oauthbearer.client.id"] },
        new("sasl.oauthbearer.client.credentials.client.secret", ConfigType.Password, "", "Secret of the OAuth client")
        {
            Aliases = ["sasl.oauthbearer.client.secret"],
        },
        new("sasl.oauthbearer.scope", ConfigType.String, "", "Scope to request with the token"),
        new("ssl.truststore.location", ConfigType.String, "",
            "File (PEM, PKCS12 or JKS) of trusted CA certificates; the system's trust store if empty")
        {
            Aliases = ["ssl.ca.location"],
        },
        new("ssl.truststore.password", ConfigType.Password, "", "Password of the truststore, if it is PKCS12 or JKS"),
        new("ssl.truststore.certificates", ConfigType.String, "",
            "Trusted CA certificates as PEM") { Aliases = ["ssl.ca.pem"] },
        new("ssl.keystore.location", ConfigType.String, "",
            "File (PEM, PKCS12 or JKS) of the client certificate and key, for mutual TLS")
        {
            Aliases = ["ssl.certificate.location"],
        },
        new("ssl.keystore.password", ConfigType.Password, "", "Password of the keystore, if it is PKCS12 or JKS"),
        new("ssl.key.location", ConfigType.String, "",
            "File (PEM) of the client's private key, if it is stored separately"),
        new("ssl.key.password", ConfigType.Password, "", "Password of the key, if it is PEM or JKS"),
        new("ssl.endpoint.identification.algorithm", ConfigType.String, "https",
            "Empty or none disables host name verification"),
    ];
}
