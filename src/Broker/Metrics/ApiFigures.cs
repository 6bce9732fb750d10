using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Metrics;

/// <summary>One loop's request metrics for one API. Only the loop writes them; any thread may read them.</summary>
internal sealed class ApiFigures(ApiKey api)
{
    /// <summary>Counts indexed by error code + 1; null until the first error.</summary>
    private long[]? _errors;

    public ApiKey Api => api;

    /// <summary>The time from receiving a complete request until its response is written.</summary>
    public Histogram Duration { get; } = new();

    public long BytesReceived { get; private set; }

    public long BytesSent { get; private set; }

    /// <summary>The total throttle time returned to clients.</summary>
    public long ThrottledMs { get; set; }

    public IEnumerable<(ApiKey Api, ErrorCode Error, long Count)> Errors =>
        (_errors ?? []).Index().Where(code => code.Item > 0)
            .Select(code => (api, (ErrorCode)(code.Index - 1), code.Item));

    /// <param name="received">The request's bytes.</param>
    /// <param name="sent">The response's bytes; 0 if there is no response.</param>
    /// <param name="duration">See <see cref="Duration"/>.</param>
    /// <param name="errors">All error codes in the response.</param>
    public void Answered(int received, int sent, TimeSpan duration, List<ErrorCode> errors)
    {
        Duration.Record(duration);
        BytesReceived += received;
        BytesSent += sent;
        foreach (var error in errors)
            Count(error, 1);
    }

    public void Add(ApiFigures other)
    {
        Duration.Add(other.Duration);
        BytesReceived += other.BytesReceived;
        BytesSent += other.BytesSent;
        ThrottledMs += other.ThrottledMs;
        foreach (var (_, error, count) in other.Errors)
            Count(error, count);
    }

    private void Count(ErrorCode error, long count) =>
        (_errors ??= new long[(int)Enum.GetValues<ErrorCode>().Max() + 2])[(int)error + 1] += count;
}

/// <summary>One loop's request metrics, by API.</summary>
internal sealed class RequestFigures
{
    private readonly ApiFigures?[] _apis = new ApiFigures?[Apis.All.Max(api => (short)api.Key) + 1];

    /// <summary>Records a completed request, unless its API is unknown. Call on the loop.</summary>
    public void Answered(short api, int received, int sent, TimeSpan duration, List<ErrorCode> errors) =>
        Of(api)?.Answered(received, sent, duration, errors);

    /// <summary>Records the throttle time of a response. Call on the loop.</summary>
    public void Throttled(short api, int milliseconds)
    {
        if (Of(api) is { } figures)
            figures.ThrottledMs += milliseconds;
    }

    /// <summary>Sums the metrics of all loops. Thread-safe.</summary>
    public static IReadOnlyList<ApiFigures> Sum(IEnumerable<RequestFigures> loops)
    {
        var sums = new SortedDictionary<ApiKey, ApiFigures>();
        foreach (var counted in loops.SelectMany(loop => loop._apis).OfType<ApiFigures>())
        {
            if (!sums.TryGetValue(counted.Api, out var sum))
                sums.Add(counted.Api, sum = new ApiFigures(counted.Api));
            sum.Add(counted);
        }

        return [.. sums.Values];
    }

    private ApiFigures? Of(short api) =>
        (uint)api < (uint)_apis.Length ? _apis[api] ??= new ApiFigures((ApiKey)api) : null;
}
