using System.Globalization;
using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Protocol.Sasl;

namespace Millrace.Core.Security;

/// <summary>
/// The SASL settings of one listener, validated: which logins it accepts, and how this node logs in at the same
/// listener of other nodes. A setting is looked up with the prefixes of listener and mechanism, of the listener, and
/// without.
/// </summary>
internal sealed class SaslSettings
{
    public const string Hidden = "********";

    private const string UserPrefix = "user_";
    private const string KafkaPackage = "org.apache.kafka.common.security.";

    private static readonly string[] KafkaClasses =
    [
        "PlainServerCallbackHandler", "ScramServerCallbackHandler", "OAuthBearerValidatorCallbackHandler",
        "DefaultJwtValidator", "BrokerJwtValidator",
    ];

    private readonly BrokerSettings _settings;
    private readonly Dictionary<string, IReadOnlyDictionary<string, string>> _options = [];
    private readonly Dictionary<string, long> _reauthMs = [];

    /// <exception cref="InvalidConfigException">The listener could not check logins as the settings intend.</exception>
    public SaslSettings(BrokerSettings settings, string listener)
    {
        (_settings, Listener) = (settings, listener);
        var enabled = ConfigText.Items(Find(null, SaslConfigs.Mechanisms)!.ToUpperInvariant());
        Mechanisms = [.. enabled.Intersect(SaslClient.Mechanisms)];
        var supported = $"the supported mechanisms are {string.Join(", ", SaslClient.Mechanisms)}";
        if (Mechanisms.Count == 0)
            throw Wrong(null, SaslConfigs.Mechanisms, $"listener {listener} needs a mechanism; {supported}");
        foreach (var unknown in enabled.Except(Mechanisms))
            Warnings.Add($"{KeyOf(null, SaslConfigs.Mechanisms)}: {unknown} has no effect, {supported}");
        foreach (var mechanism in Mechanisms)
        {
            RequireKafkas(mechanism, SaslConfigs.ServerHandler);
            _options[mechanism] = ReadJaas(mechanism);
            _reauthMs[mechanism] = Number(mechanism, SaslConfigs.MaxReauthMs);
        }

        MaxLoginBytes = (int)Math.Max(Number(null, SaslConfigs.MaxReceive), 1024);
        FailureDelayMs = Math.Max(Number(null, SaslConfigs.FailureDelayMs), 0);
        Bearer = Mechanisms.Contains(SaslClient.OAuthBearer) ? ReadBearer(SaslClient.OAuthBearer) : null;
        if (Mechanisms.Contains(SaslClient.Plain) && UsersOf(SaslClient.Plain).Count == 0)
        {
            Warnings.Add($"{Prefixed(SaslClient.Plain, SaslConfigs.Jaas)}: listener {listener} has no PLAIN users; "
                + $"add user_NAME=\"password\" {Place}");
        }
    }

    public string Listener { get; }

    /// <summary>The enabled mechanisms.</summary>
    public IReadOnlyList<string> Mechanisms { get; }

    public int MaxLoginBytes { get; }

    public long FailureDelayMs { get; }

    /// <summary>Null unless OAUTHBEARER is enabled.</summary>
    public BearerSettings? Bearer { get; }

    public List<string> Warnings { get; } = [];

    /// <summary>The names of the settings that have been read, so that the others can be reported.</summary>
    public HashSet<string> Used { get; } = [];

    /// <summary>The longest session; not positive if there is no limit.</summary>
    public long ReauthMs(string mechanism) => _reauthMs.GetValueOrDefault(mechanism);

    /// <summary>The passwords that a mechanism's JAAS entry gives as <c>user_NAME</c>.</summary>
    public Dictionary<string, string> UsersOf(string mechanism) =>
        !_options.TryGetValue(mechanism, out var options) ? []
        : options.Where(option => option.Key.StartsWith(UserPrefix, StringComparison.Ordinal))
            .ToDictionary(option => option.Key[UserPrefix.Length..], option => option.Value);

