using Millrace.Connect.Cdc;
using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Schemas.Changes;

namespace Millrace.Pipelines.Selftests;

/// <summary>Compares a sample table with its copy as <c>verify</c> does, on a connection of its own.</summary>
internal sealed class SampleCheck(ScratchPlace place)
{
    private const int MaxLines = 4;

    public static string Describe(TableResult result) =>
        string.Join("; ", result.Lines.Take(MaxLines).Append(result.Summary(isOfSource: true)));

    public async Task RequireEqualAsync(SampleTable table, CancellationToken cancellation)
    {
        var result = await CompareAsync(table, cancellation);
        SelftestException.Require(result.Wrong == 0, Describe(result));
    }

    /// <param name="unsent">Further columns of the source, whose values are all null.</param>
    public async Task<TableResult> CompareAsync(
        SampleTable table, CancellationToken cancellation, params string[] unsent)
    {
        var config = place.Context.Config;
        await using var stored = await SinkPlugin.OpenReaderAsync(place.Sink, config, cancellation);
        var reader = CurrentRows.Of(stored, [table.Described], place.ModeOf, place.NewRecords());
        using var rows = new RowComparison(reader, new ChangeReader(config[SinkProperties.Placeholder]));
        var topic = rows.Of(place.NewRecords().RoutedTopicOf(table.Names));
        var absent = table.FormerColumns.Select(name => new ExpectedField(name, null, default));
        foreach (var record in await RecordsAsync(table, table.Rows, cancellation))
            Expect(record, () => reader.FieldsOf(record).Concat(absent));
        foreach (var record in await RecordsAsync(table, table.Removed, cancellation))
            Expect(record, fields: null);
        topic.Rows = table.Count;
        await rows.CompareAsync(cancellation);
        await rows.FindMissingColumnsAsync(
            topic, [.. table.Definition.Columns.Select(it => it.Name), .. unsent], cancellation);
        await rows.FindExtraRowsAsync(topic, isWhole: true, cancellation);
        await rows.SettleAsync(isOfSource: true, cancellation);
        return topic;

        void Expect(SinkRecord record, Func<IEnumerable<ExpectedField>>? fields)
        {
            var key = rows.KeyOf(record) ?? throw new SelftestException("the target's reader finds no key in a row");
            topic.Scanned.Set(DigestStore.DigestOf(key));
            rows.Add(new ExpectedRow(record, key, fields) { IfPresent = Comparison.Extra });
        }
    }

    /// <summary>A table without a key has its rows looked up by all of their values.</summary>
    public async Task RequireSameRowsAsync(SampleTable table, CancellationToken cancellation)
    {
        await using var reader = await SinkPlugin.OpenReaderAsync(place.Sink, place.Context.Config, cancellation);
        var records = await RecordsAsync(table, table.Rows, cancellation);
        var found = (await reader.ReadAsync(records, cancellation)).Count(row => row is not null);
        var count = await reader.CountAsync(records[0].Topic, cancellation);
        SelftestException.Require(found == table.Count && count == found,
            $"the target has {count} rows, and among them {found} of the source's {table.Count}");
    }

    private async Task<List<SinkRecord>> RecordsAsync(
        SampleTable table, IEnumerable<RowChange> rows, CancellationToken cancellation)
    {
        var records = place.NewRecords();
        return [.. (await table.EventsOfAsync(rows, cancellation))
            .Select(entry => records.Require(table.Names, entry)).OfType<SinkRecord>()];
    }
}
