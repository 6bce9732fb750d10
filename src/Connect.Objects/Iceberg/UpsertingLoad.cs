using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Loads a table whose columns or key do not follow from its source's definition, as for documents. It upserts each
/// row, in several commits, and then deletes the other rows.
/// </summary>
internal sealed class UpsertingLoad : ITableLoad
{
    private readonly DigestStore _digests = RowIndex.NewStoreForWriter();
    private readonly CopiedKeys _copied = new();
    private readonly TableWriter _writer;
    private long _bytes;

    public UpsertingLoad(
        string name, Table? stored, RestCatalog catalog, TableSettings settings, SinkContext context) =>
        _writer = new TableWriter(name, stored, catalog, settings, context) { Digests = _digests, Copied = _copied };

    public required SinkTable Source { get; init; }

    /// <inheritdoc cref="LoadOrder.KeepsRows"/>
    public bool KeepsRows { get; init; }

    public bool WritesInPlace => true;

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        foreach (var record in rows.Records)
        {
            try
            {
                await _writer.AddAsync(record, isNumbered: false, cancellation);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                await rows.RejectAsync(record, (e as FieldException)?.Field, e.Message);
            }
            _bytes += record.Raw.OwnLength;
        }
        if (_bytes < ReplacingLoad.MaxBufferBytes)
            return;
        await _writer.CommitAsync(maintains: false, cancellation);
        _bytes = 0;
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await (KeepsRows ? _writer.CommitAsync(maintains: false, cancellation)
            : _writer.SweepAsync(_copied, Source.Partition.Topic, cancellation));
        await DisposeAsync();
    }

    public Task SwapAsync(CancellationToken cancellation) => Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        _copied.Dispose();
        _digests.Dispose();
        return ValueTask.CompletedTask;
    }
}
