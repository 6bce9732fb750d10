using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Admin.Records;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Pipelines.Topics;
using Millrace.Schemas.Changes;

namespace Millrace.Web.Tracing;

/// <summary>Turns a row's events into its changes. Pure.</summary>
internal static class Timeline
{
    private const int MaxRowLength = 2000;

    /// <summary>The fields by which Debezium's source blocks give a place in a log.</summary>
    private static readonly string[] PositionFields = ["lsn", "file", "pos", "row", "change_lsn", "ord"];

    public static TracedChange ChangeOf(ReadRecord record, string topic)
    {
        if (record.ValueBytes.IsNull)
            return new TracedChange(record.Timestamp, TracedChange.Tombstone);
        var value = RecordText.Decode(record, topic).Value;
        var change = value.Debezium ?? DataOfCloudEvent(value, topic);
        var hasOwnSource = record.Header(RowTopicsCopy.RepairHeader) is null;
        var source = JsonElement.Parse(hasOwnSource ? change?.Source ?? "{}" : "{}");
        var time = Member(source, "ts_ms") is { ValueKind: JsonValueKind.Number } ms && ms.TryGetInt64(out var at)
            && at > 0 ? Timestamps.Of(at) : record.Timestamp;
        var place = PositionFields.Where(name => Member(source, name) is not null).ToList();
        var row = change is null ? RecordText.RowOf(value) ?? value.Text : change.After;
        return new TracedChange(time, OperationOf(change))
        {
            Position = place.Count == 0 ? null : string.Join(' ', place.Select(it => $"{it}={Member(source, it)}")),
            Row = row is { Length: > MaxRowLength } ? $"{row[..MaxRowLength]}..." : row,
            WholeRow = change is { Operation: "r" or "c" } ? change.After : null,
            Traceparent = record.Header(ContextHeaders.TraceParent) is { } id ? Encoding.UTF8.GetString(id) : null,
        };
    }

    /// <summary>The journal lacks copied rows and old changes. The topic lacks new and compacted ones.</summary>
    public static List<TracedChange> Merge(IReadOnlyList<TracedChange> ofJournal, IReadOnlyList<TracedChange> ofTopic)
    {
        var unpaired = ofTopic.Where((change, at) =>
            change.Operation != TracedChange.Tombstone || at == 0 || ofTopic[at - 1].Operation != TracedChange.Delete)
            .ToList();
        var merged = new List<TracedChange>();
        foreach (var change in ofJournal)
        {
            var twin = unpaired.Find(
                it => it.Time == change.Time && it.Operation == change.Operation && it.Position == change.Position);
            if (twin is not null)
                unpaired.Remove(twin);
            merged.Add(twin ?? change);
        }
        foreach (var change in unpaired)
            merged.Insert(PlaceOf(change, merged), change);
        return [.. merged.TakeLast(RowTrace.MaxChanges)];
    }

    /// <summary>Times come from several clocks, so they decide only what a partition's order leaves open.</summary>
    private static int PlaceOf(TracedChange change, List<TracedChange> ordered)
    {
        var earliest = ordered.FindLastIndex(it => SharesPartition(it) && it.Offset < change.Offset) + 1;
        var successor = ordered.FindIndex(earliest, it => SharesPartition(it) || it.Time > change.Time);
        return successor < 0 ? ordered.Count : successor;

        bool SharesPartition(TracedChange other) => other.Offset is not null && other.Partition == change.Partition;
    }

    private static string OperationOf(DebeziumChange? change) => change?.Operation switch
    {
        "c" => "insert",
        "u" => "update",
        "d" => TracedChange.Delete,
        "r" => "copy",
        "t" => TracedChange.Truncate,
        _ => "change",
    };

    /// <summary>A CloudEvent has the rows in its data, and the envelope's other fields as attributes.</summary>
    public static DebeziumChange? DataOfCloudEvent(DecodedValue value, string topic)
    {
        if (value.Kind != DecodedKind.Json)
            return null;
        var whole = JsonElement.Parse(value.Text);
        if (Member(whole, "data") is not { ValueKind: JsonValueKind.Object } data
            || JsonObject.Create(data) is not { } envelope)
            return null;
        if (Attribute("op") is { } operation)
        {
            var source = new JsonObject { ["ts_ms"] = long.TryParse(Attribute("ts_ms"), out var ms) ? ms : 0 };
            foreach (var field in PositionFields)
                source[field] = Attribute(field);
            (envelope["op"], envelope["source"]) = (operation, source);
        }
        return RecordText.Decode(JsonSerializer.SerializeToUtf8Bytes(envelope), topic, isKey: false).Debezium;

        string? Attribute(string field) =>
            Member(whole, $"iodebezium{field.Replace("_", "", StringComparison.Ordinal)}")?.ToString();
    }

    private static JsonElement? Member(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var member)
            && member.ValueKind != JsonValueKind.Null ? member : null;
}
