using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Keeps dead letters from users who may not read the topics that they come from. That changes a setting of the
/// letters' topic, which the connector's principal need not be allowed to do, so the server does it.
/// </summary>
internal sealed class DeadLetterGuard : IDisposable
{
    private const int WriteOperation = 1 << 4;

    /// <summary>How many offsets at the end of each partition show where existing letters come from.</summary>
    private const int SearchedOffsets = 20_000;

    private readonly RequestRouter _principal;
    private readonly RequestRouter? _server;
    private readonly ConnectorConfig _config;
    private readonly string _topic;
    private readonly CopyMarker _marker;

    public DeadLetterGuard(RequestRouter principal, ConnectorConfig config, string topic)
    {
        (_principal, _config, _topic) = (principal, config, topic);
        if (config.Login is var (bootstrapServers, _))
            _server = new RequestRouter(config.AsServer().Cluster(bootstrapServers, $"connector-{config.Name}"));
        _marker = new CopyMarker(_server ?? principal, topic);
    }

    /// <summary>Call it before each write of letters from these topics.</summary>
    /// <exception cref="ClusterException">The principal may not write the letters.</exception>
    public async Task BeforeWriteAsync(IEnumerable<string> sources, CancellationToken cancellation)
    {
        if (_server is not null && !await MayWriteAsync(cancellation))
            throw ClusterException.Of(ErrorCode.TopicAuthorizationFailed, $"topic {_topic}",
                needs: NeededPermission.OnTopic("Write", _topic));
        await _marker.MarkAsync([.. sources.Distinct()], cancellation);
    }

    /// <summary>Covers the connector's letters that an earlier version wrote.</summary>
    public Task CoverExistingAsync(CancellationToken cancellation) => _marker.MarkExistingAsync(
        () => new DeadLetterLog(_server ?? _principal, _config, _topic).OriginsAsync(SearchedOffsets, cancellation),
        cancellation);

    public void Dispose() => _server?.Dispose();

    /// <summary>Otherwise a connector could close any topic to its readers by naming it for its letters.</summary>
    private async Task<bool> MayWriteAsync(CancellationToken cancellation)
    {
        var request = new MetadataRequest
        {
            Topics = [new MetadataRequest.Topic { Name = _topic }],
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = true,
        };
        var topic = (await _principal.AnyAsync(
            new Request<MetadataResponse>(ApiKey.Metadata, request, 12, _ => ErrorCode.None), cancellation)).Topics[0];
        ClusterException.Check(topic.ErrorCode, $"topic {_topic}");
        return (topic.TopicAuthorizedOperations & WriteOperation) != 0;
    }
}
