using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Lays a record out as Snowflake's connector does: RECORD_METADATA, and its content or its fields.</summary>
internal sealed class SnowflakeRows(SnowflakeSettings settings)
{
    public const string Metadata = "RECORD_METADATA";
    public const string Content = "RECORD_CONTENT";
    private static readonly Schema Object = Schema.Struct("object", null);
    private readonly List<Cell> _cells = [];

    /// <summary>Returns a list that is valid until the next call.</summary>
    public List<Cell> CellsOf(SinkRecord record)
    {
        _cells.Clear();
        if (settings.Config[SnowflakeProperties.MetadataAll])
            _cells.Add(new Cell(Metadata, null, MetadataOf(record)));
        if (settings.Schematizes && AppendedValues.ForColumns(record).Struct is { } row)
        {
            for (var i = 0; i < row.Values.Count; i++)
                _cells.Add(new Cell(
                    settings.ColumnOf(row.Schema.Fields![i].Name), row.Schema.Fields[i].Schema, row.Values[i]));
        }
        else if (!record.IsTombstone)
            _cells.Add(new Cell(Content, record.ValueSchema, record.Value));
        else if (!settings.Schematizes)
            _cells.Add(new Cell(Content, null, Value.Of(new Struct(Object, []))));
        return _cells;
    }

    private static Value ObjectOf(List<Cell> members) => Value.Of(new Struct(
        Object with { Fields = [.. members.Select(member => new Field(member.Name, member.Schema ?? Object))] },
        [.. members.Select(member => member.Value)]));

    private Value MetadataOf(SinkRecord record)
    {
        var members = new List<Cell>();
        if (settings.Config[SnowflakeProperties.MetadataTopic])
            members.Add(new Cell("topic", null, Value.Of(record.Topic)));
        if (settings.Config[SnowflakeProperties.MetadataOffsetAndPartition])
        {
            members.Add(new Cell("partition", null, Value.Of(record.Partition.Partition)));
            members.Add(new Cell("offset", null, Value.Of(record.Offset)));
        }
        if (settings.Config[SnowflakeProperties.MetadataCreatetime])
            members.Add(new Cell("CreateTime", null, Value.Of(record.Timestamp)));
        if (settings.Config[SnowflakeProperties.PushTime])
            members.Add(
                new Cell("SnowflakeConnectorPushTime", null, Value.Of(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())));
        if (!record.Key.IsNull)
            members.Add(new Cell("key", record.KeySchema, record.Key));

        // Snowflake refuses an object that has a name twice, so the last header of a name is kept.
        if (record.Headers.Count > 0)
            members.Add(
                new Cell("headers", null, ObjectOf([.. record.Headers.Reverse().DistinctBy(header => header.Name)
                .Select(header => new Cell(header.Name, header.Schema, header.Value))])));
        return ObjectOf(members);
    }
}
