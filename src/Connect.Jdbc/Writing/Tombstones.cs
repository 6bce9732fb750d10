using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Finds the table of a tombstone if the event's source names the tables. Most tombstones follow their delete event,
/// but those of a resync are alone. Owned by one task.
/// </summary>
/// <param name="topicsNameTables">Whether each topic ends with the schema and the name of its table.</param>
internal sealed class Tombstones(Action<Notice> log, bool topicsNameTables)
{
    private const int MaxTopics = 10_000;

    private static readonly Schema Parts = Schema.Struct(
        "source", null, [new("table", Schema.String), new("schema", Schema.String), new("db", Schema.String)]);

    /// <summary>The source of each topic's events; null for a topic that has several tables.</summary>
    private readonly Dictionary<string, SourceTable?> _sources = [];
    private Previous? _previous;
    private bool _hasReported;

    /// <summary>Null if tombstones delete nothing, or if their topics name their tables.</summary>
    public static Tombstones? For(JdbcSettings settings, Action<Notice> log) =>
        settings is { Deletes: true, Names.UsesSource: true, Keys: not KeyMode.RecordValue }
            ? new(log, topicsNameTables: settings.FollowsMigrations) : null;

    /// <summary>The fields of an event's source that name its table.</summary>
    public static Struct SourceOf(string schema, string table) =>
        new(Parts, [Value.Of(table), Value.Of(schema), Value.Of(schema)]);

    /// <summary>Returns a tombstone that is alone with its topic's source, and any other record as it is.</summary>
    public SinkRecord Located(SinkRecord record)
    {
        var previous = _previous?.Partition == record.Partition ? _previous : null;
        _previous = new Previous(record.Partition, record.Offset, record.Operation == "d" ? record.Key.Copy() : null);
        if (record.Source is { } source && (record.Kind != ChangeKind.Skip || record.IsMigration))
            Remember(record.Topic, source);
        if (!record.IsTombstone || previous?.DeletedKey == record.Key)
            return record;
        if (_sources.GetValueOrDefault(record.Topic) is { } known)
            return record with { Source = known.Source };
        if (topicsNameTables && record.Partition.Topic.Split('.') is [_, var schema, var table])
            return record with { Source = SourceOf(schema, table) };
        if (previous?.Offset < record.Offset && !_hasReported)
        {
            _hasReported = true;
            log($"Skipped the tombstone {record.Id.As("record")} and others like it, so their rows stay: without a "
                + $"delete event, their table is unknown. Name the tables by their topics, and reset the offsets");
        }
        return record;
    }

    private void Remember(string topic, Struct source)
    {
        if (!_sources.TryGetValue(topic, out var known))
        {
            if (_sources.Count < MaxTopics)
                _sources[topic] = new SourceTable(source, SourceTable.NameFields);
            return;
        }
        if (known?.IsOf(source) == false)
            _sources[topic] = null;
    }

    /// <summary>What is kept of the previous record, which may be of an earlier batch.</summary>
    /// <param name="DeletedKey">Its key if it is a delete event.</param>
    private readonly record struct Previous(TopicPartition Partition, long Offset, Value? DeletedKey);
}
