using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Copying;

/// <summary>A few rows of a table: some as events, and the others as only the rows that their events would have.
/// </summary>
internal sealed record RowBatch(IReadOnlyList<ChangeEntry> Events, List<BareRow> Rows);

/// <param name="Json">The text that the values were read from.</param>
internal readonly record struct BareRow(Struct Row, ReadOnlyMemory<byte> Json);

/// <summary>
/// Spares a copy the envelopes of its rows, which cost more than the rows and are all alike. The first row remains an
/// event, and so does each row that its event would say more about. Owned by one task.
/// </summary>
internal sealed class BareRows(TableSchema schema, SnapshotEvents events)
{
    /// <summary>So few rows are written before a garbage collection has to move them.</summary>
    private const int MaxRows = 1000, MaxBytes = 1 << 20;

    private readonly JsonOutput _output = new();
    private readonly JsonRecords _reader = new(withSchemas: true, replaceNull: false);
    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(
        $$"""{"schema":{{schema.ValueSchema.Fields!.First(field => field.Name == "after").Schema}},"payload":""");

    private readonly bool _hasKeyInRow = schema.KeySchema.Fields is [_, ..] key
        && key.All(field => schema.Columns.Any(column => column.FieldName == field.Name));

    private List<BareRow> _rows = new(MaxRows);
    private long _bytes;
    private bool _hasEvent;

    public bool IsFull => _rows.Count >= MaxRows || _bytes >= MaxBytes || events.IsFull;

    /// <summary>Adds <see cref="SnapshotEvents.Row"/>.</summary>
    public ValueTask AddAsync(CancellationToken cancellation)
    {
        _hasEvent |= !events.IsEmpty;
        if (_hasEvent && _hasKeyInRow && TryRead() is { } row)
        {
            _rows.Add(row);
            _bytes += _output.Length;
            return default;
        }
        return events.AddAsync(cancellation);
    }

    public RowBatch Take()
    {
        var batch = new RowBatch(events.Take(), _rows);
        (_rows, _bytes) = (new(MaxRows), 0);
        return batch;
    }

    private BareRow? TryRead()
    {
        try
        {
            _output.Clear();
            schema.WriteRow(events.Row, BeforeKind.None, null, _output);
            _output.Raw((byte)'}');
            if (_output.IsInexact || _output.UnmappedByte is not null)
                return null;
            ReadOnlyMemory<byte> json = _output.ToArray();
            return new BareRow(_reader.Read(_prefix, json).Value.Struct!, json[..^1]);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null; // The event reports it, or has a schema that fits.
        }
    }
}
