using Microsoft.IdentityModel.Tokens;
using Millrace.Base;
using Millrace.Core.Security;
using Millrace.Credentials.Http;

namespace Millrace.Logins;

/// <summary>
/// The signing keys of an identity provider (JWKS), loaded on the thread pool. Thread-safe.
/// 1. It is loaded at the start, periodically, and when a token names an unknown key, but then at a limited rate.
/// 2. A failed load keeps the earlier keys, is logged, and is repeated with a backoff.
/// </summary>
internal sealed class KeySet : IDisposable
{
    private const int MinWaitMs = 100;

    private readonly BearerSettings _settings;
    private readonly Action<Notice> _log;
    private readonly Lock _lock = new();
    private readonly Timer _timer;
    private volatile IList<SecurityKey> _keys = [];
    private Task _loading = Task.CompletedTask;
    private long _quietUntil;
    private int _failures;

    public KeySet(BearerSettings settings, Action<Notice> log)
    {
        (_settings, _log) = (settings, log);
        _timer = new Timer(_ => Load(isForToken: false));
        Load(isForToken: false);
    }

    /// <summary>Returns the keys, after an attempt to load them if none has the id. They may be none.</summary>
    public async Task<IList<SecurityKey>> GetAsync(string keyId)
    {
        if (!_keys.Any(key => keyId.Length == 0 || key.KeyId == keyId))
            await Load(isForToken: true);
        return _keys;
    }

    public void Dispose() => _timer.Dispose();

    private Task Load(bool isForToken)
    {
        lock (_lock)
        {
            if (!_loading.IsCompleted || (isForToken && Environment.TickCount64 < _quietUntil))
                return _loading;
            if (isForToken)
                _quietUntil = Environment.TickCount64 + _settings.MaxBackoffMs;
            return _loading = Task.Run(LoadAsync);
        }
    }

    private async Task LoadAsync()
    {
        var (source, waitMs) = (_settings.KeySet, _settings.RefreshMs);
        try
        {
            var json = source.Url.IsFile ? await File.ReadAllTextAsync(source.Url.LocalPath)
                : await new IdentityProvider(source.Url, source.Truststore, source.TruststorePassword).GetAsync();
            _keys = Parse(json);
            if (_failures > 0)
                _log.Info($"Loaded the key set {source.As("url")}.");
            _failures = 0;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (_failures == 0)
            {
                var effect = _keys.Count == 0 ? "Every OAUTHBEARER login is refused" : "The earlier keys stay in use";
                _log.Error($"Cannot load the key set {source.As("url")}: {failure.Message.TrimEnd('.').As("reason")}. "
                    + $"{effect.As("effect")} until it loads.");
            }

            waitMs = new ExponentialBackoff(_settings.BackoffMs, _settings.MaxBackoffMs).DelayMs(_failures++);
        }

        // The period covers a tick that comes before this load has ended, and is therefore ignored.
        waitMs = Math.Clamp(waitMs, MinWaitMs, int.MaxValue);
        _timer.Change(waitMs, waitMs);
    }

    /// <summary>A set without keys is valid: the provider has withdrawn them.</summary>
    private static IList<SecurityKey> Parse(string json)
    {
        try
        {
            return json.Contains("\"keys\"", StringComparison.Ordinal)
                ? new JsonWebKeySet(json.TrimStart('\uFEFF')).GetSigningKeys()
                : throw new ArgumentException("The document has no keys.");
        }
        catch (Exception malformed) when (malformed is not OutOfMemoryException)
        {
            throw new IOException("it is not a JSON Web Key Set", malformed);
        }
    }
}
