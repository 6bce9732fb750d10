using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Released;

/// <summary>
/// Writes what a released pipeline's sink has not read of its topics, as a plain sink does. The sink's own offsets
/// record the progress. Single use.
/// </summary>
internal sealed class UnreadRecords : IDisposable
{
    /// <summary>The note that replaces the offsets of the sink's group, whose lag would grow for ever.</summary>
    private const string Note = "handover";
    private const int QueueBytes = 4 << 20;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(250);
    private readonly ISink _sink;
    private readonly ITargetNotes _notes;
    private readonly SinkContext _context;
    private readonly RequestRouter _router;
    private readonly GroupOffsets _group;

    public UnreadRecords(ISink sink, TargetContext target)
    {
        (_sink, _notes) = (sink, target.Notes);
        _context = new SinkContext(target.Config, 0, [], target.Log)
        {
            Cluster = target.Config.Cluster(target.BootstrapServers, $"connector-consumer-{target.Config.Name}-0"),
            WorkerBootstrapServers = target.BootstrapServers,
            Found = target.Found,
        };
        _router = new RequestRouter(_context.Cluster);
        _group = new GroupOffsets(_router, Config.GroupId);
    }

    private ConnectorConfig Config => _context.Config;

    /// <summary>Such a sink has its offsets in its target, and any other may have them only in its group.</summary>
    private bool FollowsTransactions => Config.TransactionTopic is not null;

