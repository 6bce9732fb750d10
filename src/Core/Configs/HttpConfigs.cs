using Millrace.Protocol.Config;
using static Millrace.Protocol.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of logins on the HTTP port, and of what connectors may reach.</summary>
internal static class HttpConfigs
{
    /// <summary>The name under which the HTTP port has TLS settings of its own: listener.name.https.ssl.*.</summary>
    public const string TlsListener = "HTTPS";

    public static IReadOnlyList<ConfigDefinition> All { get; } =
    [
        new("http.session.idle.timeout.ms", ConfigType.Int, "900000",
            "A console session ends after this time without input from its user.", AtLeast(1000)),
        new("http.session.max.lifetime.ms", ConfigType.Int, "43200000",
            "A console session ends this long after its login, even if it is in use.", AtLeast(1000)),
        new("http.login.max.failures", ConfigType.Int, "10",
            "Failed HTTP logins of one user from one address within http.login.failure.window.ms, after which further "
            + "attempts are refused. One address may fail five times as often in all.", AtLeast(1)),
        new("http.login.failure.window.ms", ConfigType.Int, "60000",
            "How long failed HTTP logins are counted, from the first one.", AtLeast(1000)),
        new("http.public.url", ConfigType.String, "",
            "The URL at which browsers reach the HTTP port through a proxy, such as https://kafka.example.com. "
            + "Empty means the URL of each request."),
        new("http.allowed.origins", ConfigType.List, "",
            "The web sites, such as https://wall.example.com, whose pages may read and write topics and views "
            + "over HTTP."),
        new("http.oidc.issuer.url", ConfigType.String, "",
            "The OpenID Connect provider with which users log in to the console."),
        new("http.oidc.client.id", ConfigType.String, "", "The console's client id at the OpenID Connect provider."),
        new("http.oidc.client.secret", ConfigType.Password, "",
            "The console's client secret; empty for a public client."),
        new("http.oidc.scope", ConfigType.String, "openid",
            "The scopes that the console requests, separated by spaces."),
        new("http.oidc.principal.claim", ConfigType.String, "sub",
            "The claim of the ID token that holds the user's name. Choose one that users cannot change themselves."),
        new("http.oidc.email.verification.required", ConfigType.Boolean, "true",
            "Whether the claim email is accepted only with email_verified or xms_edov. Turn it off only if the "
            + "provider sends neither, and its users cannot choose their addresses."),
        new("connector.allowed.hosts", ConfigType.List, "",
            "The hosts that connectors and predict() may reach: names, *.domain, addresses and networks. "
            + "Empty allows all."),
        new("connector.allowed.directories", ConfigType.List, "",
            "The directories below which the file sink may write. Empty allows none."),
    ];

    public static bool UsesTls(BrokerSettings settings) =>
        settings.Text("http.listeners").StartsWith("https://", StringComparison.OrdinalIgnoreCase);
}
