using System.Text;
using System.Text.Json;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>Casts the rows in one table's events, and keeps all else of them. Owned by one task.</summary>
internal sealed class CastEvents(JournalTable table, TableCasts casts, Loss allowed)
{
    private readonly StoreEvents _events = new();
    private Shape? _shape;

    public ChangeEntry Apply(ChangeEntry change)
    {
        if (_events.EnvelopeOf(change) is not { Schema.Fields: [{ Name: "before" }, { Name: "after" }, ..] } envelope)
            return change;
        if (_shape is null || !ReferenceEquals(_shape.Given, envelope.Schema))
            _shape = ShapeOf(envelope.Schema);
        var record = change.Outline();
        var headers = record.Headers.ToList();
        Value[] parts = [.. envelope.Values];
        parts[0] = RowOf(change, parts[0].Struct, _shape.Row, headers, isOld: true);
        parts[1] = RowOf(change, parts[1].Struct, _shape.Row, headers, isOld: false);
        var bytes = _events.BytesOf(new Struct(_shape.Envelope, parts), _shape.Prefix);
        return change with { Record = record with { ValueBytes = bytes, Headers = headers } };
    }

    private Shape ShapeOf(Schema given)
    {
        var fields = given.Fields ?? [];
        var row = casts.For(fields[1].Schema);
        var envelope = given with
        {
            Fields = [new Field("before", row.Schema), new Field("after", row.Schema), .. fields.Skip(2)],
        };
        return new Shape(given, envelope, row, TableSchema.SchemaPrefix(envelope));
    }

    /// <param name="headers">They lose the verbatim texts that a cast turns into values.</param>
    private Value RowOf(
        ChangeEntry change, Struct? row, CastRow shape, List<KeyValuePair<string, byte[]?>> headers, bool isOld)
    {
        if (row?.Schema.Fields is not { } fields)
            return default;
        var header = isOld ? ChangeReader.OldVerbatimHeader : ChangeReader.VerbatimHeader;
        var verbatim = StoreEvents.HeaderOf(change, header) is { } json ? ChangeReader.VerbatimFields(json) : null;
        string[] unchanged = !isOld && StoreEvents.HeaderOf(change, ChangeReader.UnchangedHeader) is { } names
            ? ChangeReader.UnchangedFields(names) : [];
        Value[] values = [.. row.Values];
        for (var i = 0; i < values.Length; i++)
        {
            if (shape.Casts[i] is not { } cast)
                continue;
            var name = fields[i].Name;
            var value = unchanged.Contains(name) ? default : values[i];
            if (verbatim?.GetValueOrDefault(name) is { } text)
                value = Value.OfVerbatim(Encoding.UTF8.GetBytes(text));
            // An old row may have fillers in place of the values outside its key.
            value = isOld ? shape.Expected(i, value, allowed) : Require(change, name, cast, value);
            values[i] = value.Kind == DataKind.Verbatim ? default : value;
            if (value.Kind != DataKind.Verbatim)
                verbatim?.Remove(name);
        }
        headers.RemoveAll(it => it.Key == header);
        if (verbatim is { Count: > 0 })
            headers.Add(new(header, JsonSerializer.SerializeToUtf8Bytes(verbatim)));
        return Value.Of(new Struct(shape.Schema, values));
    }

    private Value Require(ChangeEntry change, string column, FieldCast cast, Value value)
    {
        try
        {
            return cast.Apply(value, allowed);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            throw TableRecords.Refusal(table, Encoding.UTF8.GetString(ChangeEvent.PayloadOf(change.Record.Key)),
                $"column {column}: {e.Message}. First give the column another --cast, or change the value", e);
        }
    }

    private sealed record Shape(Schema Given, Schema Envelope, CastRow Row, byte[] Prefix);
}
