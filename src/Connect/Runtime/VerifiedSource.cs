using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>A source connector whose tables are compared with a sink's target.</summary>
/// <param name="Plugin">The connector's kind.</param>
/// <param name="Config">Its properties.</param>
/// <param name="Failure">Returns why it does not advance; null while it runs.</param>
public sealed record VerifiedSource(IConnectorPlugin Plugin, ConnectorConfig Config, Func<string?> Failure)
{
    internal static VerifiedSource Of(IConnectors all, ConnectorConfig config) => new(
        all.Plugins.Of(config.Given), config, () => all.States.FirstOrDefault(state => state.Name == config.Name)
            is { State: "FAILED" or "STOPPED" or "PAUSED" } stopped ? stopped.Trace ?? $"it is {stopped.State}" : null);
}
