using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Layout;

/// <summary>
/// The connectors that have written a topic's objects of one format, each with its origin. The names of objects do not
/// depend on the connector, so all connectors share this JSON object, which changes only by conditional writes.
/// </summary>
internal sealed class TopicWriters(IObjectStore store, string connector, Func<string, string> keyOf) : IOriginStore
{
    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation)
    {
        var origins = new Dictionary<string, string>();
        foreach (var topic in topics)
        {
            if ((await ReadAsync(topic, cancellation)).Writers.TryGetValue(connector, out var origin))
                origins[topic] = origin;
        }
        return origins;
    }

    public async Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation)
    {
        var (writers, version) = await ReadAsync(topic, cancellation);
        writers[connector] = origin;
        var content = JsonSerializer.SerializeToUtf8Bytes(writers);
        _ = await store.ReplaceAsync(keyOf(topic), content, version, cancellation)
            ?? throw new SinkUnavailableException($"another task has written {keyOf(topic)}");
    }

    /// <summary>The other connectors that have written a topic.</summary>
    public async Task<List<string>> OthersAsync(string topic, CancellationToken cancellation) =>
        [.. (await ReadAsync(topic, cancellation)).Writers.Keys.Where(name => name != connector)];

    /// <summary>Stops a connector that begins a topic whose objects it would overwrite.</summary>
    public async Task RequireFreeAsync(string topic, CancellationToken cancellation)
    {
        var (writers, _) = await ReadAsync(topic, cancellation);
        if (writers.Count == 0 || writers.ContainsKey(connector))
            return;
        throw new ConnectorException(
            $"connector {writers.Keys.First()} has written objects of topic {topic}, which this one would overwrite",
            "give this connector that name, or another topics.dir. To write all records again beside those objects, "
            + $"stop it and reset its offsets (millrace connector offsets {connector})");
    }

    private async Task<(Dictionary<string, string> Writers, string? Version)> ReadAsync(
        string topic, CancellationToken cancellation)
    {
        try
        {
            return await store.ReadAsync(keyOf(topic), cancellation) is var (content, version)
                ? (JsonSerializer.Deserialize<Dictionary<string, string>>(content) ?? [], version)
                : ([], null);
        }
        catch (JsonException e)
        {
            throw new ConnectorException($"the object {keyOf(topic)} is damaged", "delete it; it is written again", e);
        }
    }
}
