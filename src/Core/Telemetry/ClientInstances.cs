using System.Collections.Immutable;
using Millrace.Core.Controller;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Telemetry;

/// <summary>
/// The clients that use telemetry (KIP-714), each with its last push. Pure; owned by the telemetry handlers, which
/// serialise the calls. Nothing is durable: after a restart clients request their subscriptions again.
/// <para>1. At most <see cref="MaxInstances"/> clients and <see cref="MaxWeight"/> of samples are kept; the least
/// recently active client is evicted first.</para>
/// <para>2. Client-supplied strings are truncated to <see cref="ClientFacts.MaxCharacters"/>.</para>
/// <para>3. A client idle for <see cref="IdleIntervals"/> push intervals, and at least <see cref="MinIdleMs"/>,
/// is evicted on the next request from any client.</para>
/// <para>4. A push may decompress to at most <see cref="Expansion"/> times the maximum push size.</para>
/// </summary>
internal sealed class ClientInstances(IRandomness randomness, int maxBytes)
{
    public const int MaxInstances = 10_000;
    public const long MaxWeight = 50_000_000;
    public const int MaxSamplesPerPush = 5_000;
    public const int IdleIntervals = 3;
    public const int MinIdleMs = 300_000;
    public const int Expansion = 4;

    /// <summary>The accepted compression types, in order of preference.</summary>
    private static readonly CompressionType[] Accepted =
        [CompressionType.Zstd, CompressionType.Lz4, CompressionType.Gzip, CompressionType.Snappy];

    private readonly Dictionary<Uuid, LinkedListNode<ClientInstance>> _instances = [];

    /// <summary>The clients, least recently active first.</summary>
    private readonly LinkedList<ClientInstance> _byActivity = new();
    private ConfigsImage _configs = ConfigsImage.Empty;
    private ClientSubscriptions _subscriptions = new(ConfigsImage.Empty);
    private long _weight;

    /// <summary>All known clients, in no particular order.</summary>
    public ImmutableArray<ClientInstance> All => [.. _byActivity];

    public GetTelemetrySubscriptionsResponse Get(
        GetTelemetrySubscriptionsRequest request, ClientFacts client, ConfigsImage configs, Instant now)
    {
        var id = request.ClientInstanceId.IsZero ? randomness.NewUuid() : request.ClientInstanceId;
        var instance = Find(id, client.Cut(), configs, now);
        if (instance.Get(now) is var error and not ErrorCode.None)
            return new GetTelemetrySubscriptionsResponse { ErrorCode = error };
        return new GetTelemetrySubscriptionsResponse
        {
            ClientInstanceId = id,
            SubscriptionId = instance.SubscriptionId,
            AcceptedCompressionTypes = [.. Accepted.Select(type => (sbyte)type)],
            PushIntervalMs = instance.Subscription.IntervalMs,
            TelemetryMaxBytes = maxBytes,
            DeltaTemporality = true,
            RequestedMetrics = [.. instance.Subscription.Metrics],
        };
    }

    public ErrorCode Push(PushTelemetryRequest request, ClientFacts client, ConfigsImage configs, Instant now)
    {
        if (request.ClientInstanceId.IsZero)
            return ErrorCode.InvalidRequest;
        var instance = Find(request.ClientInstanceId, client.Cut(), configs, now);
        if (instance.BeginPush(now, request.SubscriptionId, request.Terminating) is var error and not ErrorCode.None)
            return error;
        var type = (CompressionType)request.CompressionType;
        if (type != CompressionType.None && !Accepted.Contains(type))
            return instance.Fail(ErrorCode.UnsupportedCompressionType);
        if (request.Metrics.Length > maxBytes)
            return instance.Fail(ErrorCode.TelemetryTooLarge);
        if (request.Metrics.IsEmpty)
            return ErrorCode.None;
        var result = Codec.TryDecompress(type, request.Metrics.Span, maxBytes * Expansion, out var content);
        if (result != DecompressResult.Ok)
        {
            return instance.Fail(result == DecompressResult.TooLarge
                ? ErrorCode.TelemetryTooLarge
                : ErrorCode.InvalidRecord);
        }

        using (content)
        {
            try
            {
                Keep(instance, OtlpMetrics.Read(content!.Memory.Span, MaxSamplesPerPush), now);
                return ErrorCode.None;
            }
            catch (MalformedFrameException)
            {
                return instance.Fail(ErrorCode.InvalidRecord);
            }
        }
    }

    private ClientInstance Find(Uuid id, ClientFacts client, ConfigsImage configs, Instant now)
    {
        Forget(now);
        if (configs != _configs)
            (_configs, _subscriptions) = (configs, new ClientSubscriptions(configs));
        if (_instances.TryGetValue(id, out var node))
        {
            _byActivity.Remove(node);
            _byActivity.AddLast(node);
        }
        else
        {
            if (_instances.Count >= MaxInstances)
                RemoveFirst();
            _instances[id] = node = _byActivity.AddLast(new ClientInstance(id));
        }

        node.Value.Subscribe(client, _subscriptions.For(id, client));
        return node.Value;
    }

    private void Keep(ClientInstance instance, List<MetricSample> samples, Instant now)
    {
        _weight -= instance.Weight;
        instance.Keep(samples, now);
        _weight += instance.Weight;
        while (_weight > MaxWeight)
            RemoveFirst();
    }

    /// <summary>Evicts idle clients from the head of the list, stopping at the first that has not expired.</summary>
    private void Forget(Instant now)
    {
        while (_byActivity.First?.Value is { } first && first.LastActive + first.MaxIdleMs <= now)
            RemoveFirst();
    }

    private void RemoveFirst()
    {
        var first = _byActivity.First!.Value;
        _weight -= first.Weight;
        _instances.Remove(first.Id);
        _byActivity.RemoveFirst();
    }
}
