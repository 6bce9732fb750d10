using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Security;
using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.Client;

/// <summary>How a client reaches its cluster: addresses, security, timeouts and retries. Immutable.</summary>
public sealed record ClientSettings
{
    /// <summary>A broker recognizes a duplicate only among a producer's last five batches in a partition.</summary>
    private const int InFlightLimit = 5;

    private readonly IReadOnlyDictionary<string, string> _values;
    private readonly ClientCertificates? _certificates;

    /// <param name="bootstrapServers">The addresses of some brokers, as host:port,host:port.</param>
    /// <param name="values">Validated values by their Java names. A property that is absent has its default.</param>
    /// <param name="http">Creates the clients for an OAuth token endpoint; null allows any host.</param>
    /// <exception cref="ClientSettingException">A file cannot be read, or the credentials are incomplete.</exception>
    public ClientSettings(
        string bootstrapServers, IReadOnlyDictionary<string, string>? values = null, HttpFactory? http = null)
    {
        _values = values ?? new Dictionary<string, string>();
        BootstrapServers = bootstrapServers;
        _certificates = SecurityProtocol.EndsWith("SSL", StringComparison.Ordinal) ? new(Text) : null;
        Credentials = SecurityProtocol.StartsWith("SASL", StringComparison.Ordinal) ? new(Text, http) : null;
        RequestTimeout = Time(ClientProperties.RequestTimeoutMs);
        ConnectTimeout = Time(ClientProperties.ConnectionSetupTimeoutMs);
        ApiTimeout = Time(ClientProperties.DefaultApiTimeoutMs);
        DeliveryTimeout = Time(ClientProperties.DeliveryTimeoutMs);
        MinBackoff = Time(ClientProperties.RetryBackoffMs);
        MaxBackoff = Time(ClientProperties.RetryBackoffMaxMs);
        MetadataMaxAge = Time(ClientProperties.MetadataMaxAgeMs);
        MaxIdle = Number(ClientProperties.ConnectionsMaxIdleMs) > 0 ? Time(ClientProperties.ConnectionsMaxIdleMs)
            : TimeSpan.MaxValue;
        MaxInFlight = (int)Math.Clamp(Number(ClientProperties.MaxInFlight), 1, InFlightLimit);
    }

    public string BootstrapServers { get; }

    /// <summary>The client.id in request headers.</summary>
    public string ClientId { get; init; } = "millrace";

    /// <summary>The size of each socket's receive buffer; null lets the kernel adapt it.</summary>
    public int? ReceiveBufferBytes { get; init; }

    public string SecurityProtocol => Text(ClientProperties.SecurityProtocol);

    public bool UsesTls => _certificates is not null;

    public bool UsesSasl => Credentials is not null;

    public TimeSpan RequestTimeout { get; }

    public TimeSpan ConnectTimeout { get; }

    public TimeSpan ApiTimeout { get; }

    public TimeSpan DeliveryTimeout { get; }

    public TimeSpan MinBackoff { get; }

    public TimeSpan MaxBackoff { get; }

    public TimeSpan MetadataMaxAge { get; }

    public TimeSpan MaxIdle { get; }

    public int MaxInFlight { get; }

    public string User => Credentials?.User ?? "";

    /// <summary>Null without SASL.</summary>
    internal ClientCredentials? Credentials { get; }

    internal string Mechanism => Text(ClientProperties.SaslMechanism);

    private bool ChecksHost => Text(ClientProperties.EndpointIdentificationAlgorithm) is not ("" or "none");

    /// <summary>Returns the address, security and given timing settings by librdkafka's names, with secrets.</summary>
    public Dictionary<string, string> ForLibrdkafka(bool isProducer = false)
    {
        var client = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = BootstrapServers,
            ["client.id"] = ClientId,
            ["security.protocol"] = SecurityProtocol.ToLowerInvariant(),
        };
        Credentials?.AddForLibrdkafka(client);
        if (_certificates is not null)
        {
            client["ssl.endpoint.identification.algorithm"] = ChecksHost ? "https" : "none";
            _certificates.AddForLibrdkafka(client);
        }
        Pass(ClientProperties.ConnectionSetupTimeoutMs, 1000, int.MaxValue);
        Pass(ClientProperties.RetryBackoffMs, 1, 300_000);
        Pass(ClientProperties.RetryBackoffMaxMs, 1, 300_000);
        Pass(ClientProperties.MetadataMaxAgeMs, 1000, 86_400_000);
        Pass(ClientProperties.ConnectionsMaxIdleMs, 0, int.MaxValue);
        Pass(ClientProperties.MaxInFlight, 1, InFlightLimit);
        if (isProducer)
        {
            Pass(ClientProperties.RequestTimeoutMs, 1, 900_000);
            Pass(ClientProperties.DeliveryTimeoutMs, 100, int.MaxValue);
        }
        return client;

        // librdkafka refuses values outside its ranges.
        void Pass(LongSetting name, long min, long max)
        {
            if (IsGiven(name))
                client[name] = Math.Clamp(Number(name), min, max).ToString(CultureInfo.InvariantCulture);
        }
    }

    public bool IsGiven(string name) => _values.ContainsKey(name);

    /// <summary>Omits the credentials.</summary>
    public override string ToString() => $"{SecurityProtocol}://{BootstrapServers}";

    /// <summary>The same login for a Millrace server's HTTP port; null without SASL.</summary>
    /// <exception cref="IOException">The identity provider gives no token.</exception>
    public AuthenticationHeaderValue? HttpAuthorization() => Credentials?.ForHttp();

    /// <summary>The options for a TLS handshake with a host. The security protocol must have TLS.</summary>
    public SslClientAuthenticationOptions Tls(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _certificates!.Own,
        CertificateChainPolicy = _certificates.Policy(),
        RemoteCertificateValidationCallback = (_, _, _, errors) =>
            (ChecksHost ? errors : errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None,
    };

    private string Text(string name) =>
        _values.GetValueOrDefault(name) ?? ClientProperties.All.First(property => property.Name == name).Default!;

    private long Number(LongSetting setting) => long.Parse(Text(setting), CultureInfo.InvariantCulture);

    private TimeSpan Time(LongSetting setting) =>
        TimeSpan.FromMilliseconds(Math.Clamp(Number(setting), 1, int.MaxValue));
}

/// <summary>A client property that cannot be used: its name, its value, and what to do about it.</summary>
public sealed class ClientSettingException(string key, string? value, string remedy) : Exception($"{key}: {remedy}")
{
    public string Key { get; } = key;

    public string? Value { get; } = value;

    public string Remedy { get; } = remedy;
}
