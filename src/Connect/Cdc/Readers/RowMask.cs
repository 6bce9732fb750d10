using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Journal;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Readers;

/// <summary>
/// Masks and removes columns in the changes of one schema: in the old row, the new row and the headers. All else keeps
/// its bytes. Owned by one task.
/// </summary>
internal sealed class RowMask
{
    private const int EmptyJsonBytes = 2;

    private readonly List<Column> _columns;
    private readonly Dictionary<string, Column> _hidden;
    private readonly byte[] _prefix;
    private readonly JsonOutput _output = new();
    private (RowDefinition Shared, RowDefinition Own)? _definitions;

    /// <param name="columns">One for each field of a row.</param>
    public RowMask(Schema envelope, List<Column> columns)
    {
        _columns = columns;
        _hidden = columns.Where(column => column.IsHidden).ToDictionary(column => column.Name);
        var fields = columns.Where(it => it.Schema is not null).Select(it => new Field(it.Name, it.Schema!)).ToList();
        var parts = (envelope.Fields ?? [])
            .Select(part => IsRow(part.Name) ? part with { Schema = part.Schema with { Fields = fields } } : part);
        _prefix = TableSchema.SchemaPrefix(envelope with { Fields = [.. parts] });
    }

    public StoredRow Apply(StoredRow row)
    {
        row = row with { Definition = DefinitionOf(row.Definition), Headers = WithoutHidden(row.Headers) };
        if (row.Value.IsEmpty)
            return row;
        _output.Clear();
        _output.Raw((byte)row.Operation);
        for (var parts = row.Parts; !parts.IsEmpty;)
        {
            var part = Cell.Take(ref parts);
            if (part.Kind == CellKind.Row)
                WriteCells(part.Bytes);
            else
                Cell.Write(part.Kind, part.Bytes.Span, _output);
        }
        return row with { Value = _output.ToArray() };
    }

    public ReadRecord Apply(ReadRecord record)
    {
        var headers = WithoutHidden(record.Headers);
        var (own, prefix) = record.ValueBytes;

        // After a prefix, the last brace ends the object that the prefix has begun.
        using var json = JsonDocument.Parse(prefix is null ? own : own[..^1]);
        _output.Clear();
        WriteObject(prefix is null ? json.RootElement.GetProperty("payload") : json.RootElement, _ => true, part =>
        {
            if (IsRow(part.Name) && part.Value.ValueKind == JsonValueKind.Object)
                WriteObject(part.Value, name => _hidden.GetValueOrDefault(name) is not { Schema: null }, WriteValue);
            else
                WriteUnchanged(part);
        });
        _output.Raw((byte)'}');
        return record with { ValueBytes = new RecordBytes(_output.ToArray(), _prefix), Headers = headers };
    }

    private static bool IsRow(string field) => field is "before" or "after";

    private static bool NamesColumns(KeyValuePair<string, byte[]?> header) =>
        header.Key is ChangeReader.UnchangedHeader or ChangeReader.VerbatimHeader or ChangeReader.OldVerbatimHeader;

    /// <summary>Targets cache by a definition's identity.</summary>
    private RowDefinition DefinitionOf(RowDefinition shared)
    {
        if (_definitions is { } known && known.Shared.Equals(shared))
            return known.Own;
        var types = _columns.Zip(shared.RowTypes).Where(it => it.First.Schema is not null)
            .Select(it => it.First.IsHidden ? "" : it.Second);
        var own = shared with { ValuePrefix = _prefix, RowTypes = [.. types] };
        _definitions = (shared, own);
        return own;
    }

    private void WriteCells(ReadOnlyMemory<byte> cells)
    {
        var place = Cell.Begin(_output);
        foreach (var column in _columns)
        {
            var cell = Cell.Take(ref cells);
            if (column.Constant is { } constant)
                Cell.Write(CellKind.Literal, constant, _output);
            else if (column.Schema is not null)
                Cell.Write(cell.Kind, cell.Bytes.Span, _output);
        }
        Cell.End(place, CellKind.Row, _output);
    }

    private void WriteObject(JsonElement json, Predicate<string> keeps, Action<JsonProperty> writeValue)
    {
        _output.Raw((byte)'{');
        var start = _output.Length;
        foreach (var member in json.EnumerateObject().Where(member => keeps(member.Name)))
        {
            _output.Raw(_output.Length == start ? ""u8 : ","u8);
            _output.String(member.Name);
            _output.Raw((byte)':');
            writeValue(member);
        }
        _output.Raw((byte)'}');
    }

    private void WriteValue(JsonProperty column)
    {
        if (_hidden.GetValueOrDefault(column.Name)?.Constant is { } constant)
            _output.Raw(constant);
        else
            WriteUnchanged(column);
    }

    private void WriteUnchanged(JsonProperty member) => _output.Raw(JsonMarshal.GetRawUtf8Value(member.Value));

    /// <summary>Some headers name the columns that an update lacks, and others have the source's text of values.
    /// </summary>
    private IReadOnlyList<KeyValuePair<string, byte[]?>> WithoutHidden(
        IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (!headers.Any(NamesColumns))
            return headers;
        var kept = new List<KeyValuePair<string, byte[]?>>();
        foreach (var header in headers)
        {
            if (!NamesColumns(header))
                kept.Add(header);
            else if (WithoutHidden(header.Value ?? []) is { Length: > EmptyJsonBytes } json)
                kept.Add(new(header.Key, json));
        }
        return kept;
    }

    /// <summary>Filters an array of columns' names, or an object that has them as its members.</summary>
    private byte[] WithoutHidden(byte[] header)
    {
        using var json = JsonDocument.Parse(header);
        _output.Clear();
        if (json.RootElement.ValueKind == JsonValueKind.Object)
        {
            WriteObject(json.RootElement, name => !_hidden.ContainsKey(name), WriteUnchanged);
        }
        else
        {
            var names = json.RootElement.EnumerateArray().Where(name => !_hidden.ContainsKey(name.GetString() ?? ""));
            _output.Raw(Encoding.UTF8.GetBytes($"[{string.Join(',', names.Select(name => name.GetRawText()))}]"));
        }
        return _output.ToArray();
    }

    /// <param name="Schema">What the reader gets; null if the column is excluded.</param>
    /// <param name="Constant">The JSON that replaces each value; null unless the column is masked.</param>
    public sealed record Column(string Name, Schema? Schema, byte[]? Constant)
    {
        public bool IsHidden => Schema is null || Constant is not null;
    }
}
