using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Changes;

/// <summary>Reads a journal's entries as typed changes. Owned by one task.</summary>
internal sealed class TypedChanges
{
    /// <summary>The header of <see cref="TypedChange.IsUnfit"/>.</summary>
    public const string UnfitHeader = "__millrace.unfit";

    private readonly JsonRecords _keys = NewReader();
    private readonly ChangeValues _values;

    public TypedChanges() => _values = new ChangeValues(_keys, NewReader()) { NeedsOnlyNames = true };

    public static byte[]? HeaderOf(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, string name)
    {
        for (var i = 0; i < headers.Count; i++)
        {
            if (headers[i].Key == name)
                return headers[i].Value;
        }
        return null;
    }

    /// <summary>Whether a header with a key also has that key's schema.</summary>
    public static bool HasSchema(byte[] key) => key.AsSpan().StartsWith("{\"schema\":{"u8);

    /// <summary>Returns <see cref="TypedChange.Row"/>, and reads no value for it.</summary>
    public Schema? RowSchemaOf(ChangeEntry entry) => RowsOf(_values.SchemaOf(entry));

    /// <exception cref="FormatException">The entry does not match its schemas.</exception>
    public TypedChange Read(ChangeEntry entry)
    {
        var table = entry.Table ?? throw new ArgumentException("The entry is of no table.", nameof(entry));
        var headers = entry.Row?.Headers ?? entry.Record.Headers;
        var (key, (schema, value)) = (_values.KeyOf(entry).Value, _values.ValueOf(entry));
        var parts = ChangeReader.Read(value);
        var row = parts.IsEnvelope ? RowsOf(schema) : null;
        var verbatim = HeaderOf(headers, ChangeReader.VerbatimHeader);
        var commitMicros = entry.Row is { } stored ? RowOrigin.CommitMicrosOf(stored.SplitOrigin().Place)
            : parts.Source?["ts_us"] is { Kind: DataKind.Integer } time ? time.AsInt64 : 0;
        return new TypedChange(table, parts.Operation)
        {
            Row = row,
            Key = Marked(key.Struct, verbatim),
            OtherKey = OtherKeyOf(headers, key.Struct),
            Before = Marked(parts.Before, HeaderOf(headers, ChangeReader.OldVerbatimHeader)),
            After = Marked(parts.Row, verbatim, HeaderOf(headers, ChangeReader.UnchangedHeader)),
            Migration = entry.Migration,
            Headers = headers,
            Offset = entry.Offset,
            CommitMicros = commitMicros,

            // A binlog without commit times has whole seconds, and change tables have local times in steps of 3 ms.
            HasCoarseTime = parts.Source?.Schema.IndexOf("change_lsn") >= 0
                || (commitMicros % TimeSpan.MicrosecondsPerSecond == 0 && parts.Source?["file"].IsNull == false)
                || HeaderOf(headers, DocumentEvents.LookupHeader) is not null,
            HasOtherForm = (row is null && !value.IsNull) || key is { IsNull: false, Struct: null },
            IsUnfit = HeaderOf(headers, UnfitHeader) is not null,
            Origin = new ChangeOrigin(entry, key.Struct, value.Struct),
        };
    }

    private static JsonRecords NewReader() => new(withSchemas: true, replaceNull: false) { AllowsLostValues = true };

    private static Schema? RowsOf(Schema? envelope) =>
        envelope?.Fields is { } parts && envelope.IndexOf("after") is >= 0 and var at
        && parts[at].Schema is { Fields: not null } row ? row : null;

    private static Struct? Marked(Struct? row, byte[]? verbatim, byte[]? unchanged = null)
    {
        if (row is null || (verbatim is null && unchanged is null))
            return row;
        Value[] values = [.. row.Values];
        foreach (var (name, text) in verbatim is null ? [] : ChangeReader.VerbatimFields(verbatim))
            Mark(name, Value.OfVerbatim(Encoding.UTF8.GetBytes(text)));
        foreach (var name in ChangeReader.UnchangedFields(unchanged))
            Mark(name, Value.Unchanged);
        return new Struct(row.Schema, values);

        void Mark(string name, Value mark)
        {
            if (row.Schema.IndexOf(name) is >= 0 and var at)
                values[at] = mark;
        }
    }

    private Struct? OtherKeyOf(IReadOnlyList<KeyValuePair<string, byte[]?>> headers, Struct? key)
    {
        var other = HeaderOf(headers, ChangeReader.OldKeyHeader) ?? HeaderOf(headers, ChangeReader.NewKeyHeader);
        if (other is null || key is null)
            return null;
        return (HasSchema(other) ? _keys.Read(other).Value : _keys.ReadLiteral(new("key", key.Schema), other)).Struct;
    }
}
