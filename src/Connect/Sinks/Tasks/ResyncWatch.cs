using System.Globalization;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Refills a keyed target after a pipeline's resync, which sends a topic only the rows that the topic lacks. Owned by
/// one task. Invariants:
/// 1. It deletes nothing.
/// 2. It runs between two writes, once the sink has read the resync's records. It writes no record from before a
/// migration that the sink has applied and that the record could undo.
/// 3. The <see cref="TopicHistory"/> has each topic's last resync that is done, so a sink that was down misses none.
/// </summary>
internal sealed class ResyncWatch(ISink sink, SinkContext context, RequestRouter router)
{
    private const long IntervalMs = 2000;

    /// <summary>A comparison that always times out must not keep the sink from writing changes.</summary>
    private const int MaxAttempts = 3;

    private readonly TopicHistory _history =
        new(router, context.Config, _ => { }, $"/resynced/{context.Config.GroupId}");

    private readonly bool _applies = sink.IsKeyed(context.Config) && !sink.KeysByOffset(context.Config)
        && context.Config[SinkProperties.ReadServers] is var own
        && (own is "" || own == context.WorkerBootstrapServers);

    private readonly long _startedAtMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly Dictionary<string, Resync> _seen = [];
    private long _dueAtMs;
    private int _attempts;

    /// <inheritdoc cref="RestoreWatch.RepairIfDueAsync"/>
    public async Task RefillIfDueAsync(IReadOnlyList<SubscribedTopic> topics, Func<TopicPartition, long?> positionOf,
        Func<Task> confirm, CancellationToken cancellation)
    {
        if (!_applies || Environment.TickCount64 < _dueAtMs || context.Config.Context.Resyncs?.Invoke() is not { } ids)
            return;
        _dueAtMs = Environment.TickCount64 + IntervalMs;
        Dictionary<string, TopicIdentity?>? done = null;

        // A topic with several partitions gets all rows again.
        foreach (var topic in topics.Where(it => it.Count == 1 && ids.ContainsKey(it.Name)))
        {
            var (id, partition) = (ids[topic.Name], new TopicPartition(topic.Name, 0));
            if (positionOf(partition) is not { } position)
                continue;
            if (!_seen.TryGetValue(topic.Name, out var resync) || resync.Id != id)
            {
                var ends = await router.AllOffsetsAsync([partition], OffsetSpec.LastStable, cancellation);
                _seen[topic.Name] = resync = new Resync(id, ends[partition]);
            }
            var willWriteAll = position == 0;
            if (resync.IsDone || (position < resync.End && !willWriteAll))
                continue;
            done ??= await _history.ReadAsync(cancellation);
            if (id > LastOf(done.GetValueOrDefault(topic.Name)))
            {
                if (!willWriteAll)
                {
                    var obstacle = await RefillAsync(new() { [partition] = position }, confirm, cancellation);
                    await ReportAsync(topic.Name, obstacle, cancellation);
                }
                _attempts = 0;
                await _history.WriteAsync(new() { [topic.Name] = new(0, $"{id}", topic.Count) }, cancellation);
            }
            _seen[topic.Name] = resync with { IsDone = true };
        }
    }

    /// <summary>An id is a time. Without a history, each start would otherwise repeat the last refill.</summary>
    private long LastOf(TopicIdentity? done) => !_history.IsKept ? _startedAtMs
        : long.TryParse(done?.Id, CultureInfo.InvariantCulture, out var id) ? id : 0;

    /// <summary>Returns why the target may still lack rows; null if it has all.</summary>
    private async Task<string?> RefillAsync(
        Dictionary<TopicPartition, long> end, Func<Task> confirm, CancellationToken cancellation)
    {
        var mayRetry = ++_attempts < MaxAttempts;
        try
        {
            var firstUsable = await FirstUsableAsync(end, cancellation);
            await using var task = await sink.OpenAsync(context, cancellation);
            var plugin = context.Config[SinkProperties.ConnectorClass];
            var delivery = new Delivery(task, plugin, next: null, reject: _ => Task.CompletedTask)
            {
                Confirm = confirm,
                Check = _ => Task.CompletedTask,
                CheckConflicts = (_, _) => Task.CompletedTask,
            };
            Task WriteAsync(SinkItem[] rows) =>
                delivery.WriteAsync(Array.FindAll(rows, row => row.Record?.Offset >= firstUsable), cancellation);
            var lacking = await FindLackingAsync(end, WriteAsync, cancellation);
            await task.FlushAsync(isFinal: true, cancellation);
            var left = lacking == 0 ? 0 : await FindLackingAsync(end, _ => Task.CompletedTask, cancellation);
            context.Log.Info($"wrote {(lacking - left).As("rows")} rows of {end.Keys.First().Topic.As("topic")} "
                + $"again after a resync");
            return left == 0 ? null : $"{left} of them are refused, or older than a migration";
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && !(mayRetry && SinkTask.IsTransient(sink, e)))
        {
            context.Log($"cannot refill the target after a resync: {e.Message.As("reason")}");
            return "it cannot be compared or refilled, and the log says why";
        }
    }

    /// <summary>Returns the offset of the last migration that an earlier record could undo; 0 without one.</summary>
    private async Task<long> FirstUsableAsync(Dictionary<TopicPartition, long> end, CancellationToken cancellation)
    {
        if (!sink.FollowsMigrations(context.Config))
            return 0;
        var starts = await router.AllOffsetsAsync(end.Keys, OffsetSpec.Earliest, cancellation);
        var ranges = end.Select(it => (it.Key, starts[it.Key], it.Value));
        var offset = 0L;
        await foreach (var (_, record) in router.ScanAsync(ranges, cancellation))
        {
            if (record.Header(Migration.Header) is { } header
                && Migration.Parse(header) is { IsBackfilled: true } or { OutdatesEvents: true })
                offset = record.Offset;
        }
        return offset;
    }

    /// <summary>Returns the number of the topic's rows that are missing or different in the target.</summary>
    private async Task<long> FindLackingAsync(
        Dictionary<TopicPartition, long> end, Func<SinkItem[], Task> found, CancellationToken cancellation)
    {
        await using var reader = await SinkPlugin.OpenReaderAsync(sink, context.Config, cancellation);
        using var comparison = new SinkVerification(sink, reader, router, context.Config, _ => { });
        var count = 0L;
        await comparison.CompareUpToAsync(end, TakeAsync, cancellation);
        return count;

        Task TakeAsync(List<ExpectedRow> differing)
        {
            var rows = differing.Where(row => row is { Fields: not null, Record.Kind: ChangeKind.Upsert })
                .Select(row => new SinkItem(row.Record.Partition, row.Record.Offset + 1, row.Record)).ToArray();
            count += rows.Length;
            return found(rows);
        }
    }

    private async Task ReportAsync(string topic, string? obstacle, CancellationToken cancellation)
    {
        var finding = Finding.Wrong(StoredFindings.NotRefilled, topic,
            $"after a resync, the target may lack rows of topic {topic}: {obstacle}",
            "send all rows again with 'millrace cdc snapshot'");
        if (obstacle is not null)
        {
            context.Found?.Invoke(finding);
            return;
        }
        var stored = new StoredFindings(sink, context.Config, router);
        await stored.ReadAsync(cancellation);
        await stored.EndAsync(it => it.Id == finding.Id, cancellation);
        context.Resolved?.Invoke(finding);
    }

    /// <param name="End">An offset before which the topic has the resync's records.</param>
    private sealed record Resync(long Id, long End, bool IsDone = false);
}
