using System.Net;
using Millrace.Base;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Tls;
using Millrace.Connect.Config;
using Millrace.Core.Configs;
using Millrace.Core.Security;
using Millrace.Logins;
using Millrace.Protocol.Sasl;
using Millrace.Web;
using Millrace.Web.Access;

namespace Millrace.Configuration;

/// <summary>
/// The TLS and the logins of the HTTP port of <c>connect worker</c> and <c>cdc</c>. The port is a listener that is
/// named after its scheme, and has a server's settings. They need the listener's prefix, because the plain ssl.* and
/// sasl.* are those of the Kafka client. Disposing it ends the logins of <see cref="Open"/>.
/// </summary>
internal sealed class StandalonePortSettings : IDisposable
{
    private const string OfListeners = "listener.name.";
    private const string OfLimits = "http.login.";
    private const string OfKafkaConnect = "listeners.https.";

    private readonly List<string> _ignored = [];
    private readonly string _listener;
    private readonly BrokerSettings _settings;
    private readonly SaslSettings _sasl;
    private readonly bool _requiresCertificate;
    private ConfiguredLogins? _logins;

    /// <param name="addressKey">The setting or option that names the address, for errors.</param>
    /// <param name="properties">Those for which <see cref="Uses"/> holds are read.</param>
    /// <exception cref="ConfigException">A setting is invalid, or would leave the port open.</exception>
    public StandalonePortSettings(
        string addressKey, IPEndPoint address, bool usesTls, IReadOnlyDictionary<string, string> properties)
    {
        (Address, UsesTls) = (address, usesTls);
        _listener = usesTls ? HttpConfigs.TlsListener : "HTTP";
        var given = OwnOf(properties);
        try
        {
            _settings = new BrokerSettings(given);
            _sasl = new SaslSettings(_settings, _listener);
            HasUsers = given.Keys.Any(key => key.Contains(".sasl.", StringComparison.Ordinal));
            if (HasUsers)
                CheckUsers(_sasl);
        }
        catch (InvalidConfigException wrong)
        {
            throw new ConfigException(addressKey, null, wrong.Message);
        }

        if (usesTls)
            CheckCertificates(addressKey);
        _requiresCertificate = usesTls && "required".Equals(
            _settings.OfListener(_listener).Find("ssl.client.auth"), StringComparison.OrdinalIgnoreCase);
    }

    public IPEndPoint Address { get; }

    public bool UsesTls { get; }

    public bool RequiresLogin => HasUsers || _requiresCertificate;

    /// <summary>The settings without effect, and the risk of logins without TLS.</summary>
    public IEnumerable<string> Warnings
    {
        get
        {
            if (HasUsers && !UsesTls && !IPAddress.IsLoopback(Address.Address))
                yield return $"Passwords cross the network unencrypted on the HTTP port. Use https://{Address}.";
            foreach (var key in _settings.Given.Keys.Where(IsIdle).Concat(_ignored).Order(StringComparer.Ordinal))
                yield return $"{key}: no effect on this HTTP port";
        }
    }

    private bool HasUsers { get; }

    private string Prefix => $"{OfListeners}{_listener.ToLowerInvariant()}.";

    public static bool Uses(string key) => key.StartsWith(OfListeners, StringComparison.Ordinal)
        || key.StartsWith(OfLimits, StringComparison.Ordinal)
        || key.StartsWith(OfKafkaConnect, StringComparison.Ordinal);

    /// <summary>Loads the certificates and starts the logins.</summary>
    /// <param name="hostNames">Comma-separated names under which a browser may open the port.</param>
    public StandalonePort Open(string hostNames, Action<Notice> log)
    {
        var http = new HttpSettings(Address)
        {
            RequiresLogin = RequiresLogin,
            HostNames = hostNames.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            MaxLoginFailures = _settings[HttpConfigs.LoginMaxFailures],
            LoginFailureWindow = TimeSpan.FromMilliseconds(_settings[HttpConfigs.LoginFailureWindowMs]),
        };
        if (RequiresLogin)
            _logins = new ConfiguredLogins(_settings, _sasl, bearer => new JwtValidator(bearer, log));
        return new(http, UsesTls ? TlsIdentity.Load(_settings, _listener, log) : null, _logins?.Users);
    }

    public void Dispose() => _logins?.Dispose();

    private Dictionary<string, string> OwnOf(IReadOnlyDictionary<string, string> properties)
    {
        var own = new Dictionary<string, string>();
        foreach (var (written, value) in properties.Where(property => Uses(property.Key)))
        {
            // Kafka Connect's files may have these beside a plain listener, and with names that only Java has.
            var isOfConnect = written.StartsWith(OfKafkaConnect, StringComparison.Ordinal);
            var key = isOfConnect ? $"{OfListeners}https.{written[OfKafkaConnect.Length..]}" : written;
            if (isOfConnect && (!UsesTls || BrokerConfigs.Find(key) is null))
            {
                _ignored.Add(written);
                continue;
            }

            if (key.StartsWith(OfListeners, StringComparison.Ordinal)
                && !key.StartsWith(Prefix, StringComparison.Ordinal))
                throw new ConfigException(written, null, $"would not protect the port, whose settings are {Prefix}*");
            if (BrokerSettings.WhatIsWrong(key, value) is { } problem)
                throw new ConfigException(written, null, problem);
            own[key] = value;
        }

        return own;
    }

    private bool IsIdle(string key) => key.Split('.') switch
    {
        ["http", ..] => !RequiresLogin,
        [_, _, _, "ssl", ..] => !UsesTls,
        _ => !_sasl.Used.Contains(key),
    };

    private void CheckUsers(SaslSettings sasl)
    {
        var hasScram = sasl.Mechanisms.Any(mechanism => mechanism is not (SaslClient.Plain or SaslClient.OAuthBearer));
        if (hasScram)
        {
            throw new ConfigException(Prefix + SaslConfigs.Mechanisms, null,
                "must be PLAIN, OAUTHBEARER or both: only a server stores SCRAM users");
        }

        if (sasl.Bearer is null && sasl.UsersOf(SaslClient.Plain).Count == 0)
        {
            throw new ConfigException($"{Prefix}plain.{SaslConfigs.Jaas}", null,
                "names no user; add user_NAME=\"password\"");
        }
    }

    private void CheckCertificates(string addressKey)
    {
        try
        {
            _ = TlsIdentity.Load(_settings, _listener, _ => { });
        }
        catch (InvalidConfigException wrong)
        {
            throw new ConfigException(
                addressKey, null, $"HTTPS takes its certificate from {Prefix}ssl.*: {wrong.Message}");
        }
    }
}
