namespace Millrace.Connect.Sinks;

/// <summary>
/// Stops a task whose target has offsets or versions of another topic of the same name, because they would make it
/// skip records. The runtime checks an <see cref="IOriginStore"/>. A sink that learns its tables or indices only from
/// records keeps <see cref="Of"/> in each of them, and calls the checks itself.
/// </summary>
public sealed class OriginCheck
{
    private readonly string _connector;
    private readonly Dictionary<string, TopicOrigin> _origins;

    /// <param name="connector">The connector's name.</param>
    /// <param name="origins">The topics as the task reads them, by name.</param>
    internal OriginCheck(string connector, Dictionary<string, TopicOrigin> origins)
    {
        _connector = connector;
        _origins = origins;
    }

    /// <summary>The text to store with a topic's offsets or versions.</summary>
    public string Of(string topic) => $"{_origins[topic]}";

    /// <summary>Whether a stored text names the topic that the task reads.</summary>
    public bool IsSameTopic(string topic, string stored) =>
        TopicOrigin.Parse(stored)?.IsSameTopic(_origins[topic]) == true;

    /// <summary>Requires that new versions are above those that another topic has left.</summary>
    /// <param name="topic">The topic that the task reads.</param>
    /// <param name="stored">The target's text; null if it has none.</param>
    /// <param name="place">What has the versions, such as "index orders".</param>
    public void RequireForVersions(string topic, string? stored, string place)
    {
        var now = _origins[topic];
        if (TopicOrigin.Parse(stored) is not { } before)
            return;
        if (!before.IsSameTopic(now) && now.Epoch <= before.Epoch)
        {
            throw new ConnectorException(
                $"{place} was written from {Describe(topic, before)}, and would ignore this topic's records",
                $"if that topic is no longer written there, set version.epoch={before.Epoch + 1}");
        }

        if (now.Epoch < before.Epoch)
        {
            throw new ConnectorException($"{place} was written with a higher version.epoch, and would ignore new "
                + $"records of topic {topic}", $"set version.epoch={before.Epoch}");
        }
    }

    /// <summary>Requires that records whose ids are made of their offsets replace none of another topic.</summary>
    public void RequireForIds(string topic, string? stored, string place)
    {
        if (TopicOrigin.Parse(stored) is { } before && !before.IsSameTopic(_origins[topic]))
        {
            throw new ConnectorException(
                $"{place} was written from {Describe(topic, before)}, and this topic's records would get the same ids",
                "write this topic to another one");
        }
    }

    /// <summary>As <see cref="RequireForIds"/>, for an origin that is stored apart and outlives its table.</summary>
    internal void RequireForKeys(string topic, string? stored, string table)
    {
        var now = _origins[topic];
        if (TopicOrigin.Parse(stored) is { } before && !before.IsSameTopic(now) && now.Epoch <= before.Epoch)
        {
            throw new ConnectorException(
                $"{table} was written from {Describe(topic, before)}, and this topic's records would get the same "
                + "keys, which are offsets",
                "write this topic to another table or collection. If the former rows are gone, set "
                + $"version.epoch={before.Epoch + 1}");
        }
    }

    /// <summary>Requires that the connector's offsets in the target are positions in this topic.</summary>
    internal void RequireForOffsets(string topic, string? stored, string resetRemedy)
    {
        if (TopicOrigin.Parse(stored) is { } before && !before.IsSameTopic(_origins[topic]))
        {
            throw new ConnectorException(
                $"the target's offsets of connector {_connector} belong to {Describe(topic, before)}",
                "if a connector of this name still runs in another cluster, give this one another name. Otherwise "
                + resetRemedy);
        }
    }

    private string Describe(string topic, TopicOrigin before) => before.Cluster == _origins[topic].Cluster
        ? $"a former topic {topic} (id {before.TopicId}), which was deleted and created again"
        : before.IsRestoredAs(_origins[topic]) ? $"topic {topic} before or after a restore (cluster {before.Cluster})"
        : $"topic {topic} of another cluster ({before.Cluster})";
}
