using System.Runtime.CompilerServices;
using System.Text;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>Selects the keys that a row of one table could have, and reports the others.</summary>
internal sealed class RowKeys(RedisConnection redis, RowShape shape, Action<Finding>? found)
{
    /// <summary>No table has more columns, and reading a larger hash would block the server.</summary>
    private const int MaxFields = 30_000;

    public async IAsyncEnumerable<RedisKey> AmongAsync(
        IAsyncEnumerable<RedisKey> keys, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var others = 0L;
        string? example = null;
        await foreach (var some in keys.Chunk(WriteScript.MaxKeys).WithCancellation(cancellation))
        {
            var areRows = await Task.WhenAll(some.Select(IsRowAsync)).WaitAsync(cancellation);
            foreach (var (key, isRow) in some.Zip(areRows))
            {
                if (isRow)
                    yield return key;
                else if (others++ == 0)
                    example = key.ToString();
            }
        }
        if (others > 0)
            found?.Invoke(new Finding("other_keys_kept", "Redis keeps the keys that have the prefix of "
                + $"{shape.Topic} but are not its rows: {others}, such as {example}",
                "none is needed if they are your application's")
            { Severity = Severity.Hint });
    }

    /// <summary>A key that has expired meanwhile is not reported.</summary>
    private async Task<bool> IsRowAsync(RedisKey key)
    {
        var name = Encoding.UTF8.GetString((byte[]?)key ?? []);
        if (!shape.HasForm(name) || await IsHugeHashAsync(key))
            return false;
        return await RedisReader.ReadAsync(redis, key, isRow: !shape.IsUnknown) is not { } fields
            || (fields.Count > 0 && shape.IsRow(name, fields));
    }

    private async Task<bool> IsHugeHashAsync(RedisKey key)
    {
        try
        {
            return redis.Settings.Mode == RedisMode.Hash && await redis.Database.HashLengthAsync(key) > MaxFields;
        }
        catch (RedisServerException)
        {
            return false; // It has another type, or the user may not run HLEN.
        }
    }
}
