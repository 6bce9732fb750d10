using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Changes;

namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Scans the source's tables, and reads each row back through the sink. The journal says which keys change meanwhile.
/// It is trimmed behind the target, so it is read during the scans. Single use.
/// </summary>
/// <param name="described">At least the tables that have a mode.</param>
internal sealed class TargetRows(VerificationPass pass, IReadOnlyList<DescribedTable> described)
{
    private readonly PlannedRows _planned = new(pass);

    public async Task CompareAsync(List<JournalTable> tables, CancellationToken cancellation)
    {
        var servers = pass.Connectors.BootstrapServers;
        await using var stored = await SinkPlugin.OpenReaderAsync(pass.Sink, pass.Config, cancellation);
        var reader = _planned.Around(stored, described);
        using var digests = (reader as StoreRows)?.Digests;
        await using var source = new ScannedSource(
            VerifiedSource.Of(pass.Connectors, pass.Capture), pass.Sink, pass.Config, servers, pass.Notes.Add);
        await source.OpenAsync(tables.ConvertAll(table => table.FullName), cancellation);
        using var rows = new RowComparison(reader, new ChangeReader(pass.Config[SinkProperties.Placeholder]));

        // A table that is empty in the source has no record that would lead the reader to it.
        foreach (var names in tables)
            (stored as ITableCounter)?.Include(names, _planned.Records.RoutedTopicOf(names));

        // Without checksums the pass has just caught up, and each wait may take a whole interval between commits.
        if (pass.Sink is IChecksumTarget)
            await pass.CatchUpAsync(cancellation);
        pass.ReadPosition();
        await using (var changes = new JournalChanges(pass, _planned, reader, rows))
        {
            rows.Pause = async () =>
            {
                await pass.RestAsync(cancellation);
                await changes.ReadAsync(until: 0, cancellation);
            };
            foreach (var table in tables)
                await ScanAsync(table, source, reader, rows, cancellation);
            await changes.ExplainAsync(cancellation);
        }
        await rows.SettleAsync(isOfSource: true, cancellation);

        // A transform may route rows by their values.
        foreach (var other in rows.Topics.Values.Except(pass.Tables.Values).Where(it => it.Rows > 0).ToList())
            pass.Tables.TryAdd(other.Name, other);
    }

    private async Task ScanAsync(JournalTable table, ScannedSource source, ISinkReader reader, RowComparison rows,
        CancellationToken cancellation)
    {
        var result = rows.Of(_planned.Records.RoutedTopicOf(table));
        var unjudged = source.Unjudged;
        _planned.Select(source, table, isCompared: () => true);
        await source.ScanAsync([table.FullName], reader, rows, cancellation);
        await rows.FindMissingColumnsAsync(result, source.Fields, cancellation);
        result.ExtraRows.AlwaysLists = true;
        await rows.FindExtraRowsAsync(result, isWhole: source.Unjudged == unjudged, cancellation);
        result.Scanned.Clear();
        result.Problems += source.Unjudged - unjudged;

        // What checksums have found is kept, because they also compare definitions and converted columns.
        var earlier = pass.ResultOf(table.FullName);
        result.Lines.InsertRange(0, earlier.Lines);
        result.Problems += earlier.Wrong;
        result.Mismatches += earlier.Different - earlier.Surplus + earlier.Mismatches;
        pass.Tables[table.FullName] = result;
    }
}
