using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Topics.Formats;

/// <summary>
/// Writes the rows of one read of a copy in <see cref="JsonFormat"/>, directly from their cells. Their events differ
/// only in the key and the row, so the rest comes from the event of the first. No I/O; owned by one task.
/// </summary>
internal sealed class CopiedJson
{
    private readonly StoredRow _first;
    private readonly Columns _key, _row;
    private readonly byte[] _beforeRow, _afterRow;
    private readonly JsonOutput _output = new(), _payload = new();

    private CopiedJson(StoredRow first, Schema key, Schema row, ReadOnlySpan<byte> value)
    {
        var written = JsonMembers.Find(value, "after"u8);
        value.Overlaps(written, out var at);
        (_first, _key, _row) = (first, new Columns(key), new Columns(row));
        (_beforeRow, _afterRow) = (value[..at].ToArray(), value[(at + written.Length)..].ToArray());
    }

    /// <summary>Returns null if the row is no usual one of a table with a key.</summary>
    /// <param name="copied">The row as the source has given it.</param>
    /// <param name="marked">The same with the snapshot marker that its event gets.</param>
    public static CopiedJson? Like(ChangeEntry copied, ChangeEntry marked, EventFormat format)
    {
        if (format is not JsonFormat || copied.Row is not { Operation: 'r', Key.IsEmpty: false } first
            || first.Headers.Any(it => it.Key is ChangeReader.VerbatimHeader or ChangeReader.UnchangedHeader)
            || format.KeySchemaOf(marked.Record) is not { Fields: not null } key
            || format.RowSchemaOf(marked.Record) is not { Fields: not null } row)
            return null;
        return new CopiedJson(first, key, row, format.Encode(copied.Topic, marked.Record).Value);
    }

    /// <summary>Returns null for a row that needs more than its cells. The result is valid until the next call.
    /// </summary>
    public SourceRecord? Encode(string topic, ChangeEntry copied)
    {
        // The rows without notes on their values share one list of headers.
        if (copied.Row is not { Operation: 'r', Key.IsEmpty: false } row
            || !ReferenceEquals(row.Definition, _first.Definition) || !ReferenceEquals(row.Headers, _first.Headers))
            return null;
        _output.Clear();
        Write(row.Key, _key);
        var keyLength = _output.Length;
        _output.Raw(_beforeRow);
        Write(row.After, _row);
        _output.Raw(_afterRow);
        var both = _output.Since(0);
        return new SourceRecord(topic, both[..keyLength], both[keyLength..], row.Headers);
    }

    private void Write(ReadOnlyMemory<byte> cells, Columns columns)
    {
        _output.Raw((byte)'{');
        for (var i = 0; i < columns.Schemas.Length; i++)
        {
            _output.Raw(columns.Labels[i]);
            if (columns.AreAsInPayload[i])
            {
                CellValues.WriteJson(Cell.Take(ref cells), columns.Schemas[i], _output);
                continue;
            }
            _payload.Clear();
            CellValues.WriteJson(Cell.Take(ref cells), columns.Schemas[i], _payload);
            PlainJson.WritePayload(columns.Schemas[i], _payload.Written, _output);
        }
        _output.Raw((byte)'}');
    }

    private sealed class Columns(Schema owner)
    {
        public byte[][] Labels { get; } = owner.Labels;

        public Schema[] Schemas { get; } = [.. (owner.Fields ?? []).Select(it => it.Schema)];

        public bool[] AreAsInPayload { get; } =
            [.. (owner.Fields ?? []).Select(it => PlainJson.IsAsInPayload(it.Schema))];
    }
}