    /// <summary>How this node logs in at this listener of another node.</summary>
    /// <param name="key">The setting that names the mechanism.</param>
    /// <exception cref="InvalidConfigException">The mechanism is not enabled, or its credentials are missing.
    /// </exception>
    public NodeCredentials Credentials(string key)
    {
        var mechanism = Find(null, key)?.ToUpperInvariant() ?? Mechanisms[0];
        if (!_options.TryGetValue(mechanism, out var options))
            throw Wrong(null, key, $"use a mechanism of listener {Listener}: {string.Join(", ", Mechanisms)}");
        if (mechanism != SaslClient.OAuthBearer)
            return new NodeCredentials(mechanism, Option("username"), Option("password"));
        if (Url(mechanism, SaslConfigs.TokenUrl) is not { IsFile: false } url)
            throw Wrong(mechanism, SaslConfigs.TokenUrl, "a node needs an https token endpoint to log in");
        return new NodeCredentials(
            mechanism, Find(mechanism, SaslConfigs.ClientId) ?? Option("clientId"),
            Find(mechanism, SaslConfigs.ClientSecret) ?? Option("clientSecret"))
        {
            TokenEndpoint = Endpoint(url),
            Scope = Find(mechanism, SaslConfigs.Scope) ?? options.GetValueOrDefault("scope", ""),
        };

        string Option(string name) => options.GetValueOrDefault(name) is { Length: > 0 } value ? value
            : throw new InvalidConfigException(Prefixed(mechanism, SaslConfigs.Jaas), Hidden,
                $"nodes log in to each other on listener {Listener}: give {ModuleOf(mechanism)} the option {name} "
                + Place);
    }

    /// <summary>Where a JAAS option belongs, for messages that name the mechanism's own setting.</summary>
    private string Place => _settings.JaasFile.Count > 0
        ? "in this setting, or in the section KafkaServer of the JAAS file"
        : $"in this setting, or in a JAAS file that is named by KAFKA_OPTS=-D{SaslConfigs.JaasFile}=FILE";

    private static string ModuleOf(string mechanism) => KafkaPackage + mechanism switch
    {
        SaslClient.Plain => "plain.PlainLoginModule",
        SaslClient.OAuthBearer => "oauthbearer.OAuthBearerLoginModule",
        _ => "scram.ScramLoginModule",
    };

    /// <summary>
    /// As in Kafka, the mechanism's own setting comes before the JAAS file. A setting without the mechanism's prefix,
    /// which Kafka ignores, comes last.
    /// </summary>
    private IReadOnlyDictionary<string, string> ReadJaas(string mechanism)
    {
        var key = KeyOf(mechanism, SaslConfigs.Jaas);
        var isOwn = key == Prefixed(mechanism, SaslConfigs.Jaas);
        List<JaasEntry> entries;
        try
        {
            if (isOwn || Section() is not { } section)
                entries = Jaas.ParseEntries(Find(mechanism, SaslConfigs.Jaas) ?? "");
            else
                entries = section;
        }
        catch (FormatException malformed)
        {
            throw new InvalidConfigException(key, Hidden, malformed.Message);
        }

        var entry = entries.Find(it => it.Module == ModuleOf(mechanism));
        if (isOwn && (entry is null || entries.Count > 1))
            throw new InvalidConfigException(key, Hidden, $"give one entry, for {ModuleOf(mechanism)}");
        return entry?.Options ?? new Dictionary<string, string>();
    }

    /// <summary>The listener's section of the JAAS file; null if there is none.</summary>
    private List<JaasEntry>? Section()
    {
        var section = _settings.JaasFile.GetValueOrDefault($"{Listener.ToLowerInvariant()}.KafkaServer")
            ?? _settings.JaasFile.GetValueOrDefault("KafkaServer");
        if (section is not null)
            Used.Add(SaslConfigs.JaasFile);
        return section;
    }