    /// <summary>Returns whether the target has exactly the records before the end. If not, it needs a copy.</summary>
    /// <exception cref="ConnectorException">The target refuses a record or a migration.</exception>
    public async Task<bool> ApplyAsync(PlainEnd end, CancellationToken cancellation)
    {
        await new SinkOffsets(_sink, _context, _router).WaitForTasksAsync(cancellation);
        if (await _notes.ReadAsync(Note, cancellation) != end.Position)
        {
            if (await ReadToAsync(end, cancellation) is { } problem)
            {
                _context.Log($"the tables are copied again: {problem.As("problem")}");
                return false;
            }
            await _notes.WriteAsync(Note, end.Position, cancellation);
        }

        // The pipeline's principal may lack the right, and nothing depends on it.
        await _group.DeleteAsync((await _group.FetchAsync(cancellation)).Keys, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return true;
    }

    public void Dispose() => _router.Dispose();

    /// <summary>Returns why the topics cannot bring the target to the end; null once they have.</summary>
    private async Task<string?> ReadToAsync(PlainEnd end, CancellationToken cancellation)
    {
        var topics = await new Subscription(_router, Config).ReadAsync(cancellation);
        var expected = end.Offsets.Keys.Where(Subscription.Selector(Config));
        if (expected.Except(topics.Select(topic => topic.Name)).FirstOrDefault() is { } deleted)
            return $"topic {deleted} was deleted";
        var limits = topics.SelectMany(topic => topic.Partitions).ToDictionary(id => id, end.OffsetOf);
        var origins = StartOffsets.OriginsOf(Config, topics);
        var context = _context with { Partitions = [.. limits.Keys], Origins = origins };
        await using var task = await _sink.OpenAsync(context, cancellation);
        Dictionary<TopicPartition, StartOffset> starts;
        try
        {
            starts = await new StartOffsets(_router, Config, _sink.UsesVersions(Config), context.Log).FindAsync(
                task, origins, context.Partitions, topics, (_, origin) => Task.FromResult(origin), cancellation);
        }
        catch (ConnectorException lost)
        {
            return lost.Problem;
        }
        return await ObstacleAsync(starts, limits, cancellation) ?? await FeedAsync(task, starts, limits, cancellation);
    }

    private async Task<string?> ObstacleAsync(Dictionary<TopicPartition, StartOffset> starts,
        Dictionary<TopicPartition, long> limits, CancellationToken cancellation)
    {
        var ends = await _router.AllOffsetsAsync(limits.Keys, OffsetSpec.Latest, cancellation);
        var committed = await StartOffsets.CommittedAsync(_router, Config, cancellation);
        foreach (var (id, start) in starts)
        {
            var next = start.IsInTarget || committed.ContainsKey(id) ? start.Offset : 0;
            var hasUnread = next < limits[id];
            if (hasUnread && (start.Start > next || ends[id] < limits[id]))
                return $"records of {id} were deleted before the sink read them";
            if (FollowsTransactions && !start.IsInTarget && next > 0)
                return $"the target lacks its offset of {id}";
            if (hasUnread && !FollowsTransactions && limits.ContainsKey(new TopicPartition(id.Topic, 1)))
                return $"topic {id.Topic} has been given more partitions, so its records have no order";
            if (next > limits[id]
                && await _router.ScanAsync([(id, limits[id], next)], cancellation).AnyAsync(cancellation))
                return $"the sink has read records of {id} that the journal has too";
        }
        return null;
    }

    private async Task<string?> FeedAsync(ISinkTask task, Dictionary<TopicPartition, StartOffset> starts,
        Dictionary<TopicPartition, long> limits, CancellationToken cancellation)
    {
        var pipeline = new SinkPipeline(Config, _context.Log, _sink);
        var feed = new SinkFeed(
            _router, IsolationLevel.ReadCommitted, pipeline, Config[SinkProperties.BatchSize], QueueBytes);
        var written = starts.ToDictionary(start => start.Key, start => start.Value.Offset);
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var feeding = FollowsTransactions
            ? feed.RunAsync(new TransactionReader(_router, Config, pipeline) { Limits = limits }, starts, reading.Token)
            : feed.RunToAsync(new(written), limits, reading.Token);
        try
        {
            return await WriteAsync(task, feed, written, cancellation)
                ?? (limits.All(limit => written[limit.Key] >= limit.Value) ? null
                    : "the topics lack a part of a transaction");
        }
        finally
        {
            await reading.CancelAsync();
            await feeding;
        }
    }

    private async Task<string?> WriteAsync(
        ISinkTask task, SinkFeed feed, Dictionary<TopicPartition, long> written, CancellationToken cancellation)
    {
        using var letters = new DeadLetterWriter(_router, Config, 0, _context.Log);
        var delivery = new Delivery(task, Config[SinkProperties.ConnectorClass], written,
            failures => Config.ToleratesErrors ? letters.RejectAsync(failures, cancellation) : throw Refusal(failures))
        {
            Check = _ => Task.CompletedTask,
            CheckConflicts = new VersionConflicts(_router).CheckAsync,
            Tolerates = Config.ToleratesErrors,
        };
        for (var isFinal = false; !isFinal;)
        {
            SinkItem[] items;
            try
            {
                items = await feed.NextAsync(Tick, cancellation);
            }
            catch (ConnectorException mismatch)
            {
                return mismatch.Problem;
            }
            cancellation.ThrowIfCancellationRequested();
            isFinal = feed.HasEnded;
            await delivery.WriteAsync(items, cancellation);
            if (!FollowsTransactions)
                await FlushAsync(task, written, isFinal, cancellation);
        }
        return null;
    }

    private async Task FlushAsync(
        ISinkTask task, Dictionary<TopicPartition, long> written, bool isFinal, CancellationToken cancellation)
    {
        var durable = await task.FlushAsync(isFinal, cancellation) ?? written;
        await _group.CommitAsync(durable.ToDictionary(it => it.Key, it => new GroupOffset(it.Value)), cancellation);
        if (isFinal && durable.Any(it => it.Value < written[it.Key]))
            throw new SinkUnavailableException("the target has not stored the last records of the topics yet");
    }

    private ConnectorException Refusal(IReadOnlyList<RecordFailure> failures) => new($"{failures[0]}",
        $"{failures[0].Remedy ?? "remove the cause in the target"}, and resume the pipeline. Or correct the row in "
        + "the source, and run " + Remedy.Resync(Config.Name));
}
