using System.Net;
using Millrace.Base.Config;
using Millrace.Broker;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io.Tls;
using Millrace.Core.Configs;
using Millrace.Web.Access;

namespace Millrace.Configuration;

/// <summary>Validates the TLS and the logins of the HTTP port, and reports the settings without effect.</summary>
internal sealed class HttpPortSettings(
    BrokerSettings broker, IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
{
    public HttpSettings Read(IPEndPoint address, IReadOnlyList<BrokerListener> listeners, ClusterSettings? cluster)
    {
        var (oidc, url, usesTls) = (Oidc(), Url(), HttpConfigs.UsesTls(broker));
        var requiresLogin = broker[HttpConfigs.OidcIssuerUrl].Length > 0 || AuthorizationConfigs.HasAuthorizer(broker)
            || listeners.Any(it => NeedsLogin(it.Name, it.Protocol))
            // A controller has no listener for clients, but its console and connectors act on the whole cluster.
            || (cluster is { IsBroker: false }
                && (NeedsLogin(cluster.ControllerListenerName, cluster.ControllerProtocol)
                    || NeedsLogin(cluster.InterBrokerListenerName, cluster.InterBrokerProtocol)))
            || (usesTls && NeedsCertificate(HttpConfigs.TlsListener));
        if (!requiresLogin)
            WithoutEffect("no authentication is configured", "http.session.", "http.login.");
        if (usesTls)
            CheckCertificates();
        else
            WithoutEffect("http.listeners does not start with https://", "listener.name.https.");
        if (requiresLogin && !usesTls && !IPAddress.IsLoopback(address.Address) && url?.Scheme != Uri.UriSchemeHttps)
            report.Warnings.Add("Passwords and sessions cross the network unencrypted on the HTTP port. Set "
                + $"http.listeners=https://{address}, or {HttpConfigs.PublicUrl} if a proxy terminates TLS.");
        return new HttpSettings(address)
        {
            TlsListener = usesTls ? HttpConfigs.TlsListener : null,
            RequiresLogin = requiresLogin,
            HostNames =
                [.. broker[BrokerConfigs.HttpHostNames].Split(',', StringSplitOptions.TrimEntries), url?.IdnHost ?? ""],
            AllowedOrigins = Origins(),
            PublicUrl = url,
            SessionIdleTimeout = Time(HttpConfigs.SessionIdleTimeoutMs),
            SessionMaxLifetime = Time(HttpConfigs.SessionMaxLifetimeMs),
            MaxLoginFailures = broker[HttpConfigs.LoginMaxFailures],
            LoginFailureWindow = Time(HttpConfigs.LoginFailureWindowMs),
            Oidc = oidc,
        };
    }

    private TimeSpan Time(IntSetting key) => TimeSpan.FromMilliseconds(broker[key]);

    private bool NeedsLogin(string listener, SecurityProtocol protocol) =>
        protocol.UsesSasl || (protocol.UsesTls && NeedsCertificate(listener));

    private bool NeedsCertificate(string listener) =>
        "required".Equals(broker.OfListener(listener).Find("ssl.client.auth"), StringComparison.OrdinalIgnoreCase);

    private void CheckCertificates()
    {
        try
        {
            _ = TlsIdentity.Load(broker, HttpConfigs.TlsListener, _ => { });
        }
        catch (InvalidConfigException wrong)
        {
            report.Problems.Add($"{given["http.listeners"].Origin}: HTTPS: {wrong.Message}");
        }
    }

    private string[] Origins()
    {
        var origins = broker.TextOf(HttpConfigs.AllowedOrigins)
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(text => Uri.TryCreate(text, UriKind.Absolute, out var url)
                && url is { Scheme: "http" or "https", PathAndQuery: "/" } ? url.GetLeftPart(UriPartial.Authority) : "")
            .ToArray();
        if (origins.Contains(""))
            report.Refuse(given[HttpConfigs.AllowedOrigins],
                "must list URLs without a path or wildcard, such as https://wall.example.com");
        return origins;
    }

    private Uri? Url()
    {
        if (broker[HttpConfigs.PublicUrl] is not { Length: > 0 } text)
            return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", PathAndQuery: "/" })
            return url;
        report.Refuse(given[HttpConfigs.PublicUrl], "must be a URL without a path, such as https://kafka.example.com");
        return null;
    }

    private OidcSettings? Oidc()
    {
        var settings = new OidcSettings(broker[HttpConfigs.OidcIssuerUrl], broker[HttpConfigs.OidcClientId],
            broker[HttpConfigs.OidcClientSecret], broker[HttpConfigs.OidcScope],
            broker[HttpConfigs.OidcPrincipalClaim])
        {
            RequiresVerifiedEmail = broker[HttpConfigs.OidcEmailVerificationRequired],
        };
        if (settings.Issuer.Length == 0)
        {
            // The operator expects a login, so the port must not stay open.
            if (settings.ClientId.Length > 0)
                report.Refuse(given["http.oidc.client.id"], $"needs {HttpConfigs.OidcIssuerUrl} too");
            WithoutEffect($"{HttpConfigs.OidcIssuerUrl} is not set", "http.oidc.");
            return null;
        }

        if (!OidcSettings.IsSafe(settings.Issuer))
            report.Refuse(given[HttpConfigs.OidcIssuerUrl],
                "must be an https URL; http is accepted only for this machine");
        if (settings.ClientId.Length == 0)
            report.Refuse(given[HttpConfigs.OidcIssuerUrl], "needs http.oidc.client.id too");
        if (!settings.Scope.Split(' ').Contains("openid"))
            report.Refuse(given["http.oidc.scope"], "must include openid, as in 'openid email'");
        return settings;
    }

    private void WithoutEffect(string reason, params string[] prefixes)
    {
        foreach (var (_, value) in given.Where(setting =>
            prefixes.Any(prefix => setting.Key.StartsWith(prefix, StringComparison.Ordinal))))
            report.Warn(value, $"no effect, {reason}");
    }
}
