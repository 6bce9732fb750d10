using Millrace.Broker.Metrics;
using Millrace.Connect.Runtime;
using Millrace.Web.Findings;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Web.Metrics;

/// <summary>The metrics of sources and sinks.</summary>
internal static class ConnectorMetrics
{
    private static readonly MetricTable<ConnectorReport> Connectors = new(
        "Connectors", ["connector"], it => [it.Name])
    {
        {
            Gauge, "millrace_connector_healthy", "0 if the connector retries, has failed or has a wrong result that is "
                + "not accepted; otherwise 1.", it => HealthReport.IsHealthy(it) ? 1 : 0
        },
        { Counter, "millrace_connector_changes_total", "Row changes captured.", it => it.Changes },
        {
            Counter, "millrace_connector_transactions_total", "Source transactions committed to the log.",
            it => it.Transactions
        },
        {
            Gauge, "millrace_connector_snapshot_tables", "Tables that the snapshot has yet to read, including the "
                + "current one; 0 if no snapshot is running.", it => it.SnapshotTables
        },
        { Gauge, "millrace_connector_snapshot_rows", "Rows read from the current table.", it => it.SnapshotRows },
        {
            Gauge, "millrace_connector_lag_bytes", "Bytes of the source's log after the connector's position.",
            it => it.Source?.LagBytes
        },
        {
            Gauge, "millrace_connector_lag_seconds", "Time since the connector's position was the end of the log. For "
                + "a sink, the age of the oldest record that is not in the target, plus the lag of its view.",
                it => it.LagSeconds
        },
        {
            Gauge, "millrace_connector_retained_wal_bytes", "WAL that the source retains for the connector's slot.",
            it => SlotOf(it)?.RetainedWalBytes
        },
        {
            Gauge, "millrace_connector_safe_wal_bytes",
            "WAL that the source can still write before it invalidates the slot.", it => it.Source?.SafeWalBytes
        },
        {
            Gauge, "millrace_connector_pinned_seconds", "Age of the oldest transaction that makes the source retain "
                + "WAL regardless of the connector's position; 0 if none is older than a minute.",
                it => SlotOf(it)?.PinnedSeconds
        },
    };

    private static readonly MetricTable<ConnectorReport> States = new(
        "Connectors, by state", ["connector", "state"], it => [it.Name, it.State])
    {
        { Gauge, "millrace_connector_state", "1 for the connector's current state.", _ => 1 },
    };

    private static readonly MetricTable<ConnectorReport> Slots = new(
        "Connectors, by the state of their slot", ["connector", "status"], it => [it.Name, it.Source!.WalStatus])
    {
        {
            Gauge, "millrace_connector_wal_status",
            "1 for the slot's wal_status: reserved, extended, unreserved or lost.", _ => 1
        },
    };

    private static readonly MetricTable<(string Connector, KeyValuePair<string, long> Gap)> Gaps = new(
        "Missing changes", ["connector", "gap"], it => [it.Connector, it.Gap.Key])
    {
        {
            Counter, "millrace_connector_gaps_total", "Detected gaps in the change stream, by cause.",
            it => it.Gap.Value
        },
    };

    private static readonly MetricTable<(string Connector, TopicReport Topic)> Topics = new(
        "Connectors, by topic", ["connector", "topic"], it => [it.Connector, it.Topic.Topic])
    {
        {
            Gauge, "millrace_connector_topic_lag_rows", "Records received from the source and not committed yet. For "
                + "a sink, the offsets that are not in the target.", it => it.Topic.LagRows
        },
        { Gauge, "millrace_connector_topic_lag_bytes", "Size of the uncommitted records.", it => it.Topic.LagBytes },
        {
            Gauge, "millrace_connector_topic_lag_seconds", "Upper bound on the age of the oldest uncommitted record.",
            it => it.Topic.LagSeconds
        },
    };

    /// <summary>By task, because a sum would fall when one task restarts, which Prometheus takes for a reset.</summary>
    private static readonly MetricTable<(string Connector, TaskReport Task)> SinkTasks = new(
        "Sinks, by task", ["connector", "task"], it => [it.Connector, $"{it.Task.Id}"])
    {
        { Counter, "millrace_sink_records_total", "Records written to the target.", it => it.Task.Written },
        {
            Counter, "millrace_sink_dead_letters_total", "Records that were rejected and are not in the target.",
            it => it.Task.DeadLetters
        },
        { Counter, "millrace_sink_retries_total", "Retries after a transient failure.", it => it.Task.Retries },
    };

    public static IReadOnlyList<MetricTable> Tables => [Connectors, States, Slots, Gaps, Topics, SinkTasks];

    public static IEnumerable<MetricFamily> Read(IReadOnlyList<ConnectorReport> connectors) =>
    [
        .. Connectors.Read(connectors),
        .. States.Read(connectors),
        .. Slots.Read(connectors.Where(connector => SlotOf(connector) is not null)),
        .. Gaps.Read(connectors.SelectMany(connector => connector.Gaps, (it, gap) => (it.Name, gap))),
        .. Topics.Read(connectors.SelectMany(connector => connector.Topics, (it, topic) => (it.Name, topic))),
        .. SinkTasks.Read(connectors.Where(connector => connector.Type == ConnectorType.Sink)
            .SelectMany(connector => connector.Tasks, (it, task) => (it.Name, task))),
    ];

    /// <summary>Only PostgreSQL has a slot, which retains its log.</summary>
    private static SourceReport? SlotOf(ConnectorReport connector) =>
        connector.Source is { Slot.Length: > 0 } source ? source : null;
}
