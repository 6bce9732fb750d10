using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Writes a table's rows to new files. One commit then replaces the table's files, its schema and its offset, unless
/// another task has changed that offset meanwhile.
/// </summary>
/// <param name="stored">The table when the load began.</param>
/// <param name="shape">The same with the columns of the new rows.</param>
internal sealed class ReplacingLoad(Table stored, Table shape, RestCatalog catalog, TableSettings settings) : ITableLoad
{
    /// <summary>The memory of the rows in one file. Writing or reading the file takes several times that.</summary>
    public const int MaxBufferBytes = 24 << 20;
    private const int MaxAttempts = 10, BytesPerCell = 64;

    private readonly List<ContentFile> _written = [];
    private List<Value> _rows = [];
    private long _bytes;
    private bool _mayBeCommitted;

    public required SinkTable Source { get; init; }

    public required LoadOrder Order { get; init; }

    public bool TakesSmallBatches => true;

    private string OffsetKey => TableOffsets.KeyOf(settings.Connector, Source.Partition);

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        foreach (var record in rows.Records)
        {
            try
            {
                _rows.Add(Value.OfItems(settings.Cells.Row(shape.Root, record.Row!, keepsUnchanged: false)));
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                await rows.RejectAsync(record, (e as FieldException)?.Field, e.Message);
            }
            _bytes += record.Raw.OwnLength + (BytesPerCell * shape.Root.Children.Length);
        }
        if (_bytes >= MaxBufferBytes)
            await CompleteAsync(cancellation);
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        if (_rows.Count == 0)
            return;

        // The credentials that come with a table expire.
        using var files = new TableFiles(catalog, await ReloadAsync(cancellation));
        _written.AddRange(await new Snapshot(shape, files, cancellation).WriteDataAsync(shape, _rows));
        (_rows, _bytes) = ([], 0);
    }

    public async Task SwapAsync(CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var current = await ReloadAsync(cancellation);
            using var files = new TableFiles(catalog, current);
            var next = current.With(shape.Root, shape.IdentifierNames);
            var changes = SnapshotChanges.OfRows(kept: null, _written, deletes: []) with
            {
                Removed = (await TableContent.ReadAsync(current, files, cancellation)).Removable,
                Properties = new() { [OffsetKey] = TableOffsets.TextOf(Order.Version + 1, time: 0) },
                Requirements = Evolution.Requirements(current),
                Updates = Evolution.Updates(current, next),
            };
            _mayBeCommitted = true;
            if (!await new Snapshot(next, files, cancellation).CommitAsync(catalog, changes))
                continue;

            // A renamed table that keeps its name in the target has another topic.
            if (TableOffsets.KeysOf(settings.Connector, current).Where(key => key != OffsetKey).ToList() is [_, ..] old)
                await catalog.RemovePropertiesAsync(stored.Name, old, cancellation);
            return;
        }
        throw new SinkUnavailableException($"other commits to table {stored.Name} have won {MaxAttempts} times");
    }

    public ValueTask DisposeAsync() => _mayBeCommitted ? default : new(Closing.WithoutWaitAsync(async () =>
    {
        using var files = new TableFiles(catalog, stored);
        await files.DeleteAsync(_written.Select(file => file.Path), CancellationToken.None);
    }));

    private async Task<Table> ReloadAsync(CancellationToken cancellation) =>
        await catalog.LoadAsync(stored.Name, stored.Branch, cancellation) is { } current && current.Uuid == stored.Uuid
        && current.HasShapeOf(stored) && current.LastColumnId == stored.LastColumnId
        && current.Properties.GetValueOrDefault(OffsetKey) == stored.Properties.GetValueOrDefault(OffsetKey)
            ? current : throw new SinkUnavailableException($"another writer has changed table {stored.Name}");
}
