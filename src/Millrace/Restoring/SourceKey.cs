using System.Text.Json.Nodes;
using Millrace.Connect.Config;

namespace Millrace.Restoring;

/// <summary>A source as the key of one of its offsets shows it.</summary>
/// <param name="Partition">The key's source partition, whose members differ between the kinds of sources.</param>
internal sealed record SourceKey(string Name, JsonObject Partition)
{
    /// <summary>The topic.prefix of a source with Debezium's events; null for any other.</summary>
    public string? CdcPrefix => (Partition["server"] ?? Partition["server_id"])?.ToString();

    /// <summary>The key of the state beside a CDC position has a further member.</summary>
    public bool IsCdcPosition =>
        CdcPrefix is not null && Partition.All(member => member.Key is "server" or "server_id" or "database");

    /// <summary>How to fill the topics again. Only CDC sources take snapshots; the others start from scratch.</summary>
    public string Refill(bool isStopped)
    {
        var resume = $"'millrace connector resume {Name}'";
        if (CdcPrefix is not null)
            return $"{(isStopped ? $"run {resume}, and " : "")}refill them with 'millrace cdc snapshot'";
        var copy = IsOfMongo ? "set startup.mode=copy_existing, " : "";
        var stop = isStopped ? "" : $"'millrace connector stop {Name}', ";
        return $"{copy}run {stop}'millrace connector offsets {Name} --reset --execute', and then {resume}. "
            + "The source then repeats the records that its topics still have";
    }

    private bool IsOfMongo => Partition.ContainsKey("ns");

    /// <summary>Whether the offset may have passed records of a topic, unless a transform names the topics.</summary>
    /// <param name="properties">Null for a source that is started from a file.</param>
    public bool MayWrite(string topic, Dictionary<string, string>? properties)
    {
        if (CdcPrefix is { } ofCdc)
            return new NearbySource(Name, new Dictionary<string, string>(properties ?? []) { ["topic.prefix"] = ofCdc })
                .Writes(topic);
        if (properties is null)
            return IsOfMongo || Partition.ContainsKey("table") || Partition.ContainsKey("query");
        var prefix = properties.GetValueOrDefault("topic.prefix", "").Trim();
        if (Partition["table"] is { } table)
        {
            return topic.StartsWith(prefix, StringComparison.Ordinal)
                && $".{table}".EndsWith($".{topic[prefix.Length..]}", StringComparison.Ordinal);
        }

        return IsOfMongo ? IsOfNamespace(topic, properties) : Partition.ContainsKey("query") && topic == prefix;
    }

    /// <summary>With a map, only the prefix is certain. Without any known part, every topic may be the source's.
    /// </summary>
    private static bool IsOfNamespace(string topic, Dictionary<string, string> properties)
    {
        var separator = properties.GetValueOrDefault("topic.separator", ".").Trim();
        string[] known = Given("topic.namespace.map") == "" && Given("database") != ""
            ? [Given("topic.prefix"), Given("database"), Given("collection")]
            : [Given("topic.prefix")];
        var start = string.Concat(known.Where(part => part != "").Select(part => part + separator));
        return (topic + separator).StartsWith(start, StringComparison.Ordinal);

        string Given(string property) => properties.GetValueOrDefault(property, "").Trim();
    }
}
