using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>A table without a key has no chunks, so the stream waits while it is read.</summary>
internal sealed class WholeTable(CaptureContext context, ISourceDatabase database, StreamHead head, SourceTable table,
    TableSnapshot read, LogPosition opened) : Chunk(read, opened)
{
    private readonly TableSnapshot _read = read;

    public override async Task<bool> TryPublishAsync(SourcePosition position, CancellationToken cancellation)
    {
        await (_read.IsRequired ? SnapshotAsync(cancellation) : ScanAsync(position, cancellation));
        return true;
    }

    /// <summary>Rows that the topic lacks are read as in an initial snapshot, which fails if the table changes.
    /// </summary>
    private async Task SnapshotAsync(CancellationToken cancellation)
    {
        await using var view = await database.OpenViewAsync(
            context.Config[SnapshotProperties.MaxThreads], head.Offset.Log, cancellation);
        await KeyRanges.RunAsync(
            context, view, head.Offset, [(table, new TableSnapshot(_read.Table, _read.Signal))], cancellation);
    }

    private async Task ScanAsync(SourcePosition position, CancellationToken cancellation)
    {
        var publisher =
            context.NewPublisher(context.Kind.NewSourceBlock(context.Config, head.Offset.Log), context.Writer);
        var row = new RowChange { Operation = Operation.Read };
        await using var reader =
            await database.ReadAsync(new TableQuery(table) { Filter = _read.Filter }, head.Offset.Log, cancellation);
        for (; await reader.ReadAsync(row.After, cancellation); Count++)
            await publisher.PublishAsync(reader.Schema, row, position, cancellation);
    }
}
