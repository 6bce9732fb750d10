using System.Text;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Telemetry;

/// <summary>
/// One client's telemetry state: its subscription, when it may push, and its last push. Owned by
/// <see cref="ClientInstances"/>.
/// <para>1. Two subscription requests, or two pushes, must be at least the push interval apart.</para>
/// <para>2. The first push after a subscription request may come at once.</para>
/// <para>3. A subscription request may come at once after an error that calls for one.</para>
/// </summary>
internal sealed class ClientInstance(Uuid id)
{
    private Instant? _lastGet;
    private Instant? _lastPush;
    private ErrorCode _lastError;

    public Uuid Id => id;

    public ClientFacts Client { get; private set; } = new("", "", "", "", 0);

    public ClientSubscription Subscription { get; private set; } = new(0, []);

    /// <summary>Identifies the subscription in pushes; it changes with the metrics or the interval.</summary>
    public int SubscriptionId { get; private set; }

    /// <summary>True once the client has sent its terminating push.</summary>
    public bool IsTerminating { get; private set; }

    /// <summary>The time of the client's last telemetry request.</summary>
    public Instant LastActive { get; private set; }

    /// <summary>How long the client may be idle before it is evicted.</summary>
    public long MaxIdleMs =>
        Math.Max(ClientInstances.MinIdleMs, (long)ClientInstances.IdleIntervals * Subscription.IntervalMs);

    /// <summary>When the client pushed <see cref="Samples"/>.</summary>
    public Instant? PushedAt { get; private set; }

    public IReadOnlyList<MetricSample> Samples { get; private set; } = [];

    /// <summary>The total weight of <see cref="Samples"/>.</summary>
    public long Weight { get; private set; }

    /// <summary>Sets the subscription. If it changed, the client may request it again at once.</summary>
    public void Subscribe(ClientFacts client, ClientSubscription subscription)
    {
        Client = client;
        Subscription = subscription;
        var text = $"{id}{subscription.IntervalMs}{string.Join(',', subscription.Metrics)}";
        var subscriptionId = (int)Crc32C.Compute(Encoding.UTF8.GetBytes(text));
        if (subscriptionId == SubscriptionId)
            return;
        SubscriptionId = subscriptionId;
        _lastGet = null;
        _lastPush = null;
        _lastError = ErrorCode.None;
    }

    public ErrorCode Get(Instant now)
    {
        LastActive = now;
        var last = _lastGet > _lastPush || _lastPush is null ? _lastGet : _lastPush;
        if (HasPassed(last, now))
            _lastGet = now;
        else if (_lastError is not (ErrorCode.UnknownSubscriptionId or ErrorCode.UnsupportedCompressionType))
            return _lastError = ErrorCode.ThrottlingQuotaExceeded;
        return _lastError = ErrorCode.None;
    }

    /// <summary>Checks the timing and subscription id of a push; its payload is validated separately.</summary>
    public ErrorCode BeginPush(Instant now, int subscriptionId, bool isTerminating)
    {
        LastActive = now;
        if (IsTerminating)
            return _lastError = ErrorCode.InvalidRequest;
        var isFirst = _lastGet is { } requested && (_lastPush is not { } pushed || requested > pushed);
        if (isFirst || HasPassed(_lastPush, now))
            _lastPush = now;
        else if (!isTerminating)
            return _lastError = ErrorCode.ThrottlingQuotaExceeded;
        if (subscriptionId != SubscriptionId)
            return _lastError = ErrorCode.UnknownSubscriptionId;
        IsTerminating = isTerminating;
        return _lastError = ErrorCode.None;
    }

    /// <summary>Records the error of the current push.</summary>
    public ErrorCode Fail(ErrorCode error) => _lastError = error;

    public void Keep(IReadOnlyList<MetricSample> samples, Instant now)
    {
        Samples = samples;
        Weight = samples.Sum(sample => (long)sample.Weight);
        PushedAt = now;
    }

    private bool HasPassed(Instant? since, Instant now) =>
        since is null || since.Value + Subscription.IntervalMs <= now;
}
