using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The broker's settings of SASL logins and delegation tokens.</summary>
internal static class SaslConfigs
{
    public static readonly SettingList OfBroker = new();

    public static readonly ListSetting Mechanisms = new(OfBroker, "sasl.enabled.mechanisms",
        "SCRAM-SHA-256,SCRAM-SHA-512",
        "The mechanisms of a SASL listener, among PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER.");
    public static readonly PasswordSetting Jaas = new(OfBroker, "sasl.jaas.config", null,
        "A JAAS line, usually with the prefix listener.name.NAME.MECHANISM.: user_NAME=\"password\" defines a PLAIN "
        + "user; username and password are this node's login at other nodes.");
    public static readonly StringSetting JaasFile = new(OfBroker, "java.security.auth.login.config", null,
        "A JAAS file with the section KafkaServer or LISTENER.KafkaServer. -D in KAFKA_OPTS sets it too.");
    public static readonly StringSetting InterBrokerMechanism = new(OfBroker, "sasl.mechanism.inter.broker.protocol",
        null, "The mechanism with which this node logs in at other brokers; by default the listener's first.");
    public static readonly StringSetting ControllerMechanism = new(OfBroker, "sasl.mechanism.controller.protocol", null,
        "The mechanism with which this node logs in at controller listeners; by default the listener's first.");
    public static readonly PasswordSetting InitialCredentials = new(OfBroker, "sasl.scram.initial.credentials", null,
        "SCRAM users to create if the cluster has none, as SCRAM-SHA-512=[name=NAME,password=PASSWORD];...");
    public static readonly LongSetting MaxReauthMs = new(OfBroker, "connections.max.reauth.ms", 0,
        "A SASL client must log in again after this time, or its connection is closed; 0 means never.");
    public static readonly IntSetting FailureDelayMs = new(OfBroker, "connection.failed.authentication.delay.ms", 100,
        "The wait before a failed login is answered.");
    public static readonly IntSetting MaxReceive = new(OfBroker, "sasl.server.max.receive.size", 524_288,
        "The bytes that a connection may send until it has logged in.");
    public static readonly ClassSetting ServerHandler = new(OfBroker, "sasl.server.callback.handler.class", null,
        "Only Kafka's own callback handlers are accepted, because Java plugins do not run.");
    public static readonly ClassSetting Validator = new(OfBroker, "sasl.oauthbearer.jwt.validator.class",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
        "Only Kafka's own validators are accepted, because Java plugins do not run.");
    public static readonly StringSetting JwksUrl = new(OfBroker, "sasl.oauthbearer.jwks.endpoint.url", null,
        "The identity provider's key set, as an https, http or file URL. OAUTHBEARER requires it.");
    public static readonly LongSetting JwksRefreshMs = new(OfBroker, "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        3_600_000, "How often the key set is loaded again.", AtLeast(0));
    public static readonly LongSetting JwksBackoffMs = new(OfBroker, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        100, "The first wait after the key set could not be loaded; it doubles with each failure.", AtLeast(0));
    public static readonly LongSetting JwksMaxBackoffMs = new(OfBroker,
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", 10_000,
        "The longest wait after a failure, and the shortest time between loads for unknown key ids.", AtLeast(0));
    public static readonly StringSetting Issuer = new(OfBroker, "sasl.oauthbearer.expected.issuer", null,
        "The iss claim that a token must have.");
    public static readonly ListSetting Audience = new(OfBroker, "sasl.oauthbearer.expected.audience", "",
        "A token's aud claim must have one of these values.");
    public static readonly BoolSetting AnyIssuer = new(OfBroker, "sasl.oauthbearer.allow.unverified.issuer", false,
        "Accepts any issuer if none is expected.");
    public static readonly BoolSetting AnyAudience = new(OfBroker, "sasl.oauthbearer.allow.unverified.audience", false,
        "Accepts any audience if none is expected.");
    public static readonly IntSetting ClockSkew = new(OfBroker, "sasl.oauthbearer.clock.skew.seconds", 30,
        "The tolerance for a token's exp and nbf claims.", AtLeast(0));
    public static readonly StringSetting SubjectClaim = new(OfBroker, "sasl.oauthbearer.sub.claim.name", "sub",
        "The claim that holds the user's name.");
    public static readonly StringSetting TokenUrl = new(OfBroker, "sasl.oauthbearer.token.endpoint.url", null,
        "The token endpoint, if nodes log in to each other by OAUTHBEARER.");
    public static readonly StringSetting ClientId = new(OfBroker, "sasl.oauthbearer.client.credentials.client.id", null,
        "This node's OAuth client, instead of clientId in its JAAS line.");
    public static readonly PasswordSetting ClientSecret = new(OfBroker,
        "sasl.oauthbearer.client.credentials.client.secret", null, "The secret of this node's OAuth client.");
    public static readonly StringSetting Scope = new(OfBroker, "sasl.oauthbearer.scope", null,
        "The scope that this node requests with its token.");
    public static readonly PasswordSetting TokenSecret = new(OfBroker, "delegation.token.secret.key", null,
        "Enables delegation tokens, which are derived from it. All nodes need the same value.");
    public static readonly LongSetting TokenMaxLifetimeMs = new(OfBroker, "delegation.token.max.lifetime.ms",
        604_800_000, "The age beyond which a delegation token cannot be renewed.", AtLeast(1));
    public static readonly LongSetting TokenExpiryMs = new(OfBroker, "delegation.token.expiry.time.ms", 86_400_000,
        "How long a delegation token is valid after its creation or renewal.", AtLeast(1));
    public static readonly LongSetting TokenCheckMs = new(OfBroker, "delegation.token.expiry.check.interval.ms",
        3_600_000, "How often expired delegation tokens are removed.", AtLeast(1));
}
