using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Changelogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Queries;

/// <summary>The logged state of a view over topics.</summary>
/// <param name="plan">The plan that will use the state; null if it is only read.</param>
internal sealed class ViewState(
    SqlHost host, CatalogEntry entry, QueryPlan? plan = null, CancellationToken stopping = default)
    : LoggedState(entry, host.Directory, host.Limits, host.Time, stopping)
{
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

    /// <summary>What an execution needs to use several threads; null if the view has one.</summary>
    public Shards? NewShards() =>
        host.Parallelism.Threads > 1 ? new Shards(Stores, host.Parallelism, host.TemporaryStore) : null;

    public override long Resume(long end)
    {
        var offset = base.Resume(end);
        if (plan is not null)
            Divide(StateLayout.ShardingOf(plan, host.Parallelism.ShardCount), host.Parallelism.MinStateBytes);
        return offset;
    }
}
