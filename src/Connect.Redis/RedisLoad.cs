using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>
/// Loads a table in place, because Redis cannot swap a prefix: it overwrites each key, and then deletes other rows.
/// Each script sets the table's position to the load's version, which fences earlier tasks and loads.
/// </summary>
/// <param name="oldKeys">The pattern of the table's keys; null if none is to be deleted.</param>
internal sealed class RedisLoad(RedisConnection redis, string partition, long version, string? oldKeys) : ITableLoad
{
    /// <summary>Redis runs the scripts of so many bytes of events while the next ones are encoded.</summary>
    private const int MaxBytesInFlight = 1 << 20;

    private readonly CopiedKeys? _copied = oldKeys is null ? null : new();
    private readonly Queue<(Task Scripts, int Bytes)> _inFlight = [];
    private long _bytesInFlight;

    public required RowKeys Rows { get; init; }

    /// <inheritdoc cref="LoadOrder.ContinuesFrom"/>
    public long? ContinuesFrom { get; init; }

    /// <summary>Whether no key exists before the load writes it.</summary>
    public bool HasNewKeys { get; init; }

    public bool TakesSmallBatches => true;

    public bool WritesInPlace => true;

    public long? Deleted { get; private set; } = 0;

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        var scripts = new Dictionary<int, WriteScript>();
        var bytes = 0;
        var kept = !rows.Records.Any(record => record.HasUnchangedFields) ? null
            : await Task.WhenAll(rows.Records.Select(ReadKeptAsync)).WaitAsync(cancellation);
        foreach (var (at, record) in rows.Records.Index())
        {
            var key = redis.Settings.Keys.KeyOf(record);
            _copied?.Add(key);
            var slot = redis.SlotOf(key);
            if (!scripts.TryGetValue(slot, out var script))
                scripts[slot] = script = new(redis.OffsetKey(slot), redis.Settings) { HasNewKeys = HasNewKeys };
            script.Set(key, record, kept?[at]);
            bytes += record.Raw.OwnLength;
        }
        await DrainAsync(MaxBytesInFlight, cancellation);
        _inFlight.Enqueue((Task.WhenAll(scripts.Values.Select(RunAsync)), bytes));
        _bytesInFlight += bytes;
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await DrainAsync(0, cancellation);
        if (oldKeys is null || _copied is null)
            return;
        var extra = RedisReader.KeysAsync(redis, oldKeys, cancellation).Where(key => _copied.IsExtra((byte[]?)key));
        var stale = Rows.AmongAsync(extra, cancellation);
        await foreach (var some in stale.Chunk(WriteScript.MaxKeys).WithCancellation(cancellation))
        {
            await Task.WhenAll(some.GroupBy(redis.SlotOf).Select(DeleteAsync));
            Deleted += some.Length;
        }
        _copied.Dispose();
    }

    /// <summary>All scripts store one position, so it cannot show that a restart has lost some of them.</summary>
    public Task SwapAsync(CancellationToken cancellation) => redis.WasInterrupted
        ? throw new SinkUnavailableException("the connection to Redis broke during a copy") : Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _copied?.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task<Dictionary<string, Value>> ReadKeptAsync(SinkRecord record) =>
        await RedisReader.ReadAsync(redis, redis.Settings.Keys.KeyOf(record), isRow: true) ?? [];

    private async Task DrainAsync(int bytes, CancellationToken cancellation)
    {
        while (_bytesInFlight >= bytes && _inFlight.TryDequeue(out var oldest))
        {
            await oldest.Scripts.WaitAsync(cancellation);
            _bytesInFlight -= oldest.Bytes;
        }
    }

    private Task DeleteAsync(IGrouping<int, RedisKey> slot)
    {
        var script = new WriteScript(redis.OffsetKey(slot.Key), redis.Settings);
        foreach (var key in slot)
            script.Delete(key);
        return RunAsync(script);
    }

    private async Task RunAsync(WriteScript script)
    {
        var lowest = ContinuesFrom ?? 0;
        var stored = await script.RunAsync(redis.Database, partition, lowest, highest: version, next: version);
        if (stored < lowest || (script.LackedPosition && lowest > 0))
        {
            // A script that finds no position stores its own, which would hide the loss from the next session.
            await redis.Database.HashSetAsync(redis.OffsetKey(0), partition, WriteScript.Text(0));
            throw new SinkUnavailableException($"Redis has lost copied rows of {partition}");
        }
        if (stored is not null)
            throw new SinkUnavailableException($"another task has written {partition} to Redis");
    }
}
