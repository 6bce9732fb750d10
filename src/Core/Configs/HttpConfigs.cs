using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of logins on the HTTP port, and of what connectors may reach.</summary>
internal static class HttpConfigs
{
    /// <summary>The name under which the HTTP port has TLS settings of its own: listener.name.https.ssl.*.</summary>
    public const string TlsListener = "HTTPS";

    public static readonly SettingList All = new();

    public static readonly IntSetting SessionIdleTimeoutMs = new(All, "http.session.idle.timeout.ms", 900_000,
        "A console session ends after this time without input from its user.", AtLeast(1000));
    public static readonly IntSetting SessionMaxLifetimeMs = new(All, "http.session.max.lifetime.ms", 43_200_000,
        "A console session ends this long after its login, even if it is in use.", AtLeast(1000));
    public static readonly IntSetting LoginMaxFailures = new(All, "http.login.max.failures", 10,
        "Failed HTTP logins of one user from one address within http.login.failure.window.ms, after which further "
        + "attempts are refused. One address may fail five times as often in all.", AtLeast(1));
    public static readonly IntSetting LoginFailureWindowMs = new(All, "http.login.failure.window.ms", 60_000,
        "How long failed HTTP logins are counted, from the first one.", AtLeast(1000));
    public static readonly StringSetting PublicUrl = new(All, "http.public.url", "",
        "The URL at which browsers reach the HTTP port through a proxy, such as https://kafka.example.com. Empty "
        + "means the URL of each request.");
    public static readonly ListSetting AllowedOrigins = new(All, "http.allowed.origins", "",
        "The web sites, such as https://wall.example.com, whose pages may read and write topics and views over HTTP.");
    public static readonly StringSetting OidcIssuerUrl = new(All, "http.oidc.issuer.url", "",
        "The OpenID Connect provider with which users log in to the console.");
    public static readonly StringSetting OidcClientId = new(All, "http.oidc.client.id", "",
        "The console's client id at the OpenID Connect provider.");
    public static readonly PasswordSetting OidcClientSecret = new(All, "http.oidc.client.secret", "",
        "The console's client secret; empty for a public client.");
    public static readonly StringSetting OidcScope = new(All, "http.oidc.scope", "openid",
        "The scopes that the console requests, separated by spaces.");
    public static readonly StringSetting OidcPrincipalClaim = new(All, "http.oidc.principal.claim", "sub",
        "The claim of the ID token that holds the user's name. Choose one that users cannot change themselves.");
    public static readonly BoolSetting OidcEmailVerificationRequired = new(All, "http.oidc.email.verification.required",
        true,
        "Whether the claim email is accepted only with email_verified or xms_edov. Turn it off only if the provider "
        + "sends neither, and its users cannot choose their addresses.");
    public static readonly ListSetting ConnectorAllowedHosts = new(All, "connector.allowed.hosts", "",
        "The hosts that connectors and predict() may reach: names, *.domain, addresses and networks. Empty allows "
        + "all.");
    public static readonly ListSetting ConnectorAllowedDirectories = new(All, "connector.allowed.directories", "",
        "The directories below which the file sink may write. Empty allows none.");

    public static bool UsesTls(BrokerSettings settings) =>
        settings[BrokerConfigs.HttpListeners].StartsWith("https://", StringComparison.OrdinalIgnoreCase);
}
