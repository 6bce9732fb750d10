using System.Runtime.CompilerServices;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// SUBSCRIBE: a continuous query with temporary state. It reads only when its client asks for more, so a slow client
/// falls behind in the topics and holds up nothing. An epoch is the sum of the input offsets.
/// </summary>
internal sealed class Subscription(
    SubscribeStatement statement, QueryPlan plan, SqlHost host, OpenReader open, StatementLog log)
{
    private readonly int _start = statement.HasProgress ? 3 : 2;
    private readonly int _width = ColumnsOf(statement, plan).Count;
    private readonly int[] _key = plan.Key ?? [.. Enumerable.Range(0, plan.Columns.Count)];

    /// <summary>Called for each epoch, to report views that have become stale since the start.</summary>
    public Action CheckInputs { get; init; } = () => { };

    public static List<Column> ColumnsOf(SubscribeStatement statement, QueryPlan plan) =>
    [
        new("_epoch", SqlType.BigInt),
        .. statement.HasProgress ? [new Column("_progress", SqlType.Boolean)] : (Column[])[],
        statement.Envelope == Envelope.Diff ? new("_diff", SqlType.BigInt) : new("_op", SqlType.Text),
        .. statement.Envelope != Envelope.Debezium ? plan.Columns : new[] { "before_", "after_" }
            .SelectMany(_ => plan.Columns, (prefix, column) => column with { Name = prefix + column.Name }),
    ];

    /// <summary>Yields a batch at least every second, so that the caller can notice a client that has left.</summary>
    /// <param name="start">The offsets of AS OF, or none to start at the present.</param>
    public async IAsyncEnumerable<SqlBatch> RunAsync(
        Positions start, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var store = host.TemporaryStore();
        using var execution = new Execution(plan, store, [], log, null, cancellation, host.Model);
        var isStateless = plan.Root.IsAppendOnly && plan.Root.Nodes.All(
            node => node is ScanNode or ProjectNode or FilterNode or ModelNode);
        execution.Read(open, isStateless && !statement.HasSnapshot ? start : new Positions(), start, host.Time);
        log.Current = () => execution.Feed.Place;
        string? warned = null;
        for (var reported = -1L; ;)
        {
            var feed = execution.Feed;
            do
            {
                await feed.WaitAsync(cancellation);
                feed.Process();
            }
            while (!feed.IsAtBoundary && !feed.IsDone);
            execution.Flush();
            store.Evict();
            CheckInputs();
            if (execution.WatermarkWarning is { } warning && warning != warned)
                log.Warn(warned = warning);

            // The snapshot of an updating result is one epoch.
            if (feed.IsBounded && !feed.IsDone && !plan.Root.IsAppendOnly)
                continue;
            var positions = feed.Positions();
            var rows = new List<Datum[]>();
            var bytes = 0L;
            var epoch = positions.Offsets.Values.Sum(offsets => offsets.Values.Sum());
            foreach (var change in execution.Drain().Where(_ => !feed.IsBounded || statement.HasSnapshot))
            {
                rows.AddRange(RowsOf(change, epoch));
                bytes += RowSize.Of(change.Before) + RowSize.Of(change.After);
                if (bytes < SqlBatch.MaxBytes && rows.Count < SqlBatch.MaxRows)
                    continue;
                yield return new SqlBatch(rows);
                rows = [];
                bytes = 0;
                reported = -1;
            }
            if (feed.IsBounded && !feed.IsDone && !statement.HasSnapshot)
                continue;
            if (statement.HasProgress && (epoch != reported || rows.Count > 0))
                rows.Add(Row(reported = epoch, default));
            yield return new SqlBatch(rows) { Epoch = epoch };
            if (feed.IsDone)
                execution.Read(open, positions, null, host.Time);
        }
    }

    private IEnumerable<Datum[]> RowsOf(Change change, long epoch)
    {
        var (before, after, _) = change;
        if (statement.Envelope == Envelope.Debezium)
        {
            var row = Row(epoch, Datum.Of(before is null ? "insert" : after is null ? "delete" : "update"), before);
            after?.AsSpan(0, plan.Columns.Count).CopyTo(row.AsSpan(_start + plan.Columns.Count));
            return [row];
        }
        if (statement.Envelope == Envelope.Upsert)
            return after is not null ? [Row(epoch, Datum.Of("upsert"), after)]
                : [Row(epoch, Datum.Of("delete"), [.. before!.Select((it, i) => _key.Contains(i) ? it : default)])];
        return before is null ? [Row(epoch, Datum.Of(1), after)]
            : after is null ? [Row(epoch, Datum.Of(-1), before)]
            : [Row(epoch, Datum.Of(-1), before), Row(epoch, Datum.Of(1), after)];
    }

    /// <param name="operation">NULL in a progress row.</param>
    private Datum[] Row(long epoch, Datum operation, Datum[]? values = null)
    {
        var row = new Datum[_width];
        row[0] = Datum.Of(epoch);
        row[1] = Datum.Of(operation.IsNull);
        row[_start - 1] = operation;
        values?.AsSpan(0, plan.Columns.Count).CopyTo(row.AsSpan(_start));
        return row;
    }
}
