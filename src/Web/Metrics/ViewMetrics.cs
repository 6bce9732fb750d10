using System.Runtime.CompilerServices;
using Millrace.Broker.Metrics;
using Millrace.Streams.Queries;
using Millrace.Web.Findings;
using Millrace.Web.Sql;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Web.Metrics;

/// <summary>The metrics of the materialized views that this node runs, and of those that no node runs.</summary>
internal static class ViewMetrics
{
    private static readonly MetricTable<View> Views =
        new("Materialized views", ["view", "topic"], it => [it.Status.Name, it.Topic])
    {
        {
            Gauge, "millrace_sql_view_healthy", "0 if the view retries, has failed or has a wrong result that is not "
                + "accepted; otherwise 1.",
            it => it.IsWrong || it.Status.State is QueryState.Failed or QueryState.Retrying ? 0 : 1
        },
        {
            Gauge, "millrace_sql_view_running", "1 if the view runs; 0 if it starts, is paused or has an error.",
            it => it.Status.State is QueryState.Running or QueryState.Replacing ? 1 : 0
        },
        {
            Gauge, "millrace_sql_view_failed", "1 if the view has stopped with an error, or waits to retry after one.",
            it => it.Status.State is QueryState.Failed or QueryState.Retrying ? 1 : 0
        },
        {
            Gauge, "millrace_sql_view_failed_rows", "Rows that its result lacks now, because an expression fails.",
            it => it.Status.FailedRows
        },
        {
            Gauge, "millrace_sql_view_lag_records", "Offsets between what the view has processed and its inputs' ends.",
            it => it.Status.Lag
        },
        { Gauge, "millrace_sql_view_state_bytes", "Its state, in memory and on disk.", it => it.Status.StateBytes },
        { Gauge, "millrace_sql_view_memory_bytes", "The view's state in memory.", it => it.Status.MemoryBytes },
        {
            Gauge, "millrace_sql_view_watermark_seconds", "The lowest watermark of its inputs, as a Unix time.",
            it => it.Status.Watermark / 1e6
        },
        { Counter, "millrace_sql_view_records_in_total", "Records that the view has read.", it => it.Status.RecordsIn },
        { Counter, "millrace_sql_view_records_out_total", "Records written to its topic.", it => it.Status.RecordsOut },
        {
            Counter, "millrace_sql_view_dropped_total", "Late, undecodable and failing records; see TOPIC.dropped.",
            it => it.Status.Dropped
        },
        { Counter, "millrace_sql_view_epochs_total", "Epochs that the view has committed.", it => it.Status.Epochs },
    };

    public static IReadOnlyList<MetricTable> Tables => [Views];

    /// <summary>Not inlined, so that a server without SQL loads none of it.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static IEnumerable<MetricFamily> Read(SqlHosting sql, HealthReport health) => Views.Read(
        from status in sql.Engine.Queries
        where status.State != QueryState.External && (status.Node is null || status.Node == sql.NodeId)
        let isWrong = health.UnhealthyOf(ObjectId.View, status.Name).Count > 0
        select new View(status, sql.Engine.TopicOf(status.Name) ?? "", isWrong));

    private sealed record View(QueryStatus Status, string Topic, bool IsWrong);
}
