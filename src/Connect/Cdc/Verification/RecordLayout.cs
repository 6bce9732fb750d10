using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// The topic of a table's records and the fields that hold the row. The layout is found by passing synthetic events
/// through the connector's transforms, so it needs no knowledge of any one transform.
/// </summary>
/// <param name="Topic">The topic of all of the table's records.</param>
/// <param name="Fields">The names of the row's fields.</param>
internal sealed record RecordLayout(string Topic, IReadOnlyList<string> Fields)
{
    /// <summary>The value is the row itself, not a change event with the row in <c>after</c>.</summary>
    public bool IsFlat { get; init; }

    /// <summary>The field and JSON value that mark a flat record as a delete; null if there is no marker.</summary>
    public (string Field, string Json)? DeleteMarker { get; init; }

    /// <summary>The transforms leave no record of a delete, so the topic keeps deleted rows by design.</summary>
    public bool DropsDeletes { get; init; }

    /// <exception cref="UnreadableTableException">The records cannot be matched with rows.</exception>
    public static RecordLayout Of(TableSchema table, ConnectorConfig config, RecordRenderer renderer)
    {
        if (!config.ChangesRecords() || (table.HasOwnEnvelope && config[CaptureProperties.Transforms].Count == 0))
            return table.Keys.Count == 0 ? throw NoKey(table)
                : new RecordLayout(table.Topic, [.. table.Columns.Select(c => c.FieldName)]);
        if (table.HasOwnEnvelope)
            return OfDocuments(table, config);
        var (read, update) = (renderer.OfProbe(table, Operation.Read), renderer.OfProbe(table, Operation.Update));
        if (read is null || update is null || ObjectOf(read) is not { } value || ObjectOf(update) is not { } other)
            throw Incomparable(table, "its records do not hold the row as a JSON object");
        if (read.Key is null)
            throw NoKey(table);
        if (read.Topic != update.Topic || !read.Key.AsSpan().SequenceEqual(update.Key))
            throw Incomparable(table, "the topic or key of its records depends on the event, not only on the row");
        var columns = table.Columns.Select(c => c.FieldName).ToHashSet();
        if (JsonChanges.EventOf(read.Record.Value)?.Row is { } after)
            return new RecordLayout(read.Topic, [.. after.Schema.Fields!.Select(field => field.Name)]);

        var constant = value.Where(m => JsonNode.DeepEquals(m.Value, other[m.Key])).Select(m => m.Key).ToList();
        var delete = renderer.OfProbe(table, Operation.Delete);
        var rewritten = delete is null ? null : ObjectOf(delete);
        var marker = constant.FindLast(name => rewritten is not null && !columns.Contains(name)
            && !JsonNode.DeepEquals(value[name], rewritten[name]));

        // Fields that transforms add begin with two underscores, also those that come from headers.
        var fields = constant.FindAll(name => name != marker
            && (columns.Contains(name) || !name.StartsWith("__", StringComparison.Ordinal)));
        if (fields.Count == 0)
            throw Incomparable(table, "no field of its records holds only values of the row");
        return new RecordLayout(read.Topic, fields)
        {
            IsFlat = true,
            DeleteMarker = marker is null ? null : (marker, rewritten![marker]?.ToJsonString() ?? "null"),
            DropsDeletes = (delete is null || (rewritten is not null && marker is null))
                && (!config[CaptureProperties.TombstonesOnDelete] || renderer.OfProbeTombstone(table) is null),
        };
    }

    public static UnreadableTableException Incomparable(TableSchema table, string why) => new("SKIPPED",
        $"{table.Schema}.{table.Table} cannot be compared after the connector's transforms: {why}",
        "leave it out with --table");

    /// <summary>The row in a record's value; empty if the record is a delete.</summary>
    public ReadOnlySpan<byte> RowOf(ReadOnlySpan<byte> value)
    {
        if (!IsFlat)
            return ChangeEvent.AfterOf(value);
        var row = ChangeEvent.PayloadOf(value);
        if (DeleteMarker is not var (field, json))
            return row;
        var reader = new Utf8JsonReader(row);
        for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            var isMarker = reader.ValueTextEquals(field);
            if (System.Text.Ascii.Equals(ChangeEvent.Value(ref reader, row), json) && isMarker)
                return [];
        }
        return row;
    }

    /// <summary>Documents have no fixed fields to probe, so all fields count, and the properties give the layout.
    /// </summary>
    private static RecordLayout OfDocuments(TableSchema table, ConnectorConfig config)
    {
        var topic = new RecordPipeline(config, _ => { }).Locate(table.Topic, default, out _).Topic;
        var flattening = config[CaptureProperties.Transforms].Select(name => $"transforms.{name}.").FirstOrDefault(
            prefix => config.All[prefix + "type"].Contains("ExtractNewDocumentState", StringComparison.Ordinal));
        return flattening is null ? new RecordLayout(topic, []) : new RecordLayout(topic, [])
        {
            IsFlat = true,
            DeleteMarker = ("__deleted", "true"),
            DropsDeletes = config.All.GetValueOrDefault(flattening + "delete.tombstone.handling.mode") == "drop",
        };
    }

    private static JsonObject? ObjectOf(RenderedRecord record) =>
        record.Value is [(byte)'{', ..] ? JsonNode.Parse(record.Value) as JsonObject : null;

    private static UnreadableTableException NoKey(TableSchema table) => new("NO_PRIMARY_KEY",
        $"{table.Schema}.{table.Table} has no key", "its records cannot be matched with its rows");
}
