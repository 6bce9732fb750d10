using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>A record after transforms and converters.</summary>
/// <param name="Record">The record before the converters.</param>
/// <param name="WrittenKey">The key in the form of <see cref="ComparableRecords"/>.</param>
/// <param name="WrittenValue">The value in that form.</param>
internal sealed record RenderedRecord(ConnectRecord Record, byte[]? WrittenKey, byte[]? WrittenValue)
{
    public string Topic => Record.Topic;

    /// <summary>The key without its schema.</summary>
    public byte[]? Key => field ??= Bare(WrittenKey);

    /// <summary>The value without its schema.</summary>
    public byte[]? Value => field ??= Bare(WrittenValue);

    private static byte[]? Bare(byte[]? json) =>
        json is null || ChangeEvent.PayloadOf(json) is var payload && payload.SequenceEqual("null"u8) ? null
            : payload.ToArray();
}

/// <summary>Renders a row as the connector's transforms and converters would. Owned by one task.</summary>
internal sealed class RecordRenderer(ConnectorConfig config, ISourceBlock source)
{
    /// <summary>More than a year, so that a time differs in every format.</summary>
    private const long OtherTime = 400L * 86_400_000_000 + 3_661_001_001;

    private readonly TransformChain? _transforms = TransformChain.Of(config.All, _ => { });
    private readonly ComparableRecords _records = new(config);
    private readonly JsonOutput _output = new();
    private readonly Envelope _envelope = source.NewEnvelope();

    /// <summary>Adds the headers of values that their types do not hold; null for none.</summary>
    public FieldNotes? Notes { get; init; }

    /// <summary>The record of a row that is read from its table; null if a transform drops it.</summary>
    public RenderedRecord? OfRow(TableSchema table, RowChange row)
    {
        _output.Clear();
        table.WriteKeyPayload(row.After, BeforeKind.None, null, _output);
        var key = _output.ToArray();
        _output.Clear();
        _envelope.Write(table, row, Operation.Read, new SourcePosition { Snapshot = "true" }, _output);
        var headers = _envelope.AddHeaders([]);
        headers = Notes?.AddTo(headers, table, row, _output.IsInexact) ?? headers;
        return Render(table, key, _output.ToArray(), applyFilters: true, headers);
    }

    /// <summary>
    /// Renders a synthetic change to a row of zeros and nulls, ignoring filters. Probes of two operations differ in all
    /// metadata that varies between the events of one table.
    /// </summary>
    public RenderedRecord? OfProbe(TableSchema table, Operation operation)
    {
        var n = (byte)operation;
        var position = operation == Operation.Read ? new SourcePosition { Snapshot = "true" } : new SourcePosition
        {
            CommitMicros = n * OtherTime, TotalOrder = n, CollectionOrder = n, Transaction = $"{n}",
        };
        var change = new RowChange { BeforeKind = BeforeKind.Key };
        _output.Clear();
        source.Probe(operation == Operation.Read ? 0u : n);
        _envelope.Write(table, change, Operation.Delete, position, _output);
        source.Probe(0);
        var value = JsonNode.Parse(_output.Written)!;
        if (source is Model.SourceBlock && value["source"] is JsonObject block)
            Vary(block, n);
        value["op"] = $"{(char)n}";
        (value["ts_ms"], value["ts_us"]) = (n * OtherTime / 1000, n * OtherTime);
        value["ts_ns"] = n * OtherTime * 1000;
        if (operation != Operation.Delete)
            value["after"] = value["before"]!.DeepClone();
        if (operation == Operation.Read)
            value["before"] = null;
        return Render(table, ProbeKey(table), Encoding.UTF8.GetBytes(value.ToJsonString()), applyFilters: false);
    }

    /// <summary>The record that the tombstone of the probes' row becomes.</summary>
    public RenderedRecord? OfProbeTombstone(TableSchema table) =>
        Render(table, ProbeKey(table), default, applyFilters: false);

    /// <summary>Changes the fields that a source's own block keeps itself, such as the position in its log.</summary>
    private static void Vary(JsonObject source, int n)
    {
        foreach (var name in source.Select(field => field.Key).SkipWhile(name => name != "ts_ns").Skip(1)
            .Except(["schema", "table", "collection"]).ToList())
        {
            var isNumber = source[name]?.GetValueKind() == System.Text.Json.JsonValueKind.Number;
            source[name] = isNumber ? n : source[name] is null ? null : $"{n}";
        }
    }

    private byte[] ProbeKey(TableSchema table)
    {
        _output.Clear();
        table.WriteKeyPayload(new Row(), BeforeKind.Key, null, _output);
        return _output.ToArray();
    }

    private RenderedRecord? Render(
        TableSchema table, byte[] key, ReadOnlyMemory<byte> value, bool applyFilters, params RecordHeader[] headers)
    {
        ConnectRecord? record = new(table.Topic)
        {
            KeySchema = table.Keys.Count == 0 ? null : table.KeySchema,
            Key = table.Keys.Count == 0 ? default : JsonPayload.Open(table.KeySchema, key),
            ValueSchema = value.IsEmpty ? null : table.ValueSchema,
            Value = value.IsEmpty ? default : JsonPayload.Open(table.ValueSchema, value),
            Headers = headers,
        };
        if (_transforms is not null)
            record = applyFilters ? _transforms.Apply(record) : _transforms.ApplyWithoutFilters(record);
        return record is null ? null : new RenderedRecord(record, _records.Key(record), _records.Value(record));
    }
}
