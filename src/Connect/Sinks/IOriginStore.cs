namespace Millrace.Connect.Sinks;

/// <summary>
/// Keeps a short text for each topic beside a connector's offsets in the target. The text names the cluster and the
/// topic id that those offsets are positions in. The runtime writes and compares it.
/// </summary>
public interface IOriginStore
{
    /// <summary>Returns the stored texts by topic. It fences no task, because that may be another cluster's.</summary>
    Task<Dictionary<string, string>> ReadOriginsAsync(IReadOnlyList<string> topics, CancellationToken cancellation);

    /// <summary>Stores a topic's text. An empty one stands for none.</summary>
    Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation);
}
