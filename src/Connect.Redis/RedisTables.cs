using Millrace.Connect.Sinks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Tables;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>A pipeline's tables in Redis: each is the rows among the keys with one prefix.</summary>
internal sealed class RedisTables(RedisConnection redis, Action<Finding>? found) : ISinkTables, IRowMover
{
    public TargetLimits Limits => RedisScheme.Declared;

    public bool HasDefinitions => false;

    public bool HasNamesInRows => true;

    /// <summary>A cluster has no single position that would show the loss of an earlier part.</summary>
    public Task<bool> LoadsInPartsAsync(SinkTable table, CancellationToken cancellation) =>
        Task.FromResult(redis.Settings is { IsCluster: false, HasKeyIndex: false, Keys.Fields: [] });

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        // Keys that are made of a part of the source's key may come twice.
        var hasNewKeys = order.ContinuesFrom is null && redis.Settings.Keys.Fields is []
            && !await RedisReader.KeysAsync(redis, PatternOf(table), cancellation).AnyAsync(cancellation);
        var deletesNothing = hasNewKeys || order.KeepsRows;
        return new RedisLoad(redis, $"{table.Partition}", order.Version, deletesNothing ? null : PatternOf(table))
        {
            Rows = RowsOf(table),
            HasNewKeys = hasNewKeys,
            ContinuesFrom = order.ContinuesFrom,
        };
    }

    public static Alterations RuledOutBy(RedisSettings settings)
    {
        // A key that is made of named fields may depend on what a migration changes.
        if (settings is not { HasKeyIndex: false, Keys.Fields: [] } || settings.Keys.PatternOf("topic") is null)
            return ~Alterations.Extensions;

        // A cluster renames a key only within its slot.
        return settings.IsCluster ? Alterations.RenameTable : Alterations.None;
    }

    public Task<bool> CanFillAsync(SinkTable table, SinkRecord values, CancellationToken cancellation) =>
        Task.FromResult(!RuledOutBy(redis.Settings).HasFlag(Alterations.FillColumn));

    public async Task<bool> TryAlterAsync(SinkTable table, Migration migration, CancellationToken cancellation) =>
        table.Fill is not { } fill
        || await new RedisFill(redis, table, fill).TryRunAsync(KeysOf(table, cancellation), cancellation);

    public async Task<bool> CanMoveAsync(string former, string topic, CancellationToken cancellation) =>
        !RuledOutBy(redis.Settings).HasFlag(Alterations.RenameTable)
        && redis.Settings.Keys.DiffersByPrefix(former, topic) && redis.Settings.Keys.PatternOf(topic) is { } pattern
        && !await RedisReader.KeysAsync(redis, pattern, cancellation).AnyAsync(cancellation);

    public Task<bool> TryMoveAsync(SinkTable table, MoveOrder move, CancellationToken cancellation) =>
        new RedisMove(redis, table.Topic, move).TryRunAsync(KeysOf(table, cancellation), cancellation);

    public async Task DropAsync(SinkTable table, CancellationToken cancellation)
    {
        var keys = KeysOf(table, cancellation);
        await foreach (var some in keys.Chunk(WriteScript.MaxKeys).WithCancellation(cancellation))
            await Task.WhenAll(some.GroupBy(redis.SlotOf).Select(slot => redis.Database.KeyDeleteAsync([.. slot])));
    }

    private IAsyncEnumerable<RedisKey> KeysOf(SinkTable table, CancellationToken cancellation) =>
        RowsOf(table).AmongAsync(RedisReader.KeysAsync(redis, PatternOf(table), cancellation), cancellation);

    private RowKeys RowsOf(SinkTable table) => new(redis, RowShape.Of(redis.Settings.Keys, table), found);

    private string PatternOf(SinkTable table) => redis.Settings.Keys.PatternOf(table.Topic)
        ?? throw new SinkRecordException("its keys cannot be told from others: begin redis.keyspace with ${topic}:");
}
