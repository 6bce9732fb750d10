using System.Runtime.CompilerServices;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Changes;

/// <summary>
/// Gives a rewritten change the form of its original: cells, or an event. Owned by one task. Invariants:
/// 1. A value that no rule has changed keeps its cell, so a target can still take the source's text of it.
/// 2. A field whose schema has changed has no type of the source, so no target takes its cell for such a text.
/// </summary>
internal sealed class ChangeWriter
{
    private readonly JsonOutput _output = new();
    private readonly ConditionalWeakTable<Schema, byte[]> _prefixes = [];

    /// <summary>By the schemas of the rewritten rows.</summary>
    private readonly ConditionalWeakTable<Schema, Form> _forms = [];

    /// <param name="change">Its rows have some or all fields of the original's, in the same order.</param>
    public ChangeEntry Write(TypedChange change, TypedChange original)
    {
        var origin = original.Origin ?? throw new ArgumentException("The change has no entry.", nameof(original));
        if (ReferenceEquals(change, original))
            return origin.Entry;
        var headers = ValueHeaders.Of(change, original);
        var form = origin.Envelope is { } envelope && change.Row is { } row ? FormOf(envelope.Schema, row) : null;
        if (origin.Entry.Row is { } stored && form is not null)
        {
            var cells = CellsOf(change, original, stored) with
            {
                Definition = DefinitionOf(form, change, original, stored.Definition),
                Headers = headers,
            };
            return new ChangeEntry(change.Table, cells) { End = origin.Entry.End };
        }

        var record = origin.Entry.Record with { Headers = headers };
        if (change.Key != original.Key && WireOf(change.Key, original.Key, origin.Key).Struct is { } key)
            record = record with { KeyBytes = JsonOf(key) };
        if (form is not null)
            record = record with { ValueBytes = JsonOf(EnvelopeOf(change, original, origin.Envelope!, form.Envelope)) };
        return origin.Entry with { Record = record, Migration = change.Migration };
    }

    /// <summary>Whether a field is stored as the original's was. That matters where its value is only a mark.</summary>
    private static bool IsSame(Struct row, int place, Struct original, int former) =>
        row.Values[place] == original.Values[former]
        && row.Schema.Fields![place].Schema.Type == original.Schema.Fields![former].Schema.Type;

    private static Struct EnvelopeOf(TypedChange change, TypedChange original, Struct stored, Schema schema)
    {
        var before = change.DeletesNewRow ? WireOf(change.Before, original.After, stored.Child("after"))
            : WireOf(change.Before, original.Before, stored.Child("before"));
        var envelope = stored.With(schema, "before", before)
            .With(schema, "after", WireOf(change.After, original.After, stored.Child("after")));
        return change.Operation == original.Operation ? envelope
            : envelope.With(schema, "op", Value.Of(Change.CodeOf(change.Operation)));
    }

    /// <summary>A row without marks.</summary>
    /// <param name="stored">The original without its marks.</param>
    private static Value WireOf(Struct? row, Struct? original, Struct? stored)
    {
        if (row?.Schema.Fields is not { } fields || original is null || stored is null)
            return default;
        var values = new Value[fields.Count];
        for (var i = 0; i < values.Length; i++)
        {
            var former = original.Schema.IndexOf(fields[i].Name);
            values[i] = IsSame(row, i, original, former) ? stored.Values[former]
                : CellValues.WithoutMark(row.Values[i], fields[i].Schema);
        }
        return Value.Of(new Struct(row.Schema, values));
    }

    private static string[] TypesOf(Schema? schema, Schema? original, string[] types) =>
        schema?.Fields is not { } fields || original?.Fields is not { } former ? types :
        [
            .. from field in fields
               let place = original.IndexOf(field.Name)
               select ReferenceEquals(field.Schema, former[place].Schema) ? types[place] : "",
        ];

    private Form FormOf(Schema envelope, Schema row)
    {
        if (_forms.TryGetValue(row, out var known) && ReferenceEquals(known.Given, envelope))
            return known;
        var parts = (envelope.Fields ?? [])
            .Select(part => part.Name is "before" or "after" ? part with { Schema = row } : part);
        var form = new Form(envelope, envelope with { Fields = [.. parts] });
        _forms.AddOrUpdate(row, form);
        return form;
    }

    /// <summary>Targets cache by a definition's identity.</summary>
    private RowDefinition DefinitionOf(Form form, TypedChange change, TypedChange original, RowDefinition given)
    {
        if (ReferenceEquals(change.Row, original.Row) && ReferenceEquals(change.Key?.Schema, original.Key?.Schema))
            return given;
        if (form.Definitions is var (former, formerKey, known) && former.Equals(given)
            && (change.Key is null || ReferenceEquals(change.Key.Schema, formerKey)))
            return known;
        var own = given with
        {
            KeyPrefix = change.Key is { } key ? PrefixOf(key.Schema) : given.KeyPrefix,
            ValuePrefix = PrefixOf(form.Envelope),
            KeyTypes = TypesOf(change.Key?.Schema, original.Key?.Schema, given.KeyTypes),
            RowTypes = TypesOf(change.Row, original.Row, given.RowTypes),
        };
        form.Definitions = (given, change.Key?.Schema, own);
        return own;
    }

    private StoredRow CellsOf(TypedChange change, TypedChange original, StoredRow stored)
    {
        _output.Clear();
        WriteCells(change.Key, original.Key, stored.Key);
        var keyLength = _output.Length;
        var parts = stored.Parts;
        var (before, after) = (Cell.Take(ref parts).Bytes, Cell.Take(ref parts).Bytes);
        _output.Raw((byte)Change.CodeOf(change.Operation)[0]);
        if (change.DeletesNewRow)
            WriteRow(change.Before, original.After, after);
        else
            WriteRow(change.Before, original.Before, before);
        WriteRow(change.After, original.After, after);
        var bytes = _output.ToArray();
        return stored with { Key = bytes.AsMemory(..keyLength), Value = bytes.AsMemory(keyLength..) };
    }

    private void WriteRow(Struct? row, Struct? original, ReadOnlyMemory<byte> cells)
    {
        var place = Cell.Begin(_output);
        WriteCells(row, original, cells);
        Cell.End(place, row is null ? CellKind.Null : CellKind.Row, _output);
    }

    private void WriteCells(Struct? row, Struct? original, ReadOnlyMemory<byte> cells)
    {
        if (row?.Schema.Fields is not { } fields || original?.Schema.Fields is not { } formerFields)
            return;
        for (var (place, former) = (0, 0); place < fields.Count; former++)
        {
            var cell = Cell.Take(ref cells);
            if (formerFields[former].Name != fields[place].Name)
                continue;
            if (IsSame(row, place, original, former))
                Cell.Write(cell.Kind, cell.Bytes.Span, _output);
            else
                CellValues.Write(row.Values[place], fields[place].Schema, _output);
            place++;
        }
    }

    private byte[] PrefixOf(Schema schema) => _prefixes.GetValue(schema, TableSchema.SchemaPrefix);

    private RecordBytes JsonOf(Struct payload)
    {
        _output.Clear();
        Value.Of(payload).WriteJson(_output);
        _output.Raw((byte)'}');
        return new RecordBytes(_output.ToArray(), PrefixOf(payload.Schema));
    }

    /// <param name="Given">The original's envelope.</param>
    private sealed record Form(Schema Given, Schema Envelope)
    {
        public (RowDefinition Given, Schema? Key, RowDefinition Own)? Definitions { get; set; }
    }
}
