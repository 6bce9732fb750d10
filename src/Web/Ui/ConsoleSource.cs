using Microsoft.Extensions.DependencyInjection;
using Millrace.Admin;
using Millrace.Protocol;

namespace Millrace.Web.Ui;

/// <summary>What the console shows, and to whom it is known.</summary>
/// <param name="BootstrapServers">The Kafka cluster.</param>
/// <param name="Connectors">The connectors of this server.</param>
/// <param name="Log">Gets a line for what goes wrong.</param>
public sealed record ConsoleSource(string BootstrapServers, IConnectors Connectors, Action<Notice> Log)
{
    /// <summary>The broker's address for outside clients, which the pages show.</summary>
    public (string Host, int Port)? BrokerAddress { get; init; }

    /// <summary>By which browsers may open it, besides localhost and addresses.</summary>
    public IReadOnlyCollection<string> HostNames { get; init; } = [];

    /// <summary>What the server's log says of late, the oldest first.</summary>
    public Func<IReadOnlyList<LogLine>> RecentLog { get; init; } = () => [];

    /// <summary>Where the schemas of records are: schema.registry.url and others, as Confluent names them.</summary>
    public IReadOnlyDictionary<string, string> SchemaRegistry { get; init; } = new Dictionary<string, string>();

    internal void AddTo(IServiceCollection services) => services.AddSingleton(this)
        .AddSingleton(_ => new KafkaCluster(BootstrapServers, SchemaRegistry) { DescribedAddress = BrokerAddress })
        .AddSingleton<ClusterWatch>().AddSingleton(Connectors);
}

/// <summary>A line of the server's log.</summary>
/// <param name="Time">When it was written.</param>
/// <param name="Level">How much it matters.</param>
/// <param name="Text">Without time and level.</param>
/// <param name="IsChange">It says who changed what.</param>
public sealed record LogLine(DateTimeOffset Time, NoticeLevel Level, string Text, bool IsChange);