    private BearerSettings ReadBearer(string mechanism)
    {
        RequireKafkas(mechanism, SaslConfigs.Validator);
        var url = Url(mechanism, SaslConfigs.JwksUrl) ?? throw Wrong(mechanism, SaslConfigs.JwksUrl,
            "OAUTHBEARER needs the https or file URL of the provider's key set; unsigned tokens are never accepted");
        if (url is { Scheme: "http", IsLoopback: false })
            Warnings.Add($"{KeyOf(mechanism, SaslConfigs.JwksUrl)}: without https, forged keys would be trusted");
        var bearer = new BearerSettings(Endpoint(url))
        {
            Issuer = Find(mechanism, SaslConfigs.Issuer),
            Audiences = Find(mechanism, SaslConfigs.Audience) ?? "",
            SubjectClaim = Find(mechanism, SaslConfigs.SubjectClaim) ?? "sub",
            ClockSkewSeconds = Number(mechanism, SaslConfigs.ClockSkew),
            RefreshMs = Number(mechanism, SaslConfigs.JwksRefreshMs),
            BackoffMs = Number(mechanism, SaslConfigs.JwksBackoffMs),
            MaxBackoffMs = Number(mechanism, SaslConfigs.JwksMaxBackoffMs),
        };
        Require(bearer.Issuer is not null, SaslConfigs.Issuer, SaslConfigs.AnyIssuer);
        Require(ConfigText.Items(bearer.Audiences).Length > 0, SaslConfigs.Audience, SaslConfigs.AnyAudience);
        return bearer;

        void Require(bool isGiven, string key, string waiver)
        {
            if (!bool.Parse(Find(mechanism, waiver)!) && !isGiven)
                throw Wrong(mechanism, key, $"set it, or tokens for other services are valid here ({waiver}=true)");
        }
    }

    private ProviderEndpoint Endpoint(Uri url) => new(
        url, _options[SaslClient.OAuthBearer].GetValueOrDefault("ssl.truststore.location"),
        _options[SaslClient.OAuthBearer].GetValueOrDefault("ssl.truststore.password"));

    private void RequireKafkas(string mechanism, string key)
    {
        if (Find(mechanism, key) is { } name
            && !(name.StartsWith(KafkaPackage, StringComparison.Ordinal) && KafkaClasses.Contains(name.Split('.')[^1])))
            throw Wrong(mechanism, key, "Java plugins are not supported, so its checks would not be made; remove it");
    }

    private Uri? Url(string mechanism, string key) =>
        Uri.TryCreate(Find(mechanism, key)?.Replace("file:/", "file:///", StringComparison.Ordinal)
            .Replace("file://///", "file:///", StringComparison.Ordinal), UriKind.Absolute, out var url)
        && url.Scheme is "http" or "https" or "file" ? url : null;

    private long Number(string? mechanism, string key) =>
        long.Parse(Find(mechanism, key)!, CultureInfo.InvariantCulture);

    /// <summary>The value in force. An empty one counts as absent.</summary>
    private string? Find(string? mechanism, string key)
    {
        var given = KeyOf(mechanism, key);
        Used.Add(given);
        return _settings.Given.GetValueOrDefault(given) is { Length: > 0 } value ? value
            : BrokerConfigs.Find(key)!.Default;
    }

    private string KeyOf(string? mechanism, string key) =>
        mechanism is not null && _settings.Given.ContainsKey(Prefixed(mechanism, key)) ? Prefixed(mechanism, key)
            : _settings.OfListener(Listener).KeyOf(key);

    private string Prefixed(string mechanism, string key) =>
        ConnectionConfigs.For(Listener, $"{mechanism.ToLowerInvariant()}.{key}");

    private InvalidConfigException Wrong(string? mechanism, string key, string remedy) => new(
        KeyOf(mechanism, key), Find(mechanism, key) is var value && value?.Contains('@') == true ? Hidden : value,
        remedy);
}
