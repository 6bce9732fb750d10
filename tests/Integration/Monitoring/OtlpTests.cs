using System.Net;
using Confluent.Kafka;
using Millrace.Core.Telemetry;
using Millrace.Shared;

namespace Millrace.Integration.Monitoring;

/// <summary>With OTEL_EXPORTER_OTLP_ENDPOINT a server pushes its metrics and requests to a collector.</summary>
public sealed class OtlpTests
{
    private const int MaxSamples = 10_000;

    [Fact]
    public async Task MetricsAndSpansComeToTheCollector()
    {
        using var collector = new HttpListener();
        var address = $"http://127.0.0.1:{FreePort.Next()}";
        collector.Prefixes.Add(address + "/");
        collector.Start();
        await using var server = await MillraceServer.StartWithEnvironment(
            $"OTEL_EXPORTER_OTLP_ENDPOINT={address}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf",
            "OTEL_METRIC_EXPORT_INTERVAL=200", "OTEL_BSP_SCHEDULE_DELAY=100", "OTEL_TRACES_SAMPLER=always_on");
        using var producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = server.Bootstrap, ClientId = "till" }).Build();
        await producer.ProduceAsync("orders", new() { Value = "1" }, TestContext.Current.CancellationToken);

        var (hasMetrics, hasSpans) = (false, false);
        while (!hasMetrics || !hasSpans)
        {
            var (path, body) = await Take(collector);
            if (path == "/v1/metrics")
                hasMetrics |= OtlpMetrics.Read(body, MaxSamples).Any(IsOfTheProduce);
            else if (path == "/v1/traces")
                hasSpans |= body.AsSpan().IndexOf("Produce"u8) >= 0 && body.AsSpan().IndexOf("till"u8) >= 0;
        }
    }

    private static bool IsOfTheProduce(MetricSample sample) =>
        sample is { Name: "kafka_server_brokertopicmetrics_messagesin_total", Value: 1 }
        && sample.Attributes.Contains(("topic", "orders"));

    private static async Task<(string Path, byte[] Body)> Take(HttpListener collector)
    {
        using var deadline = ChildProcess.Deadline();
        var context = await collector.GetContextAsync().WaitAsync(deadline.Token);
        using var body = new MemoryStream();
        await context.Request.InputStream.CopyToAsync(body, deadline.Token);
        context.Response.Close();
        return (context.Request.Url!.AbsolutePath, body.ToArray());
    }
}
