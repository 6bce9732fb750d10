using Millrace.Base;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>What a worker gives to each of its connectors.</summary>
/// <param name="Plugins">The kinds of connector that it can run.</param>
/// <param name="BootstrapServers">The cluster of connectors that name no other.</param>
/// <param name="Log">Receives the log lines of the worker and its connectors.</param>
public sealed record ConnectorHost(ConnectorPlugins Plugins, string BootstrapServers, Action<Notice> Log)
{
    /// <summary>The right under which the connectors run in a cluster; null on a single node.</summary>
    public IConnectorLease? Lease { get; init; }

    /// <summary>Whether all workers run the connectors' tasks, so that this one only says which should run.</summary>
    internal bool SharesTasks { get; init; }

    /// <summary>Runs the sources on any worker; null if they run on this one.</summary>
    internal ISharedSources? SharedSources { get; init; }

    /// <summary>Returns the source connectors of all workers.</summary>
    internal Func<IReadOnlyList<NearbySource>> Sources { get; init; } = () => [];

    /// <summary>Receives the problems that the node reports for its connectors.</summary>
    public Action<Notice> NodeLog { get; init; } = _ => { };

    /// <summary>Null in a worker that runs no pipelines.</summary>
    public IPipelineHost? Pipelines { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    internal Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        IConnectorPlugin plugin, ConnectorConfig config, CancellationToken cancellation) =>
        Pipelines?.IsPipeline(config) == true
            ? Task.FromResult(Pipelines.OffsetsOf(config))
            : plugin.OffsetsAsync(config, BootstrapServers, cancellation);
}
