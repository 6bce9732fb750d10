using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Journal;

/// <summary>
/// Gives a change's key and envelope as typed values. A stored row gets those that reading its event would give, and
/// the event is never made. Owned by one thread at a time.
/// </summary>
/// <param name="keys">Reads keys. Its schemas and its treatment of null apply.</param>
/// <param name="values">Likewise reads envelopes.</param>
internal sealed class ChangeValues(JsonRecords keys, JsonRecords values)
{
    private const int MaxTables = 10_000;

    private static readonly byte[] Operations = [.. "crud"u8];

    private readonly Dictionary<ChannelName, Blocks> _blocks = [];

    /// <summary>Reads null as null, whatever the fields' defaults.</summary>
    public ChangeValues() : this(new(withSchemas: true, replaceNull: false),
        new(withSchemas: true, replaceNull: false) { AllowsLostValues = true })
    {
    }

    /// <summary>
    /// Whether the reader uses the source block only for the names of the table. All stored rows of a table then get
    /// the source and transaction blocks of its first.
    /// </summary>
    public bool NeedsOnlyNames { get; init; }

    /// <exception cref="FormatException">The key does not match its schema.</exception>
    public (Schema? Schema, Value Value) KeyOf(ChangeEntry change)
    {
        if (change.Row is { Key.IsEmpty: true })
            return default;
        if (change.Row is { } row && keys.SchemaOf(row.Definition.KeyPrefix) is { } schema)
            return (schema, CellValues.ReadRow(row.Key, schema, keys));
        return change.Record.KeyBytes is { IsNull: false } json ? keys.Read(json.Prefix, json.Own) : default;
    }

    /// <summary>The schema of <see cref="ValueOf"/>, for which it reads no value if a prefix has it.</summary>
    public Schema? SchemaOf(ChangeEntry change) =>
        (change.Row?.Definition.ValuePrefix ?? change.Record.ValueBytes.Prefix) is { } prefix
            ? values.SchemaOf(prefix) : ValueOf(change).Schema;

    /// <exception cref="FormatException">The value does not match its schema.</exception>
    public (Schema? Schema, Value Value) ValueOf(ChangeEntry change)
    {
        if (change.Row is not { Value.IsEmpty: false } row
            || values.SchemaOf(row.Definition.ValuePrefix) is not { Fields: { } fields } schema)
            return change.Record.ValueBytes is { IsNull: false } json ? values.Read(json.Prefix, json.Own) : default;

        var (readTicks, place) = row.SplitOrigin();
        var blocks = BlocksOf(row, place, schema);
        var parts = row.Parts;
        var envelope = new Value[fields.Count];
        for (var i = 0; i < envelope.Length; i++)
        {
            envelope[i] = fields[i].Name switch
            {
                "source" => blocks.Source,
                "transaction" => blocks.Transaction,
                "op" => Value.OfUtf8(Operations.AsMemory(Array.IndexOf(Operations, (byte)row.Operation), 1)),
                "ts_ms" => Value.Of(readTicks / TimeSpan.TicksPerMillisecond),
                "ts_us" => Value.Of(readTicks / TimeSpan.TicksPerMicrosecond),
                "ts_ns" => Value.Of(readTicks * TimeSpan.NanosecondsPerTick),
                _ => CellValues.Read(Cell.Take(ref parts), fields[i], values),
            };
        }
        return (schema, Value.Of(new Struct(schema, envelope)));
    }

    /// <summary>Reads only the row of a copy's event. Returns null for any other event, or if it has headers.</summary>
    /// <exception cref="FormatException">The row does not match its schema.</exception>
    public Struct? CopiedRowOf(ChangeEntry change)
    {
        if (change.Row is not { Value.IsEmpty: false, Headers.Count: 0 } row || row.Operation != 'r')
            return null;
        var fields = values.SchemaOf(row.Definition.ValuePrefix)?.Fields;
        if (fields is not [{ Name: "before" }, { Name: "after" } after, ..])
            return null;
        var parts = row.Parts;
        Cell.Take(ref parts);
        return CellValues.Read(Cell.Take(ref parts), after, values).Struct;
    }

    /// <summary>The rows of a copy have one place, so they always share their blocks.</summary>
    private Blocks BlocksOf(StoredRow row, ReadOnlyMemory<byte> place, Schema envelope)
    {
        var name = row.Definition.Name;
        if (_blocks.TryGetValue(name, out var last) && last.AreDerived == row.IsDerived
            && (NeedsOnlyNames || place.Span.SequenceEqual(last.Place)))
            return last;
        if (_blocks.Count >= MaxTables)
            _blocks.Clear();
        var (source, transaction) = row.Events.BlocksOf(row);
        return _blocks[name] =
            new Blocks(place.ToArray(), row.IsDerived, Read("source", source), Read("transaction", transaction));

        Value Read(string field, byte[] json) =>
            envelope.IndexOf(field) is >= 0 and var at ? values.ReadLiteral(envelope.Fields![at], json) : default;
    }

    private sealed record Blocks(byte[] Place, bool AreDerived, Value Source, Value Transaction);
}
