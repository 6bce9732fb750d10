namespace Millrace.Configuration;

/// <summary>
/// The variables that the scripts of Apache's, Confluent's and Bitnami's images turn into security settings. They are
/// no settings of Kafka, and ignoring one could leave a listener open, so each is applied or refused.
/// </summary>
internal static class ImageSecurityVariables
{
    /// <summary>Where Apache's and Confluent's images look for the files that their variables name.</summary>
    private const string Secrets = "/etc/kafka/secrets/";
    private const string FromFile = "_FILE";
    private const string Users = "create the users with sasl.scram.initial.credentials or 'millrace user set', or "
        + "list them in listener.name.NAME.plain.sasl.jaas.config";
    private const string NodeLogin = "give the node's login in listener.name.NAME.MECHANISM.sasl.jaas.config";

    /// <summary>Returns the setting that a variable stands for; null if it is none of those that are applied.</summary>
    public static GivenValue? Applied(string variable, string value) => value.Length == 0 ? null : variable switch
    {
        "KAFKA_SSL_KEYSTORE_FILENAME" => new("ssl.keystore.location", Secrets + value, variable),
        "KAFKA_SSL_TRUSTSTORE_FILENAME" => new("ssl.truststore.location", Secrets + value, variable),
        "KAFKA_SSL_KEYSTORE_CREDENTIALS" => new("ssl.keystore.password", ContentOf(value), variable),
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS" => new("ssl.truststore.password", ContentOf(value), variable),
        "KAFKA_SSL_KEY_CREDENTIALS" => new("ssl.key.password", ContentOf(value), variable),
        _ => null,
    };

    /// <summary>
    /// Returns what to set in place of one of Bitnami's variables; null for any other, and for a harmless value. Their
    /// meaning depends on the image's defaults and mounted files, so they are not translated.
    /// </summary>
    public static string? Replacement(string variable, string value) => value.Length == 0 ? null : variable switch
    {
        _ when variable.Split('_') is ["KAFKA", "TLS", .., "CLIENT", "AUTH"] or ["KAFKA", "CFG", "TLS", _, "AUTH"] =>
            value == "none" ? null
            : "set ssl.client.auth and ssl.truststore.location; for one listener, and always for SASL_SSL, set "
                + "listener.name.NAME.ssl.client.auth",
        "KAFKA_TLS_TYPE" or "KAFKA_CFG_TLS_TYPE" => "give a PEM, PKCS12 or JKS file in ssl.keystore.location",
        "KAFKA_TLS_TRUSTSTORE_FILE" => "set ssl.truststore.location",
        "KAFKA_CERTIFICATE_PASSWORD" => "set ssl.keystore.password, ssl.truststore.password or ssl.key.password",
        "KAFKA_CLIENT_USERS" or "KAFKA_CLIENT_PASSWORDS" => Users,
        "KAFKA_INTER_BROKER_USER" or "KAFKA_INTER_BROKER_PASSWORD" => NodeLogin,
        "KAFKA_CONTROLLER_USER" or "KAFKA_CONTROLLER_PASSWORD" => NodeLogin,

        // The image reads a variable's value from the file that its name with this suffix gives.
        "KAFKA_OPTS_FILE" => "set KAFKA_OPTS itself, which may name a JAAS file",
        "KAFKA_CFG_SASL_ENABLED_MECHANISMS_FILE" => "set sasl.enabled.mechanisms",
        "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL_FILE" => "set sasl.mechanism.inter.broker.protocol",
        "KAFKA_CFG_LISTENERS_FILE" => "set listeners",
        _ when variable.EndsWith(FromFile, StringComparison.Ordinal) =>
            Replacement(variable[..^FromFile.Length], value),
        _ => null,
    };

    private static string ContentOf(string file) => $"${{file:{Secrets}{file}}}";
}
