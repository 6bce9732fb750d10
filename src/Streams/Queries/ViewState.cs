using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Client.Routing;
using Millrace.Protocol.Records;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// A view's store with its changelog and snapshots. A changelog record has the table's number and the entry's key as
/// its key, and a version byte and the entry's value as its value. A snapshot is labelled with the changelog offset
/// that it reflects, and is taken only directly after a commit. Each shard has a snapshot of its own. A crash can leave
/// them at different offsets, which is harmless, because applying the changelog again from the lowest gives the same.
/// </summary>
/// <param name="plan">The plan that will use the state; null if it is only read.</param>
internal sealed class ViewState(
    SqlHost host, CatalogEntry entry, QueryPlan? plan = null, CancellationToken stopping = default) : IDisposable
{
    public const string Extension = ".state";

    private const byte Version = 1;
    private const int RecordsPerBalance = 1024;

    /// <summary>
    /// Bounds the changelog that a restore reads. A large state waits longer, as its snapshots cost more.
    /// </summary>
    private const long MinTailBytes = 8 << 20, MaxTailBytes = 256 << 20;

    private static readonly TimeSpan MaxSnapshotAge = TimeSpan.FromHours(1);

    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly string _path = Path.Combine(host.Directory, entry.Id + Extension);
    private ShardedStore? _stores;
    private DateTimeOffset _snapshotAt = host.Time.GetUtcNow();
    private long _tailBytes;

    public ShardedStore Stores => _stores ??= new ShardedStore(_path, host.Limits);

    public StateStore Store => Stores.Main;

    /// <summary>The offset after the last changelog record; negative if it is not known.</summary>
    public long Offset { get; set; }

    public long Restored { get; private set; }

    public Positions Positions
    {
        get => Store.Table(OperatorContext.PositionsTable).TryGet([], out var json)
            ? JsonSerializer.Deserialize<Positions>(json)! : new();
        set => Store.Table(OperatorContext.PositionsTable).Put([], JsonSerializer.SerializeToUtf8Bytes(value));
    }

    /// <summary>Null for a new view, and for one that only release 0.2.0 has run.</summary>
    public StateLayout? Layout
    {
        get => Store.Table(OperatorContext.PositionsTable).TryGet("layout"u8, out var json)
            ? JsonSerializer.Deserialize<StateLayout>(json) : null;
        set => Store.Table(OperatorContext.PositionsTable).Put("layout"u8, JsonSerializer.SerializeToUtf8Bytes(value));
    }

    /// <summary>The declaration of the <see cref="LastingFailures"/>; null in the state of releases up to 0.3.0.
    /// </summary>
    public TableLayout? FailuresLayout
    {
        get => Store.Table(OperatorContext.PositionsTable).TryGet("failed"u8, out var json)
            ? JsonSerializer.Deserialize<TableLayout>(json) : null;
        set => Store.Table(OperatorContext.PositionsTable).Put("failed"u8, JsonSerializer.SerializeToUtf8Bytes(value));
    }

    /// <summary>Loads the snapshot and the changelog after it. The previous writer must have been fenced.</summary>
    public async Task RestoreAsync(RequestRouter router, CancellationToken cancellation)
    {
        if (await router.AwaitTopicAsync(entry.Changelog, cancellation) is null)
            throw new SqlException(
                SqlState.DataCorrupted, $"topic {entry.Changelog}, which has the view's state, is missing")
            {
                Hint = "Drop the view and create it again.",
            };
        var end = await router.AwaitEndAsync(entry.Changelog, cancellation);
        await router.ReadAsync(entry.Changelog, Resume(end), end, Apply, cancellation);
        Offset = end;
    }

    /// <summary>Loads the snapshot if a changelog with this end can continue it. Returns the offset to read from.
    /// </summary>
    public long Resume(long end)
    {
        var labels = RestoreStores();
        if (labels.TrueForAll(label => label is not null && label.Offset <= end
            && (end - label.Offset <= 1 || host.Time.GetUtcNow() - label.Time < Topics.TombstoneLife / 2)))
            (Offset, _snapshotAt) = labels.MinBy(label => label!.Offset)!;
        else
            Discard();
        if (plan is null)
            return Offset;
        var sharding = StateLayout.ShardingOf(plan, host.Parallelism.ShardCount);

        // A snapshot follows soon, so that the next start need not move the entries again.
        if (Stores.Plan(sharding, host.Parallelism.MinStateBytes, stopping) || Stores.DivideIfDue(stopping))
            _tailBytes = MaxTailBytes + 1;
        return Offset;
    }

    /// <summary>What an execution needs to use several threads; null if the view has one.</summary>
    public Shards? NewShards() =>
        host.Parallelism.Threads > 1 ? new Shards(Stores, host.Parallelism, host.TemporaryStore) : null;

    /// <summary>Notes a batch of the changelog. Its first offset is negative if the broker has forgotten it.</summary>
    public void Appended(long first, int count) => Offset = first < 0 ? -1 : first + count;

    /// <summary>Passes each later change on as a changelog record.</summary>
    public void Log(Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> write) =>
        Store.Changelog = (table, key, value, isDeleted) =>
    {
        _tailBytes += key.Length + value.Length + 8;
        write(_key.Reset().Long(table).Raw(key).Span, isDeleted ? default
            : _value.Reset().Raw(Version).Raw(value).Span);
    };

    public void Apply(in Record record)
    {
        var key = new RowReader(record.Key);
        if (Restored++ % RecordsPerBalance == 0 && !Stores.DivideIfDue(stopping))
            Stores.Balance();
        var table = Stores.TableOf((int)key.Long(), key.Rest);
        _tailBytes += record.Key.Length + record.Value.Length + 8;
        if (!record.HasValue)
            table.Delete(key.Rest);
        else if (record.Value is [Version, .. var value])
            table.Put(key.Rest, value);
        else
            throw new SqlException(SqlState.DataCorrupted, $"topic {entry.Changelog} was written by another version");
    }

    /// <summary>Takes a snapshot if one is due. The store must hold exactly what is committed.</summary>
    public void Snapshot(bool isStopping)
    {
        var now = host.Time.GetUtcNow();
        if (Offset < 0 || _tailBytes == 0 || !(isStopping || now - _snapshotAt > MaxSnapshotAge
            || _tailBytes > Math.Clamp(2 * Stores.Bytes, MinTailBytes, MaxTailBytes)))
            return;
        var label = JsonSerializer.Serialize(Stores.Sharding is not { } sharding ? new Label(Offset, now)
            : new Label(long.MaxValue, now) { Divided = new DividedLabel(Offset, sharding) });
        foreach (var store in Stores.All.Reverse())
            store.Snapshot(label);
        _tailBytes = 0;
        _snapshotAt = now;
    }

    /// <summary>Deletes the snapshot, so that the state is rebuilt from the whole changelog.</summary>
    public void Discard()
    {
        Dispose();
        ShardedStore.Delete(_path);
    }

    public void Dispose()
    {
        _stores?.Dispose();
        _stores = null;
    }

    private static Label? Restore(StateStore store) =>
        store.Restore() is { } json ? JsonSerializer.Deserialize<Label>(json) : null;

    /// <summary>Returns the label of each store, or null for one that has no snapshot.</summary>
    private List<Label?> RestoreStores()
    {
        var main = Restore(Store);
        Stores.Open(main?.Divided?.Sharding);
        return [.. Stores.Shards.Select(Restore).Prepend(main).Select(
            label => label?.Divided is { } divided ? new Label(divided.Offset, label.Time) : label)];
    }

    /// <param name="Offset">
    /// Beyond every changelog if the state is divided, so that a release without shards discards the snapshot.
    /// </param>
    private sealed record Label(long Offset, DateTimeOffset Time)
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public DividedLabel? Divided { get; init; }
    }

    private sealed record DividedLabel(long Offset, Sharding Sharding);
}
