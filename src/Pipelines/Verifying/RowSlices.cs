using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Changes;

namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Reads a slice of the source's rows, and each of them back through the sink. A sink can only list a whole table, so
/// the rows that only the target has are found if the table is one slice. Owned by one task.
/// </summary>
/// <param name="tables">The tables that will be read, by their full names.</param>
/// <param name="all">All tables of the pipeline, of which several may share a place in the target.</param>
internal sealed class RowSlices(
    VerificationPass pass, Dictionary<string, DescribedTable> tables, IReadOnlyList<JournalTable> all) : ISliceReader
{
    private readonly PlannedRows _planned = new(pass);
    private readonly ScannedSource _source = new(VerifiedSource.Of(pass.Connectors, pass.Capture), pass.Sink,
        pass.Config, pass.Connectors.BootstrapServers, _ => { });

    private ISinkReader? _reader;

    private ISinkReader Reader => _reader ?? throw new InvalidOperationException("the target is not open");

    private ILookup<string, JournalTable> Places => field ??= all.ToLookup(_planned.Records.RoutedTopicOf);

    public async Task OpenAsync(CancellationToken cancellation)
    {
        _reader = await SinkPlugin.OpenReaderAsync(pass.Sink, pass.Config, cancellation);
        foreach (var names in tables.Values.Select(it => it.Table.Names))
            (_reader as ITableCounter)?.Include(names, _planned.Records.RoutedTopicOf(names));
        _reader = _planned.Around(_reader, tables.Values);
        pass.Scanner = await _source.OpenAsGuestAsync([.. tables.Keys], cancellation);
    }

    public async Task<Slice> ReadAsync(DescribedTable table, SliceStart start, CancellationToken cancellation)
    {
        if (table is { Row: not null, Key.Count: 0 })
            return Slice.Skipped("it has no key");

        // Most slices are equal at once, and need neither a wait nor the journal.
        var slice = await CompareAsync(table.Table.Names, start, followsChanges: false, cancellation);
        return slice.Result is { Differs: false, HasExtraRows: false } ? slice
            : await CompareAsync(table.Table.Names, start, followsChanges: true, cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await using (_reader)
            await _source.DisposeAsync();
    }

    private async Task<Slice> CompareAsync(
        JournalTable table, SliceStart start, bool followsChanges, CancellationToken cancellation)
    {
        using var rows = new RowComparison(Reader, new ChangeReader(pass.Config[SinkProperties.Placeholder]));
        pass.ReadPosition();
        await using var changes = followsChanges ? new JournalChanges(pass, _planned, Reader, rows) : null;
        var result = rows.Of(_planned.Records.RoutedTopicOf(table));
        var unjudged = _source.Unjudged;
        var (after, hasAllRows) = await ScanAsync(table, start, rows, cancellation);
        result.Problems += _source.Unjudged - unjudged;
        if (start.After is null)
            await rows.FindMissingColumnsAsync(result, _source.Fields, cancellation);
        var isWhole = hasAllRows && result.Problems == 0 && _planned.Records.HasOnePlace(table)
            && Places[result.Name].Count() == 1;
        result.ExtraRows.AlwaysLists = true;
        await rows.FindExtraRowsAsync(result, isWhole && !start.IgnoresExtraRows, cancellation);
        await (changes?.ExplainAsync(cancellation) ?? Task.CompletedTask);
        await rows.SettleAsync(isOfSource: true, cancellation);

        // A transform may route rows by their values.
        result.Different = rows.Topics.Values.Sum(topic => topic.Different);
        return new Slice(result, after is null ? null : start with { Stage = SliceStage.Rows, After = after })
        {
            MissesExtraRows = !start.IgnoresExtraRows && !result.ExtraRows.IsSearched,
        };
    }

    /// <summary>The target is read between the source's queries, so that none of those waits for it.</summary>
    private async Task<(IReadOnlyList<string>? After, bool HasAllRows)> ScanAsync(
        JournalTable table, SliceStart start, RowComparison rows, CancellationToken cancellation)
    {
        var (after, isDecided) = (start.After, true);
        var size = Math.Min(start.Rows, RowComparison.ChunkSize);
        _planned.Select(_source, table, isCompared: () =>
        {
            isDecided = false;
            return false;
        });
        _source.Reads = async (scanner, take) =>
        {
            for (var read = 0; read == 0 || (after is not null && read < start.Rows); read += size)
            {
                after = await scanner.ScanAsync(table.FullName, after, size, take, cancellation);
                await rows.CompareAsync(cancellation);
            }
        };
        await _source.ScanAsync([table.FullName], Reader, rows, cancellation);
        return (after, start.After is null && after is null && isDecided);
    }
}
