using Millrace.Connect.Sinks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Redis;

/// <summary>A pipeline's tables in Redis: each is the keys with one prefix.</summary>
internal sealed class RedisTables(RedisConnection redis) : ISinkTables
{
    public TargetLimits Limits => RedisScheme.Declared;

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        // Keys that are made of a part of the source's key may come twice.
        var isNew = redis.Settings.Keys.Fields is []
            && !await RedisReader.KeysAsync(redis, PatternOf(table), cancellation).AnyAsync(cancellation);
        return new RedisLoad(redis, $"{table.Partition}", order.Version, isNew ? null : PatternOf(table));
    }

    public async Task DropAsync(SinkTable table, CancellationToken cancellation)
    {
        var keys = RedisReader.KeysAsync(redis, PatternOf(table), cancellation);
        await foreach (var some in keys.Chunk(WriteScript.MaxKeys).WithCancellation(cancellation))
            await Task.WhenAll(some.GroupBy(redis.SlotOf).Select(slot => redis.Database.KeyDeleteAsync([.. slot])));
    }

    private string PatternOf(SinkTable table) => redis.Settings.Keys.PatternOf(table.Topic)
        ?? throw new SinkRecordException("its keys cannot be told from others: begin redis.keyspace with ${topic}:");
}
