using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Applies the rules to an event's key, old and new row, schemas and headers. A method throws a
/// <see cref="TableRefusedException"/> if it cannot. Owned by one task.
/// </summary>
internal sealed class PseudonymEvents(PseudonymRules rules, PseudonymKey key)
{
    private const string OldKey = "__debezium.oldkey", NewKey = "__debezium.newkey";
    private const int MaxSchemas = 10_000;

    private readonly JsonRecords _json = new(withSchemas: true, replaceNull: false) { AllowsLostValues = true };
    private readonly Dictionary<(string Table, Schema Schema), Form> _forms = [];
    private readonly JsonOutput _output = new();

    public ChangeEntry Apply(ChangeEntry change)
    {
        if (change.Table is not { FullName: var table })
            return change;
        if (change.Row is { } row && FormOf(table, _json.SchemaOf(row.Definition.ValuePrefix), false).Row.IsClear)
            return change;
        if (change.Migration is not { } migration)
            return change with { Record = Apply(table, change.Record, change.Row) };
        if (!rules.Concerns(migration.Before) && !rules.Concerns(migration.After))
            return change;
        var (record, shown) = (Apply(table, change.Record), rules.Apply(migration));
        var header = KeyValuePair.Create(Migration.Header, (byte[]?)Encoding.UTF8.GetBytes(shown.ToJson()));
        return change with { Record = record with { Headers = [.. record.Headers, header] }, Migration = shown };
    }

    /// <summary>The result lacks the header of a migration.</summary>
    public ReadRecord Apply(string table, ReadRecord record, StoredRow? stored = null)
    {
        var keys = KeyFormOf(table, record.KeyBytes);
        var rows = record.ValueBytes.IsNull ? null : FormOf(table, SchemaOf(record.ValueBytes), isKey: false);
        var headers = new List<KeyValuePair<string, byte[]?>>();
        foreach (var (name, value) in record.Headers)
        {
            if (value is not null && HeaderOf(table, name, value, keys, rows) is { } kept)
                headers.Add(new(name, kept));
        }

        var unchanged = record.Header(ChangeReader.UnchangedHeader) is { } listed
            ? ChangeReader.UnchangedFields(listed) : [];
        return record with
        {
            KeyBytes = keys is { Row.IsClear: false } ? KeyOf(record.KeyBytes, keys) : record.KeyBytes,
            ValueBytes = rows is { Row.IsClear: false }
                ? EnvelopeOf(record.ValueBytes, rows, unchanged, new(keys?.Row.Schema, stored)) : record.ValueBytes,
            Headers = headers,
        };
    }

    private static bool IsRow(string field) => field is "before" or "after";

    /// <summary>After a prefix, the last brace ends the object that the prefix has begun.</summary>
    private static JsonDocument Parse(RecordBytes bytes, out JsonElement payload)
    {
        var json = JsonDocument.Parse(bytes.Prefix is null ? bytes.Own : bytes.Own[..^1]);
        payload = bytes.Prefix is null ? json.RootElement.GetProperty("payload") : json.RootElement;
        return json;
    }

    private Schema? SchemaOf(RecordBytes bytes) =>
        bytes.Prefix is { } prefix ? _json.SchemaOf(prefix) : _json.Read(prefix: null, bytes.Own).Schema;

    /// <summary>Returns null without a key. Migrations and truncates have bytes that are read as null.</summary>
    private Form? KeyFormOf(string table, RecordBytes bytes)
    {
        if (bytes.IsNull)
            return null;
        var schema = SchemaOf(bytes);
        var isBlank = schema?.Fields is null && _json.Read(bytes.Prefix, bytes.Own).Value.IsNull;
        return isBlank ? null : FormOf(table, schema, isKey: true);
    }

    private Form FormOf(string table, Schema? schema, bool isKey)
    {
        if (schema is not null && _forms.TryGetValue((table, schema), out var known))
            return known;
        var row = isKey ? schema : schema?.Fields?.FirstOrDefault(it => it.Name == "after")?.Schema;
        if (schema?.Fields is not { } parts || row is not { Type: "struct" })
            throw new TableRefusedException(table, $"a change of {table} has a form that cannot have pseudonyms");
        var writer = new PseudonymRow(rules, key, table, row);
        if (isKey)
            writer.RequireDistinct();
        var shown = isKey ? rules.Apply(table, schema) : schema with
        {
            Fields = [.. parts.Select(it => IsRow(it.Name) ? it with { Schema = rules.Apply(table, it.Schema) } : it)],
        };
        if (_forms.Count >= MaxSchemas)
            _forms.Clear();
        return _forms[(table, schema)] = new Form(writer, TableSchema.SchemaPrefix(shown));
    }

    private RecordBytes KeyOf(RecordBytes bytes, Form form)
    {
        using var json = Parse(bytes, out var payload);
        _output.Clear();
        form.Row.Write(payload, [], old: null, _output);
        _output.Raw((byte)'}');
        return new RecordBytes(_output.ToArray(), form.Prefix);
    }

    private RecordBytes EnvelopeOf(RecordBytes bytes, Form form, string[] unchanged, OldRow old)
    {
        using var json = Parse(bytes, out var payload);
        _output.Clear();
        foreach (var part in payload.EnumerateObject())
        {
            var name = part.Name;
            _output.Raw(_output.Length == 0 ? "{"u8 : ","u8);
            _output.String(name);
            _output.Raw((byte)':');
            if (IsRow(name) && part.Value.ValueKind != JsonValueKind.Null)
                form.Row.Write(part.Value, unchanged, name == "before" ? old : null, _output);
            else
                _output.Raw(JsonMarshal.GetRawUtf8Value(part.Value));
        }
        _output.Raw("}}"u8);
        return new RecordBytes(_output.ToArray(), form.Prefix);
    }

    /// <summary>Returns null to remove the header.</summary>
    private byte[]? HeaderOf(string table, string name, byte[] value, Form? keys, Form? rows)
    {
        if (name == Migration.Header)
            return null;
        if ((rows ?? keys) is not { Row: { IsClear: false } row })
            return value;
        switch (name)
        {
            case OldKey or NewKey:
                return keys is { Row.IsClear: false } ? OtherKeyOf(value, keys) : value;
            case ChangeReader.VerbatimHeader or ChangeReader.OldVerbatimHeader:
                var texts = ChangeReader.VerbatimFields(value)
                    .Where(it => row.KeepsVerbatim(it.Key, it.Value)).ToDictionary();
                return texts.Count == 0 ? null : JsonSerializer.SerializeToUtf8Bytes(texts);
            case ChangeReader.UnchangedHeader or PlainEvent.OldFieldsHeader:
                var fields = Array.FindAll(ChangeReader.UnchangedFields(value), it => !rules.Excludes(table, it));
                var isIdle = fields.Length == 0 && name == ChangeReader.UnchangedHeader;
                return isIdle ? null : JsonSerializer.SerializeToUtf8Bytes(fields);
            default:
                return name == ContextHeaders.Context ? null : value; // An application may name the person there.
        }
    }

    /// <summary>The other half of a changed key, with or without its schema.</summary>
    private byte[]? OtherKeyOf(byte[] header, Form form)
    {
        if (header.AsSpan().StartsWith("{\"schema\":{"u8))
            return KeyOf(new RecordBytes(header), form).Whole();
        using var json = JsonDocument.Parse(header);
        _output.Clear();
        form.Row.Write(json.RootElement, [], old: null, _output);
        return _output.ToArray();
    }

    /// <param name="Prefix">The schema that the target gets.</param>
    private sealed record Form(PseudonymRow Row, byte[] Prefix);
}
