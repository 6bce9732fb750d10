using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Passes the text of PostgreSQL's COPY from the source to the target. Immutable.</summary>
internal sealed class UnparsedCopy(IRawCopyView view, PairedTable table, ICopyProgress progress)
{
    /// <summary>Returns null unless the target is certain to read each value as the source has it.</summary>
    public static UnparsedCopy? Of(PairedTable? table, CopyOrder order) =>
        table is { HasSameTypes: true, Copy.TakesCopy: true } && order.View is IRawCopyView view
        && view.CanCopy(table.Original) ? new(view, table, order.Progress) : null;

    /// <summary>Returns the number of rows; null, with nothing loaded, if the target refuses one.</summary>
    public async Task<long?> TryLoadAsync(
        PostgresDatabase database, string? condition, OffsetUpdate fence, CancellationToken cancellation)
    {
        var columns = table.Columns.Select(column => column.Target).ToList();
        var rows = 0L;
        await database.BeginAsync(cancellation);
        try
        {
            await database.CopyAsync(table.Copy.Name, columns, CountedAsync(cancellation), cancellation);
        }
        catch (ConnectorException e) when (database.IsAboutValues(e))
        {
            await database.AbortAsync(cancellation);
            return null;
        }
        await database.CommitAsync([], fence, cancellation);
        await database.EndAsync(cancellation);
        return rows;

        async IAsyncEnumerable<ReadOnlyMemory<byte>> CountedAsync([EnumeratorCancellation] CancellationToken token)
        {
            var names = table.Columns.Select(column => column.Source.Name).ToList();
            await foreach (var block in view.CopyAsync(table.Original, names, condition, token))
            {
                var lines = block.Span.Count((byte)'\n');
                yield return block;
                rows += lines;
                progress.Advance(table.Original.Names.FullName, lines);
            }
        }
    }
}
