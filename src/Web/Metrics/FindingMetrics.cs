using Millrace.Broker.Metrics;
using Millrace.Web.Findings;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Web.Metrics;

/// <summary>The wrong results of all objects. Topics and tables belong to no node, so every node exports all.</summary>
internal static class FindingMetrics
{
    private static readonly MetricTable<KeyValuePair<(ObjectId Object, string Code), int>> Results = new(
        "Wrong results", ["kind", "name", "code"], it => [it.Key.Object.Kind, it.Key.Object.Name, it.Key.Code])
    {
        {
            Gauge, "millrace_wrong_results", "Findings that make a connector, pipeline, topic, source, table or view "
                + "unhealthy, also those from upstream. Every node exports all of them.", it => it.Value
        },
    };

    public static IReadOnlyList<MetricTable> Tables => [Results];

    public static IEnumerable<MetricFamily> Read(HealthReport health) => Results.Read(
        health.Results.Where(result => result.Finding.IsUnhealthy).CountBy(it => (it.Object, it.Finding.Name)));
}
