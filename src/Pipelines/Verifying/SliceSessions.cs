using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Pipelines.Verifying;

/// <summary>Describes some tables, and keeps open the one reader that the last slice has needed. Owned by one task.
/// </summary>
/// <param name="tables">The full names of the tables that will be read.</param>
internal sealed class SliceSessions(VerificationPass pass, IReadOnlyList<string> tables) : IAsyncDisposable
{
    private Dictionary<string, DescribedTable>? _described;
    private List<JournalTable> _all = [];
    private ISliceReader? _reader;

    public async Task<Slice> ReadAsync(string name, SliceStart start, CancellationToken cancellation)
    {
        _described ??= await DescribeAsync(cancellation);
        if (!_described.TryGetValue(name, out var table))
            return Slice.Skipped("the source no longer has it");
        if (table.Creation?.Table.IsUnlogged == true)
            return Slice.Skipped("it is unlogged");
        var checksums = start.Stage == SliceStage.Rows ? null : ChecksumsOf(table);
        if (_reader is null || (_reader is RowSlices) != (checksums is null))
        {
            await CloseReaderAsync();
            _reader = checksums?.NewSliceReader(pass) ?? new RowSlices(pass, _described, _all);
            await _reader.OpenAsync(cancellation);
        }
        return await _reader.ReadAsync(table, start, cancellation);
    }

    /// <summary>A later slice describes the tables and connects again.</summary>
    public ValueTask DisposeAsync()
    {
        _described = null;
        return CloseReaderAsync();
    }

    /// <summary>Checksums know nothing of a mode, or of a transform that changes values.</summary>
    private IChecksumTarget? ChecksumsOf(DescribedTable table) =>
        pass.Sink is IChecksumTarget target && table.Creation is { IsOutline: false }
        && target.HasChecksums(pass.Config) && pass.Plan.Of(table).AllowsChecksums
        && SinkPipeline.OnlyRoutes(pass.Config) && SinkPipeline.OnlyRoutes(pass.Capture) ? target : null;

    private ValueTask CloseReaderAsync()
    {
        pass.Scanner = null;
        return Interlocked.Exchange(ref _reader, null)?.DisposeAsync() ?? default;
    }

    private async Task<Dictionary<string, DescribedTable>> DescribeAsync(CancellationToken cancellation)
    {
        pass.ReadPosition();
        await using var view = await pass.Source.CopySourceOf(pass.Capture, _ => { })
            .OpenViewAsync(0, pass.Position?.Source, cancellation);
        _all = [.. view.Tables.Select(table => table.Names)];
        var described = await view.DescribeAsync(
            [.. view.Tables.IntersectBy(tables, table => table.Names.FullName)], cancellation);
        return (await pass.ShowAsync(described, cancellation)).ToDictionary(table => table.Table.Names.FullName);
    }
}
