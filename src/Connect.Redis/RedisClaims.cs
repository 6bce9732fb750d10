using Millrace.Pipelines.Sinks;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>
/// Keeps a pipeline's claims in the hash of its offsets; in a cluster, in that of the first slot. Finding the others
/// takes a scan of the keys, as each copy or truncate does. Both are rare, so each call has its own connection.
/// </summary>
internal sealed class RedisClaims(RedisSettings settings) : IClaimStore
{
    /// <summary>The first word of a claim's field. No partition's name has a space.</summary>
    private const string Mark = "owner";

    public string? PlaceOf(string topic) =>
        settings.Keys.PatternOf(topic) is null ? null : settings.Keys.SpaceOf(topic);

    public async Task<List<StoredClaim>> ReadAsync(IReadOnlyCollection<string> places, CancellationToken cancellation)
    {
        await using var redis = await RedisConnection.OpenAsync(settings, cancellation);
        var pattern = redis.OffsetKey(0).ToString()[..^settings.Config.Name.Length] + "*";
        var claims = new List<StoredClaim>();
        await foreach (var key in RedisReader.ScanAsync(redis, pattern, cancellation))
        {
            foreach (var field in await TryReadAsync(redis, key).WaitAsync(cancellation))
            {
                if (field.Name.ToString().Split(' ', 3) is [Mark, var holder, var place] && places.Contains(place))
                    claims.Add(new StoredClaim(place, holder, $"{field.Value}", $"run in this target: DEL {key}"));
            }
        }
        return claims;
    }

    public async Task<List<string>> WriteAsync(
        string holder, IReadOnlyDictionary<string, string?> claims, CancellationToken cancellation)
    {
        await using var redis = await RedisConnection.OpenAsync(settings, cancellation);
        await Task.WhenAll(claims.Select(claim => claim.Value is { } text
            ? redis.Database.HashSetAsync(redis.OffsetKey(0), FieldOf(claim.Key), text)
            : redis.Database.HashDeleteAsync(redis.OffsetKey(0), FieldOf(claim.Key)))).WaitAsync(cancellation);
        return [];

        RedisValue FieldOf(string place) => $"{Mark} {holder} {place}";
    }

    public void Dispose()
    {
    }

    /// <summary>A user may be limited to the hash of its own pipeline.</summary>
    private static async Task<HashEntry[]> TryReadAsync(RedisConnection redis, RedisKey key)
    {
        try
        {
            return await redis.Database.HashGetAllAsync(key);
        }
        catch (RedisServerException e) when (e.Message.Split(' ')[0] is "NOPERM" or "WRONGTYPE")
        {
            return [];
        }
    }
}
