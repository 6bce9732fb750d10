using System.Globalization;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms;

/// <summary>Maps the outbox table's columns to their roles in the <see cref="EventRouter"/>.</summary>
internal sealed class OutboxColumns
{
    private readonly string? _timestamp;
    private readonly string? _version;

    public OutboxColumns(TransformOptions options, string noun, string id)
    {
        Id = options.Text($"{noun}.field.event.id", id);
        Key = options.Text($"{noun}.field.event.key", "aggregateid");
        Payload = options.Text($"{noun}.field.event.payload", "payload");
        Route = options.Text("route.by.field", "aggregatetype");
        _timestamp = options.Optional($"{noun}.field.event.timestamp");
        _version = options.Optional($"{noun}.field.event.schema.version");
        var required = options.Flag($"{noun}.fields.additional.error.on.missing", true);
        Additional = [.. options.List($"{noun}.fields.additional.placement")
            .Select(text => Parse(options, noun, text, required))];
    }

    public string Id { get; }

    public string Key { get; }

    public string Payload { get; }

    public string Route { get; }

    public IReadOnlyList<(string Name, string Placement, string Alias, bool IsRequired)> Additional { get; }

    public (Schema Schema, Value Value) Get(Struct row, string column)
    {
        var index = row.Schema.IndexOf(column);
        return index >= 0 ? (row.Schema.Fields![index].Schema, row.At(index)) : throw new ConnectorException(
            $"{row.Schema.Name} has no column {column}, which the outbox's EventRouter needs",
            "add it, configure another column in the transform's properties, or limit the transform to the outbox "
                + "table with a TopicNameMatches predicate");
    }

    /// <summary>The record's timestamp: the configured column's value, or else the event's ts_ms.</summary>
    public long? Timestamp(Struct row, Struct envelope)
    {
        var (schema, value) = _timestamp is null ? (Schema.Int64, default) : Get(row, _timestamp);
        if (value.IsNull)
            return Number(envelope["ts_ms"]);
        return schema.Logical.Kind is LogicalKind.Timestamp or LogicalKind.ZonedTimestamp
            && schema.Logical.ReadTemporal(value) is { Infinity: 0 } time
            ? (long)(time.ToUtc().TotalNanos / 1_000_000)
            : throw new ConnectorException($"column {_timestamp} of {row.Schema.Name} is not a timestamp",
                "name a column of type timestamp or timestamptz in table.field.event.timestamp");
    }

    public int? Version(Struct row) => _version is not null ? Whole(row, _version) : null;

    /// <summary>The whole number in a column, for a version or partition; null for NULL.</summary>
    public int? Whole(Struct row, string column) => Get(row, column).Value is not { IsNull: false } value ? null
        : int.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) ? number
        : throw new ConnectorException($"column {column} of {row.Schema.Name} holds '{value.Text}'",
            "use an int column for versions and partitions");

    /// <summary>The row's schema name with the route before its last part.</summary>
    public string SchemaName(Struct row, string route)
    {
        var name = row.Schema.Name ?? "Value";
        var dot = name.LastIndexOf('.');
        return $"{name[..(dot + 1)]}{route}.{name[(dot + 1)..]}";
    }

    private static long? Number(Value value) =>
        long.TryParse(value.Text, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static (string, string, string, bool) Parse(
        TransformOptions options, string noun, string text, bool required)
    {
        var parts = text.Split(':');
        return parts.Length is 2 or 3 && parts[1] is "header" or "envelope" or "partition"
            ? (parts[0], parts[1], parts.ElementAtOrDefault(2) ?? parts[0], required)
            : throw options.Wrong($"{noun}.fields.additional.placement",
                "must look like column:header,column:envelope:alias,column:partition");
    }
}
