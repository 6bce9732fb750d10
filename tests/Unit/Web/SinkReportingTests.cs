using System.IO.Pipelines;
using System.Text;
using Millrace.Connect.Runtime;
using Millrace.Web.Findings;
using Millrace.Web.Metrics;

namespace Millrace.Unit.Web;

/// <summary>What the metrics and the overview make of a sink's report.</summary>
public sealed class SinkReportingTests
{
    private static readonly ConnectorReport Cache = new("cache", "RUNNING", null)
    {
        Type = ConnectorType.Sink,
        Tasks = [new(0, "RUNNING") { Written = 7, DeadLetters = 2 }, new(1, "RUNNING") { Written = 5, Retries = 3 }],
        Topics = [new("orders", null, 12, 40, 0, 90), new("users", null, 0, 2, 0, 1)],
    };

    [Fact]
    public async Task MetricsHaveItsLagAndEachTasksCounts()
    {
        using var text = new MemoryStream();
        var writer = PipeWriter.Create(text);
        await PrometheusText.WriteAsync(writer, ConnectorMetrics.Read([Cache]));
        await writer.FlushAsync(TestContext.Current.CancellationToken);
        var lines = Encoding.UTF8.GetString(text.ToArray()).Split('\n');
        Assert.Contains("""millrace_connector_lag_seconds{connector="cache"} 90""", lines);
        Assert.Contains("""millrace_connector_topic_lag_rows{connector="cache",topic="orders"} 40""", lines);
        Assert.Contains("""millrace_sink_records_total{connector="cache",task="1"} 5""", lines);
        Assert.Contains("""millrace_sink_dead_letters_total{connector="cache",task="0"} 2""", lines);
        Assert.Contains("""millrace_sink_retries_total{connector="cache",task="1"} 3""", lines);
    }

    [Fact]
    public void TheOverviewReportsLagAndDeadLettersButNoSlot()
    {
        Assert.Equal(["sink_behind", "sink_dead_letters"], ConnectorChecks.Risks(Cache).Select(found => found.Name));
        Assert.Empty(ConnectorChecks.Risks(Cache with { State = "PAUSED", Tasks = [] }));
    }
}
