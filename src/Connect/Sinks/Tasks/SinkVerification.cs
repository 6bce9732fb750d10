using System.Runtime.CompilerServices;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Verifying;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Compares a keyed target with its topics, or with the tables that those come from, while all are live. A first pass
/// finds each key's last record, so that only digests of keys are kept. A second pass compares those records, or a scan
/// the tables' rows, with the target. A key that has changed since is neither right nor wrong. Differences name keys
/// and fields, but no values.
/// </summary>
internal sealed class SinkVerification(
    ISink sink, ISinkReader reader, RequestRouter router, ConnectorConfig config, Action<string> report) : IDisposable
{
    private const sbyte TopicResource = 2;
    private const int MaxIdlePolls = 50;
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);
    private readonly SinkPipeline _pipeline = new(config, _ => { }, sink);
    private readonly RowComparison _rows =
        new(reader, new ChangeReader(config[SinkProperties.Placeholder]));

    private readonly HashSet<string> _withSkippedTombstones = [];
    private long _unreadable;

    /// <summary>After <see cref="CompareUpToAsync"/>: whether each key that the topic has had was compared.</summary>
    public bool HasAllKeys { get; private set; }

    /// <summary>Returns the number of keys that differ plus the number of partitions and tables that are not judged.
    /// </summary>
    /// <param name="sources">The connectors whose tables are compared; none to compare the topics.</param>
    /// <param name="cancellation">Cancels the comparison.</param>
    public async Task<long> RunAsync(IReadOnlyList<ScannedSource> sources, CancellationToken cancellation)
    {
        foreach (var source in sources)
            await source.AwaitTopicsAsync(cancellation);
        var subscription = new Subscription(router, config);
        var partitions = await subscription.PartitionsAsync(cancellation);
        var firsts = await router.AllOffsetsAsync(partitions, OffsetSpec.Earliest, cancellation);
        var ends = await EndsAsync(partitions, sources.Count > 0, cancellation);
        var wrong = await CatchUpAsync(firsts, ends, cancellation);
        var tables = sources.Count > 0 ? [] : await CompactedAsync(partitions, cancellation);
        await FindLastChangesAsync(firsts, ends, tables, cancellation);
        if (_unreadable > 0 && sources.Count == 0)
            report($"{_unreadable} records cannot be converted or have no key, and are not compared");
        foreach (var source in sources)
            await source.ScanAsync(source.Tables, reader, _rows, cancellation);
        var scanned = sources.Count == 0 ? null : sources.SelectMany(source => source.Scanned)
            .Except(sources.SelectMany(source => source.Failed)).ToHashSet();
        for (var pass = 0; _rows.Topics.Values.Any(topic => topic.LastPass >= pass); pass++)
            await CompareAsync(firsts, ends, scanned, pass, cancellation);
        foreach (var topic in _rows.Topics.Values)
        {
            var isWhole = scanned is null || topic.Origins.All(scanned.Contains);
            await _rows.FindExtraRowsAsync(topic, isWhole, cancellation);
        }
        foreach (var source in sources)
            await source.AwaitTopicsAsync(cancellation);
        var now = await EndsAsync(await subscription.PartitionsAsync(cancellation), sources.Count > 0, cancellation);
        var compared = now.Keys.ToDictionary(id => id, id => ends.GetValueOrDefault(id));
        await foreach (var (record, key) in ChangesAsync(compared, now, cancellation))
            _rows.Changed(record.Topic, key);
        await _rows.SettleAsync(isOfSource: scanned is not null, cancellation);
        if (_rows.Topics.Count == 0)
            report(scanned is null ? "the topics have no records to compare" : "the tables have no rows to compare");
        return wrong + ReportTopicsWithoutTable(sources) + sources.Sum(source => source.Unjudged)
            + _rows.Topics.Values.Sum(topic => Report(topic, isOfSource: scanned is not null));
    }

    /// <summary>Compares one topic up to the offsets at which the sink stands still.</summary>
    /// <param name="differing">Receives the rows that differ, in chunks.</param>
    public async Task<IReadOnlyCollection<ComparedTopic>> CompareUpToAsync(
        Dictionary<TopicPartition, long> ends, Func<List<ExpectedRow>, Task> differing, CancellationToken cancellation)
    {
        var firsts = await router.AllOffsetsAsync(ends.Keys, OffsetSpec.Earliest, cancellation);
        _rows.Differing = differing;
        if (config[SinkProperties.Transforms] is [])
            _rows.Of(ends.Keys.First().Topic);
        await FindLastChangesAsync(firsts, ends, tables: [], cancellation);
        for (var pass = 0; _rows.Topics.Values.Any(topic => topic.LastPass >= pass); pass++)
            await CompareAsync(firsts, ends, scanned: null, pass, cancellation);
        foreach (var topic in _rows.Topics.Values)
        {
            topic.ExtraRows.MaxNamed = Comparison.MaxNamed;
            await _rows.FindExtraRowsAsync(topic, isWhole: true, cancellation);
        }

        await _rows.SettleAsync(isOfSource: false, cancellation);

        // A scan passes over records that expire meanwhile. A compacted topic may have had a retention, or a trim.
        var starts = await router.AllOffsetsAsync(ends.Keys, OffsetSpec.Earliest, cancellation);
        HasAllKeys = _unreadable == 0 && starts.Values.All(start => start == 0);
        return _rows.Topics.Values;
    }

    public void Dispose() => _rows.Dispose();

    /// <summary>
    /// Waits while the sink makes progress. The ends that it does not reach are lowered and reported.
    /// </summary>
    private async Task<long> CatchUpAsync(
        Dictionary<TopicPartition, long> firsts, Dictionary<TopicPartition, long> ends, CancellationToken cancellation)
    {
        for (var (idle, before) = (0, 0L); ; await Task.Delay(Poll, cancellation))
        {
            var committed = await new GroupOffsets(router, config.GroupId).FetchAsync(cancellation);
            var lags = ends.ToDictionary(end => end.Key,
                end => end.Value - Math.Max(firsts[end.Key], committed.GetValueOrDefault(end.Key).Offset))
                .Where(lag => lag.Value > 0).ToList();
            var total = lags.Sum(lag => lag.Value);
            (idle, before) = (total == before ? idle + 1 : 0, total);
            if (total > 0 && idle < MaxIdlePolls)
                continue;
            foreach (var (id, lag) in lags)
            {
                report($"{id}: the sink has not written the last {lag} offsets, and makes no progress");
                ends[id] -= lag;
            }
            return lags.Count;
        }
    }

    /// <param name="tables">The topics that hold one row for each record key, as those of SQL's views do.</param>
    private async Task FindLastChangesAsync(Dictionary<TopicPartition, long> firsts,
        Dictionary<TopicPartition, long> ends, HashSet<string> tables, CancellationToken cancellation)
    {
        await foreach (var (record, key) in ChangesAsync(firsts, ends, cancellation))
        {
            // The rows behind change events are those of a database, with which --source compares.
            if (key is null || record.Operation is not null || record.Source is not null)
                tables.Remove(record.Partition.Topic);
            var leavesRow = key is not null && reader.LeavesRow(record);
            _rows.Of(record.Topic).Apply(record, key, leavesRow, isOfTable: tables.Contains(record.Partition.Topic));
        }
        foreach (var name in _withSkippedTombstones.Intersect(tables))
            report($"note: {name}: the sink skips tombstones, so the target may keep rows that the topic has deleted");
        tables.ExceptWith(_withSkippedTombstones);
        foreach (var topic in _rows.Topics.Values.Where(topic => topic.Origins.All(tables.Contains)))
            topic.ExpectRows();
    }

    private async Task<HashSet<string>> CompactedAsync(List<TopicPartition> partitions, CancellationToken cancellation)
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. partitions.Select(id => id.Topic).Distinct().Select(name =>
                    new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = TopicResource,
                        ResourceName = name,
                        ConfigurationKeys = ["cleanup.policy"],
                    }),
            ],
        };
        var response = await router.AnyAsync(
            new Request<DescribeConfigsResponse>(ApiKey.DescribeConfigs, request, 4, _ => ErrorCode.None),
            cancellation);
        foreach (var denied in response.Results.Where(topic => topic.ErrorCode != ErrorCode.None))
            report($"note: {denied.ResourceName}: rows that share a key in the target are found only with the right "
                + "DescribeConfigs on the topic");
        return
        [
            .. response.Results.Where(topic => topic.Configs.Any(policy => policy.Value == "compact"))
                .Select(topic => topic.ResourceName),
        ];
    }

    /// <summary>Reads the changes with their keys as text. A truncate has none.</summary>
    private async IAsyncEnumerable<(SinkRecord Record, string? Key)> ChangesAsync(Dictionary<TopicPartition, long> from,
        Dictionary<TopicPartition, long> to, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var (id, raw) in router.ScanAsync(
            to.Select(end => (end.Key, from[end.Key], end.Value)), cancellation))
        {
            var item = _pipeline.Convert(id, raw);
            if (item.Record is { Kind: ChangeKind.Truncate })
                yield return (item.Record, null);
            else if (item.Record is not null && _rows.KeyOf(item.Record) is { } key)
                yield return (item.Record, key);
            else if (item.Failure is not null || item.Record?.Kind == ChangeKind.Upsert)
                _unreadable++;
            else if (raw.Value is null)
                _withSkippedTombstones.Add(id.Topic);
        }
    }

    /// <summary>Compares each key's last record. After a scan, only the keys that no table has are left.</summary>
    /// <param name="scanned">The topics of which all tables were scanned; null without a source.</param>
    private async Task CompareAsync(Dictionary<TopicPartition, long> firsts, Dictionary<TopicPartition, long> ends,
        HashSet<string>? scanned, int pass, CancellationToken cancellation)
    {
        await foreach (var (record, key) in ChangesAsync(firsts, ends, cancellation))
        {
            var topic = _rows.Of(record.Topic);
            if (key is null || scanned?.Contains(record.Partition.Topic) == false
                || topic.Last(record, key, pass) is not var (last, change))
                continue;
            var row = new ExpectedRow(last, key, change.HasRow ? () => reader.FieldsOf(last) : null)
            {
                Conflict = change.Rows <= 1 ? null
                    : $"stands for {change.Rows} rows of the topic, and the target can keep only one",
            };
            var isSoftDelete = row.Fields is not null
                && ChangeReader.Read(last.Value).Operation == ChangeOperation.Delete;
            _rows.Add(scanned is null || isSoftDelete ? row
                : row with { Fields = null, IfPresent = Comparison.Extra });
            await _rows.CompareIfFullAsync(cancellation);
        }
        await _rows.CompareAsync(cancellation);
        foreach (var topic in _rows.Topics.Values)
            topic.EndPass();
    }

    /// <summary>Returns the last stable offsets.</summary>
    /// <param name="partitions">The sink's partitions.</param>
    /// <param name="awaitsCommits">A source's position can be visible before its transaction's records are.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    private async Task<Dictionary<TopicPartition, long>> EndsAsync(
        List<TopicPartition> partitions, bool awaitsCommits, CancellationToken cancellation)
    {
        var written = awaitsCommits ? await router.AllOffsetsAsync(partitions, OffsetSpec.Latest, cancellation) : [];
        for (var polls = 0; ; polls++, await Task.Delay(Poll, cancellation))
        {
            var stable = await router.AllOffsetsAsync(partitions, OffsetSpec.LastStable, cancellation);
            if (polls == MaxIdlePolls || written.All(end => stable[end.Key] >= end.Value))
                return stable;
        }
    }

    private int ReportTopicsWithoutTable(IReadOnlyList<ScannedSource> sources)
    {
        // A sink that follows migrations has renamed or dropped the table of such a topic.
        if (sources.Count == 0 || sink.FollowsMigrations(config))
            return 0;
        List<string> topics = [.. _rows.Topics.Values.SelectMany(topic => topic.Origins)
            .Except(sources.SelectMany(source => source.Scanned.Concat(source.Failed)))];
        foreach (var topic in topics)
            report($"{topic}: not compared: it comes from no table of connector "
                + string.Join(" or ", sources.Select(source => source.Name)));
        return topics.Count;
    }

    private long Report(ComparedTopic topic, bool isOfSource)
    {
        if (!isOfSource)
            topic.Rows = topic.Keys.Count;
        topic.Lines.ForEach(report);
        report(topic.Summary(isOfSource));
        var tied = isOfSource ? 0 : topic.Keys.Values.Count(last => last.IsTied);
        if (tied > 0)
            report($"{topic.Name}: {tied} keys have last records of the same time in several partitions, so only "
                + "--source can confirm them");
        return topic.Wrong + tied;
    }
}
