using Millrace.Broker.Metrics;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Web.Metrics;

/// <summary>The metrics of pipelines, which repeat their status.</summary>
internal static class PipelineMetrics
{
    private static readonly MetricTable<PipelineStatus> Totals = new("Pipelines", ["pipeline"], it => [it.Name])
    {
        {
            Gauge, "millrace_pipeline_healthy", "0 if the pipeline retries or has failed, a table is set aside, or a "
                + "wrong result is not accepted; otherwise 1.", it => it.IsHealthy ? 1 : 0
        },
        {
            Gauge, "millrace_pipeline_lag_seconds", "Time since the target was last known to be current.",
            it => it.LagSeconds
        },
        {
            Gauge, "millrace_pipeline_tables_set_aside", "Tables whose changes are passed over after a refusal.",
            it => it.Tables.Count(table => table.State == PipelineTable.SetAside)
        },
        { Gauge, "millrace_pipeline_warnings", "Warnings in the pipeline's status.", it => it.Warnings.Count },
    };

    private static readonly MetricTable<PipelineStatus> States = new(
        "Pipelines, by state", ["pipeline", "state"], it => [it.Name, it.State])
    {
        { Gauge, "millrace_pipeline_state", "1 for the pipeline's current state.", _ => 1 },
    };

    public static IReadOnlyList<MetricTable> Tables => [Totals, States];

    /// <summary>In a cluster, a pipeline is exported by the node that exports its sink.</summary>
    public static IEnumerable<MetricFamily> Read(IConnectors connectors)
    {
        var own = connectors.States.Where(it => !it.IsRemote).Select(it => it.Name).ToHashSet();
        var pipelines = new PipelineStates(connectors).All().FindAll(pipeline => own.Contains(pipeline.Name));
        return [.. Totals.Read(pipelines), .. States.Read(pipelines)];
    }
}
