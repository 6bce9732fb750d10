using Millrace.Broker.Hosting;
using Millrace.Broker.Metrics;
using Millrace.Connect.Runtime;
using Millrace.Web.Access;
using Millrace.Web.Findings;
using Millrace.Web.Sql;

namespace Millrace.Web.Metrics;

/// <summary>Every metric that <c>GET /metrics</c> returns and docs/operate/metrics.md describes.</summary>
public static class MetricCatalogue
{
    public static IReadOnlyList<MetricTable> Tables =>
    [
        .. BrokerMetrics.Tables, .. ConnectorMetrics.Tables, .. PipelineMetrics.Tables, .. ViewMetrics.Tables,
        .. FindingMetrics.Tables, .. ProcessMetrics.Tables,
    ];

    /// <summary>Reads the current value of every metric. Thread-safe.</summary>
    public static IEnumerable<MetricFamily> Read(Node node, IConnectors connectors, SqlHosting? sql) =>
        Read(node, connectors, sql, caller: null);

    /// <param name="caller">Gets only the wrong results of the objects that it may describe; null for all.</param>
    internal static IEnumerable<MetricFamily> Read(Node node, IConnectors connectors, SqlHosting? sql, Caller? caller)
    {
        var health = (sql?.Health ?? new HealthReader(connectors)).Read(caller);
        return
        [
            .. node.ReadMetrics(), .. Read(connectors, health),
            .. sql is { IsStarted: true } ? ViewMetrics.Read(sql, health) : [], .. ProcessMetrics.Read(),
        ];
    }

    internal static IEnumerable<MetricFamily> Read(IConnectors connectors) =>
        Read(connectors, new HealthReader(connectors).Read(caller: null));

    private static IEnumerable<MetricFamily> Read(IConnectors connectors, HealthReport health) =>
        ConnectorMetrics.Read([.. connectors.States.Where(it => !it.IsRemote).Select(health.Apply)])
            .Concat(PipelineMetrics.Read(connectors)).Concat(FindingMetrics.Read(health));
}
