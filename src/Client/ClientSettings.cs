using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Security;
using Millrace.Protocol.Io.Http;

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
        RequestTimeout = Time("request.timeout.ms");
        ConnectTimeout = Time("socket.connection.setup.timeout.ms");
        ApiTimeout = Time("default.api.timeout.ms");
        DeliveryTimeout = Time("delivery.timeout.ms");
        MinBackoff = Time("retry.backoff.ms");
        MaxBackoff = Time("retry.backoff.max.ms");
        MetadataMaxAge = Time("metadata.max.age.ms");
        MaxIdle = Number("connections.max.idle.ms") > 0 ? Time("connections.max.idle.ms") : TimeSpan.MaxValue;
        MaxInFlight = (int)Math.Clamp(Number("max.in.flight.requests.per.connection"), 1, InFlightLimit);
    }

    public string BootstrapServers { get; }

    /// <summary>The client.id in request headers.</summary>
    public string ClientId { get; init; } = "millrace";

    /// <summary>The size of each socket's receive buffer; null lets the kernel adapt it.</summary>
    public int? ReceiveBufferBytes { get; init; }

    public string SecurityProtocol => Text("security.protocol");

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

    internal string Mechanism => Text("sasl.mechanism");

    private bool ChecksHost => Text("ssl.endpoint.identification.algorithm") is not ("" or "none");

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
        Pass("socket.connection.setup.timeout.ms", 1000, int.MaxValue);
        Pass("retry.backoff.ms", 1, 300_000);
        Pass("retry.backoff.max.ms", 1, 300_000);
        Pass("metadata.max.age.ms", 1000, 86_400_000);
        Pass("connections.max.idle.ms", 0, int.MaxValue);
        Pass("max.in.flight.requests.per.connection", 1, InFlightLimit);
        if (isProducer)
        {
            Pass("request.timeout.ms", 1, 900_000);
            Pass("delivery.timeout.ms", 100, int.MaxValue);
        }
        return client;

        // librdkafka refuses values outside its ranges.
        void Pass(string name, long min, long max)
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

    private long Number(string name) => long.Parse(Text(name), CultureInfo.InvariantCulture);

    private TimeSpan Time(string name) => TimeSpan.FromMilliseconds(Math.Clamp(Number(name), 1, int.MaxValue));
}

/// <summary>A client property that cannot be used: its name, its value, and what to do about it.</summary>
public sealed class ClientSettingException(string key, string? value, string remedy) : Exception($"{key}: {remedy}")
{
    public string Key { get; } = key;

    public string? Value { get; } = value;

    public string Remedy { get; } = remedy;
}
