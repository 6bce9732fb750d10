using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Bench.Limits;
using Millrace.Bench.Reports;
using Millrace.Bench.Wire;
using Millrace.Client.Connections;
using Millrace.Commands.Options;
using Millrace.Configuration;

namespace Millrace.Commands.Bench;

/// <summary>The options that all cluster benchmarks share: address, topic and output.</summary>
/// <param name="hasTopic">Whether the benchmark takes a topic.</param>
internal sealed class TargetOptions(bool hasTopic = true)
{
    private const int MaxPartitions = 100_000;

    private readonly Option<string?> _topic = new("--topic", "-t")
    {
        Description = "An existing topic to use. By default a temporary topic is created.",
    };
    private readonly Option<int> _partitions =
        BenchOption.Number("--partitions", "Partitions of the temporary topic.", 1, 1, MaxPartitions);
    private readonly Option<int> _replicas =
        BenchOption.Number("--replication-factor", "Replicas of the temporary topic; -1 for the broker's default.",
            -1, -1, short.MaxValue);
    private readonly Option<int> _pid = BenchOption.Number(
        "--pid", "The broker's process on this machine, to report its CPU and memory; 0 for none.", 0, 0, int.MaxValue);
    private readonly ReportOptions _report = new();

    public void AddTo(Command command)
    {
        ClusterOptions.AddTo(command);
        command.Add(_pid);
        if (hasTopic)
        {
            command.Add(_topic);
            command.Add(_partitions);
            command.Add(_replicas);
        }

        _report.AddTo(command);
    }

    /// <summary>The first bootstrap address, with the settings of the options and the profile.</summary>
    /// <exception cref="UsageException">An address or a property is invalid.</exception>
    public BrokerEndpoint Bootstrap(ParseResult result)
    {
        var servers = ClusterOptions.Read(result)["bootstrap.servers"];
        if (HostPort.ParseList(servers) is not [{ Port: > 0 } first, ..])
            throw new UsageException($"--bootstrap {servers}: give it as HOST:PORT.");
        using var cluster = ClusterOptions.Connect(result);
        return Cluster.Endpoint(first, cluster.Settings);
    }

    public int? Pid(ParseResult result) => result.GetValue(_pid) is var pid and > 0 ? pid : null;

    public BenchTopic Topic(ParseResult result, Cluster cluster) => BenchTopic.Open(
        cluster, result.GetValue(_topic), result.GetValue(_partitions), (short)result.GetValue(_replicas));

    /// <summary>Measures the machine's limits; null if that is disabled.</summary>
    public LimitReport? Measure(ParseResult result, Func<MachineLimits, LimitReport> measure) =>
        _report.Measure(result, measure);

    public int Print(ParseResult result, BenchReport report) => _report.Print(result, report);
}
