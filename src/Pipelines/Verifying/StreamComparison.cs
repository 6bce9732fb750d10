using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Io;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Compares a stream's topics with a view of its source, and publishes nothing. Single use. Invariants:
/// 1. The view has every change of the records that were written before it was opened.
/// 2. The rows of later records are not judged. The view is closed before those are awaited.
/// </summary>
/// <param name="writer">See <see cref="ReaderConfigs.TopicsConfigAsync"/>.</param>
internal sealed class StreamComparison(VerificationPass pass, ConnectorConfig writer) : IDisposable
{
    private readonly DigestStore _digests = new();
    private readonly RequestRouter _router =
        new(writer.ClientSettings(writer.BootstrapServers ?? pass.Connectors.BootstrapServers));

    /// <summary>The topics as they were before the view, by the tables' full names.</summary>
    private readonly Dictionary<string, (string Name, Dictionary<int, OffsetRange> Ranges)> _topics = [];

    /// <param name="followed">The stream's tables, with the topics that they have kept.</param>
    /// <param name="tables">The full names of those to compare.</param>
    public async Task RunAsync(
        IEnumerable<PipelineTable> followed, HashSet<string> tables, CancellationToken cancellation)
    {
        var announced = await AnnouncedAsync(cancellation);
        foreach (var table in followed.Where(it => tables.Contains(it.Name)))
        {
            if (table.Topic is { } topic && await _router.RangesAsync(topic, cancellation) is { } ranges)
                _topics[table.Name] = (topic, ranges);
        }
        var compared = await CompareWithViewAsync(tables, announced, cancellation);
        await pass.CatchUpWithMigrationsAsync(cancellation);
        var announcedNow = await AnnouncedAsync(cancellation);
        foreach (var (table, rows) in compared)
        {
            var (topic, earlier) = _topics[table];
            var now = await _router.RangesAsync(topic, cancellation) ?? [];
            var later = now.ToDictionary(
                it => it.Key, it => it.Value with { Next = earlier.GetValueOrDefault(it.Key).End ?? 0 });
            await ReadAsync(topic, later, rows.AddLater, cancellation);
            rows.IsMigrating = !MissedNamesOf(announced[table]).SequenceEqual(MissedNamesOf(announcedNow[table]));
            rows.Report(pass.ResultOf(table));
        }
    }

    public void Dispose()
    {
        _router.Dispose();
        _digests.Dispose();
    }

    private static IEnumerable<string> MissedNamesOf(IEnumerable<ColumnOrigin> origins) =>
        origins.Where(it => it.IsMissedByName).SelectMany(it => it.Names).Order(StringComparer.Ordinal);

    /// <summary>Reads each table's <see cref="TopicRoute.Announced"/>.</summary>
    private async Task<ILookup<string, ColumnOrigin>> AnnouncedAsync(CancellationToken cancellation)
    {
        var stored = await StoredTopics.ReadAsync(pass.Connectors.Plugins, writer, _router, cancellation);
        return (stored?.Routes ?? []).SelectMany(it => it.Value.Announced, (route, origin) => (route.Key, origin))
            .ToLookup(it => it.Key, it => it.origin);
    }

    private async Task<Dictionary<string, ComparedRows>> CompareWithViewAsync(
        HashSet<string> tables, ILookup<string, ColumnOrigin> announced, CancellationToken cancellation)
    {
        var format = RowTopics.FormatOf(writer);
        var compared = new Dictionary<string, ComparedRows>();
        await using var view = await pass.Source.CopySourceOf(pass.Capture, _ => { })
            .OpenViewAsync(1, pass.Position?.Source, cancellation);
        List<ViewTable> chosen = [.. view.Tables.Where(table => tables.Contains(table.Names.FullName))];
        var planned = new PlannedRows(pass);
        foreach (var source in await view.DescribeAsync(chosen, cancellation))
        {
            var described = pass.Plan.Pseudonyms.Apply(source);
            var name = described.Table.Names.FullName;
            if (described.Creation?.Table.IsUnlogged == true)
            {
                pass.Notes.Add($"{name}: it is unlogged, so it has no events");
                continue;
            }
            if (!_topics.TryGetValue(name, out var topic))
            {
                pass.ResultOf(name).AddProblem($"{name}: it has no topic");
                continue;
            }
            var rows = compared[name] = new ComparedRows(format, topic.Name, described.Row, _digests)
            {
                Announced = [.. announced[name]],
            };
            await ReadAsync(topic.Name, topic.Ranges, rows.AddPublished, cancellation);
            await foreach (var batch in view.ReadAsync(described.Table, null, cancellation))
            {
                foreach (var row in batch)
                    rows.AddOfTable(planned.Shown(row));
            }
        }
        return compared;
    }

    private async Task ReadAsync(
        string topic, Dictionary<int, OffsetRange> ranges, Action<ReadRecord> take, CancellationToken cancellation)
    {
        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadCommitted);
        fetches.Add(topic, ranges);
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var record in fetched.SelectMany(data => data.Records))
                take(record);
        }
    }
}
