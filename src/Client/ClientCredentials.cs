using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Credentials.Http;
using Millrace.Protocol;
using Millrace.Protocol.Sasl;

namespace Millrace.Client;

/// <summary>What a client logs in with: a password, a delegation token, or an OAuth client. Thread-safe.</summary>
internal sealed partial class ClientCredentials
{
    private const string ExtensionPrefix = "extension_";

    private readonly Func<string, string> _setting;
    private readonly Dictionary<string, string> _options;
    private readonly string _secret;
    private readonly TokenSource? _tokens;

    /// <param name="setting">Returns the value of a client property.</param>
    /// <param name="http">Creates the clients for the token endpoint; null allows any host.</param>
    /// <exception cref="ClientSettingException">The credentials are incomplete.</exception>
    public ClientCredentials(Func<string, string> setting, HttpFactory? http)
    {
        _setting = setting;
        var jaas = setting(ClientProperties.SaslJaasConfig);

        // Unlike the server's parser, this one accepts a line that lacks its flag or semicolon.
        _options = JaasOption().Matches(jaas).DistinctBy(match => match.Groups["name"].Value).ToDictionary(
            match => match.Groups["name"].Value, match => Regex.Replace(match.Groups["value"].Value, @"\\(.)", "$1"));
        if (Mechanism == SaslClient.OAuthBearer)
        {
            (User, _secret) =
                (Either(ClientProperties.ClientId, "clientId"), Either(ClientProperties.ClientSecret, "clientSecret"));
            _tokens = Tokens(http ?? HttpFactory.Unrestricted);
            return;
        }

        (User, _secret) = jaas.Length > 0 ? (Option("username"), Option("password"))
            : (setting(ClientProperties.SaslUsername), setting(ClientProperties.SaslPassword));
        if (User.Length == 0 || _secret.Length == 0)
        {
            throw new ClientSettingException(
                jaas.Length > 0 ? ClientProperties.SaslJaasConfig : User.Length == 0 ? "sasl.username"
                    : "sasl.password", null,
                $"{setting(ClientProperties.SecurityProtocol)} needs a user and a password; Kafka's form is "
                + "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"...\" "
                + "password=\"...\";");
        }
    }

    public string User { get; }

    /// <summary>What to do if the broker refuses the login.</summary>
    public string Remedy => _tokens is null
        ? "set sasl.username and sasl.password, or sasl.jaas.config, to valid credentials"
        : "use a provider and a scope whose tokens have the issuer and audience that the brokers expect";

    private string Mechanism => _setting(ClientProperties.SaslMechanism);

    private bool IsDelegationToken => Option("tokenauth").Equals("true", StringComparison.OrdinalIgnoreCase);

    private string Scope => Either(ClientProperties.Scope, "scope");

    private IEnumerable<string> Extensions => _options
        .Where(option => option.Key.StartsWith(ExtensionPrefix, StringComparison.Ordinal))
        .Select(option => $"{option.Key[ExtensionPrefix.Length..]}={option.Value}");

    /// <summary>Begins a login. It may wait for the identity provider.</summary>
    /// <exception cref="ClusterException">The identity provider gives no token.</exception>
    public SaslClient Begin()
    {
        if (_tokens is null)
        {
            return SaslClient.WithPassword(
                Mechanism, User, _secret, RandomNumberGenerator.GetBytes(Scram.NonceBytes), IsDelegationToken);
        }

        try
        {
            return SaslClient.WithBearer(_tokens.GetAsync().GetAwaiter().GetResult(), Extensions);
        }
        catch (IOException failure)
        {
            // The provider may be down for a moment, so the error is retriable.
            throw new ClusterUnreachableException(
                $"Cannot get an OAuth token: {failure.Message}; check {ClientProperties.TokenUrl} and "
                + "the client's id and secret",
                ClusterException.Of(ErrorCode.SaslAuthenticationFailed, User, failure.Message))
            {
                HasRemedy = true,
            };
        }
    }

    /// <exception cref="IOException">The identity provider gives no token.</exception>
    public AuthenticationHeaderValue ForHttp() => _tokens is null
        ? new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{_secret}")))
        : new("Bearer", _tokens.GetAsync().GetAwaiter().GetResult());

    /// <exception cref="ClusterException">The credentials are a delegation token, which librdkafka lacks.</exception>
    public void AddForLibrdkafka(Dictionary<string, string> client)
    {
        if (IsDelegationToken)
        {
            throw ClusterException.Refused(ErrorCode.SaslAuthenticationFailed,
                "this operation uses librdkafka, which cannot log in with a delegation token",
                "log in with a password or with OAUTHBEARER");
        }

        client["sasl.mechanism"] = Mechanism;
        if (_tokens is null)
        {
            (client["sasl.username"], client["sasl.password"]) = (User, _secret);
            return;
        }

        (client["sasl.oauthbearer.method"], client[ClientProperties.TokenUrl]) =
            ("oidc", _setting(ClientProperties.TokenUrl));
        (client["sasl.oauthbearer.client.id"], client["sasl.oauthbearer.client.secret"]) = (User, _secret);
        if (Scope.Length > 0)
            client["sasl.oauthbearer.scope"] = Scope;
        if (Extensions.Any())
            client["sasl.oauthbearer.extensions"] = string.Join(',', Extensions);
    }

    /// <summary>A file: URL is refused, because it would send a file of this machine to the broker.</summary>
    private TokenSource Tokens(HttpFactory http)
    {
        if (!Uri.TryCreate(_setting(ClientProperties.TokenUrl), UriKind.Absolute, out var url)
            || url.Scheme is not ("http" or "https"))
            throw new ClientSettingException(ClientProperties.TokenUrl, null,
                "OAUTHBEARER needs the https URL of a token endpoint");
        if (User.Length == 0 || _secret.Length == 0)
        {
            throw new ClientSettingException(User.Length == 0 ? ClientProperties.ClientId
                : ClientProperties.ClientSecret, null,
                "OAUTHBEARER needs this property, or clientId and clientSecret in sasl.jaas.config");
        }

        var provider = new IdentityProvider(
            url, _options.GetValueOrDefault("ssl.truststore.location"), Option("ssl.truststore.password"))
        {
            Http = http,
        };
        return provider.TokensOf(new OAuthClient(User, _secret) { Scope = Scope });
    }

    private string Option(string name) => _options.GetValueOrDefault(name, "");

    private string Either(string property, string option) =>
        _setting(property) is { Length: > 0 } value ? value : Option(option);

    [GeneratedRegex("""
        (?<name>[\w.]+)\s*=\s*("(?<value>([^"\\]|\\.)*)"|'(?<value>([^'\\]|\\.)*)'|(?<value>[^\s;]+))
        """, RegexOptions.ExplicitCapture)]
    private static partial Regex JaasOption();
}
