using Google.Apis.Auth.OAuth2.Responses;
using Google.Cloud.PubSub.V1;
using Grpc.Core;
using Grpc.Net.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Http;

namespace Millrace.Connect.PubSub;

/// <summary>
/// The connection to one Pub/Sub topic. It uses the gRPC client without the SDK's batching and retries, which the
/// runtime does. Thread-safe.
/// </summary>
internal sealed class PubSubTopic : IDisposable
{
    private readonly ConnectorConfig _config;
    private readonly GrpcChannel _channel;
    private readonly Publisher.PublisherClient _client;
    private readonly PubSubLogin? _login;

    public PubSubTopic(ConnectorConfig config)
    {
        (_config, Name) =
            (config, $"projects/{config[PubSubProperties.Project]}/topics/{config[PubSubProperties.Topic]}");
        _login = config[PubSubProperties.UseEmulator] ? null : new PubSubLogin(config);

        // Given a whole client, gRPC leaves connecting to its handler, which checks the allowed hosts.
        _channel = GrpcChannel.ForAddress(AddressOf(config), new GrpcChannelOptions
        {
            HttpClient = config.Context.Http.Create(HttpOptions.OfSdk),
            DisposeHttpClient = true,
        });
        _client = new Publisher.PublisherClient(_channel);
    }

    public string Name { get; }

    public static Uri AddressOf(ConnectorConfig config) =>
        new($"{(config[PubSubProperties.UseEmulator] ? "http" : "https")}://{config[PubSubProperties.Endpoint]}");

    public Task DescribeAsync(CancellationToken cancellation) =>
        CallAsync(options => _client.GetTopicAsync(new GetTopicRequest { Topic = Name }, options), cancellation);

    /// <exception cref="SinkRecordException">Pub/Sub refuses one of the messages, and publishes none.</exception>
    public Task PublishAsync(IEnumerable<PubsubMessage> messages, CancellationToken cancellation) => CallAsync(
        options => _client.PublishAsync(new PublishRequest { Topic = Name, Messages = { messages } }, options),
        cancellation);

    public void Dispose() => _channel.Dispose();

    private async Task CallAsync<T>(Func<CallOptions, AsyncUnaryCall<T>> start, CancellationToken cancellation)
    {
        try
        {
            var headers = new Metadata { { "x-goog-request-params", $"topic={Uri.EscapeDataString(Name)}" } };
            if (_login is not null)
                headers.Add("authorization", $"Bearer {await _login.TokenAsync(cancellation)}");
            if (_config[PubSubProperties.EnableCompression])
                headers.Add("grpc-internal-encoding-request", "gzip");
            var deadline = DateTime.UtcNow.AddMilliseconds(_config[PubSubProperties.MaxRequestTimeoutMs]);
            using var call = start(new CallOptions(headers, deadline, cancellation));
            await call.ResponseAsync;
        }
        catch (TokenResponseException e) when ((int?)e.StatusCode is null or 429 or >= 500)
        {
            throw new SinkUnavailableException($"Google gives no token: {e.Message}", e);
        }
        catch (RpcException e)
        {
            cancellation.ThrowIfCancellationRequested();
            var problem = $"Pub/Sub returns {e.StatusCode} for {Name}: {e.Status.Detail}";
            throw e.StatusCode switch
            {
                StatusCode.InvalidArgument when !e.Status.Detail.Contains("resource name", StringComparison.Ordinal) =>
                    new SinkRecordException(problem, cause: e),
                StatusCode.NotFound or StatusCode.InvalidArgument =>
                    new ConnectorException(problem, "create the topic, or check cps.project and cps.topic", e),
                StatusCode.PermissionDenied or StatusCode.Unauthenticated => new ConnectorException(
                    problem, "check the credentials, and grant their account roles/pubsub.publisher", e),
                StatusCode.FailedPrecondition or StatusCode.Unimplemented =>
                    new ConnectorException(problem, "check cps.endpoint and the topic's settings", e),
                _ => new SinkUnavailableException(problem, e),
            };
        }
    }
}
