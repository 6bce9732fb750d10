using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>Fills a table with large inserts. One is sent while the next is encoded.</summary>
internal sealed class TableLoad(Session session, TableDdl ddl, string name, Func<CancellationToken, Task> swap)
    : ITableLoad
{
    /// <summary>A little below a power of two, so that the last row seldom doubles the buffer.</summary>
    private const int InsertBytes = 7 << 20;

    private Buffers? _buffers;

    /// <summary>A schema for whose fields the table has columns.</summary>
    private Schema? _declared;
    private Task _sending = Task.CompletedTask;

    public bool TakesSmallBatches => true;

    public required bool WritesInPlace { get; init; }

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        if (rows.Records.Count == 0)
            return;
        var buffers = await BuffersForAsync(rows.Records, cancellation);
        var (encoder, cells) = (buffers.Encoder, buffers.Encoder.NewCells());
        foreach (var record in rows.Records)
        {
            encoder.Clear();
            encoder.Encode(record, RowEncoder.RowOf(record), null, cells);
            encoder.Stamp(cells, Versions.OfRow(record.Version), isDeleted: false);
            buffers.Filling.Add(cells);
            if (buffers.Filling.Bytes < InsertBytes)
                continue;
            await _sending;
            _sending = buffers.Filling.SendAsync(cancellation);
            _buffers = buffers = buffers with { Filling = buffers.Spare, Spare = buffers.Filling };
        }
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await _sending;
        if (_buffers is not null)
            await _buffers.Filling.SendAsync(cancellation);
        _buffers = null;
    }

    public Task SwapAsync(CancellationToken cancellation) => swap(cancellation);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Documents may bring new columns at any time.</summary>
    private async Task<Buffers> BuffersForAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (_buffers is not null && records.All(record => ReferenceEquals(record.Row?.Schema, _declared)))
            return _buffers;
        _declared = records[^1].Row?.Schema is { Fields: { } fields, IsInferred: false } row
            && !fields.Any(field => field.Schema.IsInferred) ? row : null;
        var key = session.Settings.KeyOf(records[0]);
        var columns = SourceColumn.AllOf(records, record => record.Row, key);
        if (_buffers is { Encoder.Table: var known } && columns.TrueForAll(it => known.Find(it.Name) is not null))
            return _buffers;
        await CompleteAsync(cancellation);
        var table = await ddl.PrepareAsync(name, columns, key, cancellation);
        return _buffers = new Buffers(new(table, key, session.Settings), new(session, table), new(session, table));
    }

    private sealed record Buffers(RowEncoder Encoder, Inserts Filling, Inserts Spare);
}
