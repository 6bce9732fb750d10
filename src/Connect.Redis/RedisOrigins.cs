using Millrace.Connect.Sinks;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>Keeps each topic's origin in the hash of the offsets; in a cluster, in that of the first slot.</summary>
internal sealed class RedisOrigins(RedisConnection redis) : IOriginStore
{
    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation)
    {
        var stored = await redis.Database.HashGetAsync(redis.OffsetKey(0), topics.Select(FieldOf).ToArray())
            .WaitAsync(cancellation);
        return topics.Zip(stored).Where(pair => !pair.Second.IsNull)
            .ToDictionary(pair => pair.First, pair => pair.Second.ToString());
    }

    public Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation) =>
        redis.Database.HashSetAsync(redis.OffsetKey(0), FieldOf(topic), origin).WaitAsync(cancellation);

    /// <summary>No partition's name has a space.</summary>
    private static RedisValue FieldOf(string topic) => $"{topic} origin";
}
