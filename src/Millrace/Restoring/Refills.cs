using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using Millrace.Streams.Sessions;
using Millrace.Web.Sql;

namespace Millrace.Restoring;

/// <summary>Shows sinks when a capture or a view has filled a topic again that a restore has emptied.</summary>
internal sealed class Refills
{
    /// <summary>Set it before the connectors start.</summary>
    public (IConnectors Connectors, SqlHosting Sql)? Writers { get; set; }

    public async Task<bool> IsCompleteAsync(string topic, CancellationToken cancellation)
    {
        if (Writers is not var (connectors, sql))
            return false;
        if (await sql.Engine.IsFilledAsync(topic, cancellation) is { } isFilled)
            return isFilled;
        var stream = new PipelineStates(connectors).All()
            .Find(it => it.HasOwnTopics && topic.StartsWith($"{it.Name}.", StringComparison.Ordinal));
        if (stream is not null)
            return stream is { State: PipelineStatus.Following, Snapshot: null };
        var captures = connectors.Sources().Where(source => source.Writes(topic)).Select(it => it.Name).ToList();
        var current = connectors.States.Where(state => state.Reached is not null).Select(state => state.Name);
        return captures.Count > 0 && !captures.Except(current).Any();
    }
}
