using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Model;

namespace Millrace.Broker.Io.Tls;

/// <summary>
/// A listener's current certificates. Thread-safe; it reads files, so a connection loop must not use it.
/// 1. A handshake first checks the files and settings for a change, at most once a second.
/// 2. A change that cannot be loaded is logged once, and the former certificates stay in use.
/// 3. Established connections are never affected.
/// </summary>
public sealed class TlsIdentity
{
    private const int CheckIntervalMs = 1000;
    private const int WarningDays = 14;
    private const string ExpiryProblem = "certificate_expires";

    private readonly Lock _lock = new();
    private readonly Func<ListenerConfig> _config;
    private readonly SecurityProtocol? _protocol;
    private readonly Action<Notice> _log;
    private TlsSettings _settings;
    private string _fingerprint;
    private long _nextCheck;
    private Problem? _expiry;

    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    internal TlsIdentity(Func<ListenerConfig> config, SecurityProtocol? protocol, Action<Notice> log)
    {
        (_config, _protocol, _log) = (config, protocol, log);
        var first = config();
        _fingerprint = new KeyStores(first).Fingerprint();
        _settings = new TlsSettings(first, protocol);
        ReportExpiry(first.Listener);
    }

    /// <summary>The certificate that a new connection gets.</summary>
    public X509Certificate2 Certificate => Current.Certificate!;

    internal TlsSettings Current
    {
        get
        {
            lock (_lock)
            {
                if (Environment.TickCount64 >= _nextCheck)
                {
                    _nextCheck = Environment.TickCount64 + CheckIntervalMs;
                    Reload(_config());
                }

                return _settings;
            }
        }
    }

    /// <summary>Loads a listener's certificates from the static settings, where there is no node yet.</summary>
    /// <exception cref="InvalidConfigException">A file or a setting cannot be used.</exception>
    public static TlsIdentity Load(BrokerSettings settings, string listener, Action<Notice> log) =>
        new(() => settings.OfListener(listener), SecurityProtocol.Ssl, log);

    /// <summary>New options for one handshake with a client, with the current certificates.</summary>
    /// <param name="verdict">Gets the client's principal, or the reason for its refusal.</param>
    public SslServerAuthenticationOptions ServerOptions(TlsVerdict? verdict = null) =>
        Current.ForClient(verdict ?? new TlsVerdict());

    /// <summary>The user that an accepted certificate stands for; null if no mapping rule matches.</summary>
    public KafkaPrincipal? PrincipalOf(X509Certificate2 certificate) => Current.PrincipalOf(certificate);

    private void Reload(ListenerConfig config)
    {
        var stores = new KeyStores(config);
        if (stores.Fingerprint() is var fingerprint && fingerprint != _fingerprint)
        {
            _fingerprint = fingerprint;
            try
            {
                var loaded = new TlsSettings(config, _protocol);
                if (loaded.Certificate?.NotAfter < DateTime.Now && _settings.Certificate?.NotAfter >= DateTime.Now)
                    throw stores.Wrong(TlsConfigs.KeystoreLocation, "the new certificate has expired");
                _settings = loaded;
                _log.Info($"Reloaded the TLS certificates of listener {config.Listener.As("listener")}.");
            }
            catch (InvalidConfigException wrong)
            {
                _log.Error($"Listener {config.Listener.As("listener")} keeps its former TLS certificates: "
                    + $"{wrong.Message.As("reason")}");
            }
        }

        ReportExpiry(config.Listener);
    }

    private void ReportExpiry(string listener)
    {
        var expiry = _settings.FirstToExpire is { } first ? ExpiryOf(first, listener) : null;
        if (expiry == _expiry)
            return;
        _expiry = expiry;
        if (expiry is null)
            _log.Resolve(ExpiryProblem, listener);
        else
            _log.Report(expiry);
    }

    private Problem? ExpiryOf(X509Certificate2 certificate, string listener)
    {
        var (end, now) = (certificate.NotAfter.ToUniversalTime(), DateTime.UtcNow);
        var which = ReferenceEquals(certificate, _settings.Certificate) ? "" : $" {certificate.Subject} in the chain";
        return end > now.AddDays(WarningDays) ? null : new Problem(
            ExpiryProblem, end < now ? ProblemSeverity.Error : ProblemSeverity.Warning,
            $"The TLS certificate{which} of listener {listener} {(end < now ? "was" : "is")} valid only until {end:u}.",
            "Replace the file; no restart is needed.")
        {
            Subject = listener,
        };
    }
}
