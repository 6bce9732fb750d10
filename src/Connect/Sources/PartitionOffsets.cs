using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Sources;

/// <summary>
/// The offsets of a source that has one for each source partition, as Kafka Connect stores them. Immutable. It holds
/// all partitions, because a Kafka transaction stores only the last position that was queued for it.
/// </summary>
/// <param name="connector">The connector's name, with which every key begins.</param>
/// <param name="values">The offsets as JSON, by their keys in the offsets topic.</param>
internal sealed class PartitionOffsets(string connector, ImmutableDictionary<string, byte[]> values) : ISourceOffset
{
    /// <summary>Each partition with its offset.</summary>
    public IEnumerable<(JsonObject Partition, JsonObject Offset)> All => values
        .OrderBy(pair => pair.Key, StringComparer.Ordinal)
        .Select(pair => (JsonNode.Parse(pair.Key)![1]!.AsObject(), JsonNode.Parse(pair.Value)!.AsObject()));

    /// <summary>The bytes with which the keys of a connector begin.</summary>
    public static byte[] PrefixOf(string connector)
    {
        var key = new JsonOutput();
        key.Raw((byte)'[');
        key.String(connector);
        key.Raw(",{"u8);
        return key.ToArray();
    }

    /// <summary>The key of a partition whose members are strings. Their order makes no difference.</summary>
    public static byte[] KeyOf(string connector, JsonObject partition)
    {
        var key = new JsonOutput();
        key.Raw(PrefixOf(connector));
        var start = key.Length;
        foreach (var (name, value) in partition.OrderBy(member => member.Key, StringComparer.Ordinal))
        {
            if (key.Length > start)
                key.Raw((byte)',');
            key.String(name);
            key.Raw((byte)':');
            key.String($"{value}");
        }
        key.Raw("}]"u8);
        return key.ToArray();
    }

    /// <summary>Returns null if the partition has no offset.</summary>
    public JsonObject? Find(JsonObject partition) =>
        values.TryGetValue(TextOf(partition), out var json) ? JsonNode.Parse(json)!.AsObject() : null;

    public PartitionOffsets With(JsonObject partition, JsonObject offset) =>
        new(connector, values.SetItem(TextOf(partition), JsonSerializer.SerializeToUtf8Bytes(offset)));

    /// <summary>The keys and values that have been set since an earlier state; all of them after null.</summary>
    public IEnumerable<(byte[] Key, byte[] Value)> Since(PartitionOffsets? earlier) => values
        .Where(pair => !ReferenceEquals(pair.Value, earlier?.ValueOf(pair.Key)))
        .Select(pair => (Encoding.UTF8.GetBytes(pair.Key), pair.Value));

    public byte[] ToJson() => throw new InvalidOperationException("each partition is stored under its own key");

    private byte[]? ValueOf(string key) => values.GetValueOrDefault(key);

    private string TextOf(JsonObject partition) => Encoding.UTF8.GetString(KeyOf(connector, partition));
}
