using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// How far a table has each partition of one connector. That is a table property, which changes in the same commit as
/// the rows and survives the expiry of snapshots. Its value is the next version and the newest timestamp before it.
/// A second property has the topic's origin.
/// </summary>
internal sealed class TableOffsets(string connector, Table? table, OriginCheck? origins)
{
    private const string Prefix = "millrace.offset.";
    private const string OriginPrefix = "millrace.origin.";
    private readonly Dictionary<TopicPartition, Mark> _marks = [];

    /// <summary>A pipeline meets its own records with later times if its server has returned from the past.</summary>
    public bool IsOfPipeline { get; init; }

    public static string KeyOf(string connector, TopicPartition id) => $"{Prefix}{connector}.{id}";

    public static string OriginKeyOf(string connector, TopicPartition id) => $"{OriginPrefix}{connector}.{id}";

    public static string TextOf(long next, long time) => $"{next},{time}";

    public static IEnumerable<string> KeysOf(string connector, Table table) =>
        table.Properties.Keys.Where(key => key.StartsWith($"{Prefix}{connector}.", StringComparison.Ordinal));

    /// <summary>The next version by the snapshots that lead to a table's present rows; null if they have expired.
    /// </summary>
    public static long? NextOfHead(Table table, string key)
    {
        var snapshots = table.Snapshots.ToDictionary(snapshot => (long)snapshot["snapshot-id"]!);
        for (var id = (long?)table.Head?["snapshot-id"]; id is not null && snapshots.Remove(id.Value, out var it);)
        {
            if ((string?)it["summary"]?[key] is { } text)
                return new Mark(text).Next;
            id = (long?)it["parent-snapshot-id"];
        }
        return table.Properties.ContainsKey(key) ? null : 0;
    }

    /// <summary>Whether the table already has a record.</summary>
    /// <exception cref="ConnectorException">The stored offset is a position in another topic of that name.</exception>
    public bool Has(SinkRecord record)
    {
        if (!_marks.TryGetValue(record.Partition, out var mark))
        {
            var origin = table?.Properties.GetValueOrDefault(OriginKeyOf(connector, record.Partition));
            origins?.RequireForVersions(record.Partition.Topic, origin, $"table {table?.Name}");
            _marks[record.Partition] = mark =
                new(table?.Properties.GetValueOrDefault(KeyOf(connector, record.Partition)));
        }
        if (record.Version < mark.Next && record.Raw.Timestamp.ToUnixTimeMilliseconds() > mark.Time)
            throw new ConnectorException(
                $"table {table?.Name} has a later offset than {record.Id}, but cannot have that record, which is newer",
                IsOfPipeline ? "run " + Remedy.Resync(connector)
                    : "if the topic was created again, raise version.epoch");
        mark.Seen = Math.Max(mark.Seen, record.Raw.Timestamp.ToUnixTimeMilliseconds());
        return record.Version < mark.Next;
    }

    /// <summary>Notes that a record is pending, for which <see cref="Has"/> was false.</summary>
    public void Add(SinkRecord record)
    {
        var mark = _marks[record.Partition];
        (mark.Next, mark.Time, mark.IsChanged) = (record.Version + 1, Math.Max(mark.Time, mark.Seen), true);
    }

    /// <summary>Returns the properties to set with the next snapshot.</summary>
    /// <exception cref="SinkUnavailableException">Another task has written one of the partitions.</exception>
    public JsonObject Changes(Table current)
    {
        var changes = new JsonObject();
        foreach (var (id, mark) in _marks.Where(pair => pair.Value.IsChanged))
        {
            changes[KeyOf(connector, id)] = current.Properties.GetValueOrDefault(KeyOf(connector, id)) == mark.Stored
                ? mark.ToString()
                : throw new SinkUnavailableException($"another task has written {id} to table {current.Name}");
            if (origins is not null)
                changes[OriginKeyOf(connector, id)] = origins.Of(id.Topic);
        }
        return changes;
    }

    /// <summary>The property of another topic that has rows in a table, by any connector; null if there is none.
    /// </summary>
    public string? OfOtherTopic(Table current, string topic) => current.Properties.Keys
        .FirstOrDefault(key => key.StartsWith(Prefix, StringComparison.Ordinal) && !IsOf(topic, key, current));

    /// <summary>Another topic that has pending rows; null if there is none.</summary>
    public string? OtherPendingTopic(string topic) => _marks.Where(pair => pair.Value.IsChanged)
        .Select(pair => pair.Key.Topic).FirstOrDefault(other => other != topic);

    public void Committed()
    {
        foreach (var mark in _marks.Values.Where(mark => mark.IsChanged))
            (mark.Stored, mark.IsChanged) = (mark.ToString(), false);
    }

    /// <summary>A connector's name may have dots too, so another's topic is certain only with its origin.</summary>
    private bool IsOf(string topic, string key, Table current)
    {
        var source = key[..Math.Max(0, key.LastIndexOf('-'))];
        if (source == $"{Prefix}{connector}.{topic}")
            return true;
        if (origins is not null && current.Properties.TryGetValue(OriginPrefix + key[Prefix.Length..], out var origin))
            return origins.IsSameTopic(topic, origin) && source.EndsWith($".{topic}", StringComparison.Ordinal);
        return !key.StartsWith($"{Prefix}{connector}.", StringComparison.Ordinal)
            && source.EndsWith($".{topic}", StringComparison.Ordinal);
    }

    private sealed class Mark(string? stored)
    {
        public string? Stored { get; set; } = stored;

        public long Next { get; set; } = Part(stored, 0);

        public long Time { get; set; } = Part(stored, 1);

        /// <summary>The newest timestamp of this task's records, also of refused ones.</summary>
        public long Seen { get; set; }

        public bool IsChanged { get; set; }

        public override string ToString() => TextOf(Next, Time);

        private static long Part(string? text, int index) => text is null ? 0
            : text.Split(',') is [_, _] parts && long.TryParse(parts[index], out var number) ? number
            : throw new ConnectorException("a table property millrace.offset.* is damaged",
                "reset the connector's offsets");
    }
}
