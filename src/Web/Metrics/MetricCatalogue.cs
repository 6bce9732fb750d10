using Millrace.Broker.Hosting;
using Millrace.Broker.Metrics;
using Millrace.Connect.Runtime;
using Millrace.Web.Sql;

namespace Millrace.Web.Metrics;

/// <summary>Every metric that <c>GET /metrics</c> returns and docs/operate/metrics.md describes.</summary>
public static class MetricCatalogue
{
    public static IReadOnlyList<MetricTable> Tables =>
    [
        .. BrokerMetrics.Tables, .. ConnectorMetrics.Tables, .. PipelineMetrics.Tables, .. ViewMetrics.Tables,
        .. ProcessMetrics.Tables,
    ];

    /// <summary>Reads the current value of every metric. Thread-safe.</summary>
    public static IEnumerable<MetricFamily> Read(Node node, IConnectors connectors, SqlHosting? sql) =>
    [
        .. node.ReadMetrics(), .. Read(connectors),
        .. sql is { IsStarted: true } ? ViewMetrics.Read(sql) : [], .. ProcessMetrics.Read(),
    ];

    internal static IEnumerable<MetricFamily> Read(IConnectors connectors) =>
        ConnectorMetrics.Read([.. connectors.States.Where(it => !it.IsRemote)])
            .Concat(PipelineMetrics.Read(connectors));
}
