using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Producing;

/// <summary>
/// Adds to a topic's <see cref="CopySources"/>, so that the brokers show its records only to those who may read their
/// sources. Apache Kafka and Millrace 0.2.0 have no such setting, and there the topic has only its own ACLs. It has one
/// caller at a time.
/// </summary>
public sealed class CopyMarker(RequestRouter router, string topic)
{
    private const sbyte TopicResource = 2;
    private const sbyte Append = 2;
    private static readonly ExponentialBackoff Retries = new(FirstMs: 1000, MaxMs: 600_000);

    private readonly HashSet<string> _marked = [];
    private Uuid _topicId;
    private int _failures;
    private long _retryAt;

    /// <summary>
    /// Call it before each write of copies, because a topic that was created again has lost the setting. Returns false
    /// if the cluster refuses the setting.
    /// </summary>
    /// <exception cref="ClusterException">The cluster is unavailable, so the copies must wait.</exception>
    public async Task<bool> MarkAsync(IReadOnlyCollection<string> sources, CancellationToken cancellation)
    {
        if (Environment.TickCount64 < _retryAt)
            return false;
        var id = (await router.MetadataAsync([topic], cancellation)).Topics[0].TopicId;
        if (id != _topicId || id.IsZero)
            _marked.Clear();
        _topicId = id;
        if (_marked.IsSupersetOf(sources))
            return true;
        var error = await AppendAsync(sources, cancellation);
        if (error is ErrorCode.None or ErrorCode.UnknownTopicOrPartition)
        {
            _marked.UnionWith(sources);
            return true;
        }

        if (error is not (ErrorCode.InvalidConfig or ErrorCode.InvalidRequest or ErrorCode.PolicyViolation
            or ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed
            or ErrorCode.UnsupportedVersion))
            throw ClusterException.Of(error, $"{CopySources.Setting} of topic {topic}");
        _retryAt = Environment.TickCount64 + Retries.DelayMs(_failures++);
        return false;
    }

    /// <summary>Marks the copies of an earlier version, if there are any. Retries until the cluster accepts it.
    /// </summary>
    /// <param name="findSources">Returns the sources of the records that the topic has.</param>
    /// <param name="cancellation">Ends the retries.</param>
    public async Task MarkExistingAsync(
        Func<Task<IReadOnlyCollection<string>>> findSources, CancellationToken cancellation)
    {
        for (IReadOnlyCollection<string>? sources = null; ; await Task.Delay(Retries.Delay(0), cancellation))
        {
            try
            {
                if (sources is null
                    && (await router.MetadataAsync([topic], cancellation)).Topics[0].ErrorCode
                        == ErrorCode.UnknownTopicOrPartition)
                    return;
                sources ??= await findSources();
                if (await MarkAsync(sources, cancellation))
                    return;
            }
            catch (ClusterException unavailable) when (unavailable.Code != ErrorCode.TopicAuthorizationFailed)
            {
                // The next round tries again.
            }
        }
    }

    private async Task<ErrorCode> AppendAsync(IEnumerable<string> sources, CancellationToken cancellation)
    {
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(new()
        {
            ResourceType = TopicResource,
            ResourceName = topic,
            Configs =
                [new() { Name = CopySources.Setting, ConfigOperation = Append, Value = string.Join(',', sources) }],
        });
        try
        {
            var response = await router.ControllerAsync(new Request<IncrementalAlterConfigsResponse>(
                ApiKey.IncrementalAlterConfigs, request, 1, all => all.Responses[0].ErrorCode), cancellation);
            return response.Responses[0].ErrorCode;
        }
        catch (ClusterException old) when (old.Code == ErrorCode.UnsupportedVersion)
        {
            return old.Code;
        }
    }
}
