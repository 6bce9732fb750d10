using System.Diagnostics;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect.Sinks;
using Millrace.Protocol.Messages;

namespace Millrace.Connect.Mirror;

/// <summary>
/// Translates the offsets of the source's groups at an interval.
/// 1. A translated offset never passes the copy of a record that the group has not consumed.
/// 2. An offset in the target never moves back, and a group that has members there is left alone.
/// </summary>
internal sealed class CheckpointTask(SinkContext context) : ISinkTask
{
    private readonly RequestRouter _target = new(context.Cluster);
    private readonly RequestRouter _source =
        new(MirrorClusters.Settings(context.Config, MirrorClusters.Source, context.WorkerBootstrapServers));

    private readonly Dictionary<string, Position> _positions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Claim> _claims = new(StringComparer.Ordinal);
    private PositionLog? _log;
    private long? _syncedAt;

    public static async Task<List<string>> GroupsAsync(RequestRouter router, CancellationToken cancellation) =>
    [
        .. (await router.EachAsync(new Request<ListGroupsResponse>(
                ApiKey.ListGroups, new ListGroupsRequest(), 5, all => all.ErrorCode), "Groups", cancellation))
            .SelectMany(broker => broker.Response.Groups).Where(group => group.ProtocolType is not "share")
            .Select(group => group.GroupId).Distinct(),
    ];

    /// <summary>The batches begin at the group's offset, so the task reads the whole log by itself.</summary>
    public Task WriteAsync(SinkBatch batch, CancellationToken cancellation) => Task.CompletedTask;

    public async Task<IReadOnlyDictionary<TopicPartition, long>?> FlushAsync(
        bool isFinal, CancellationToken cancellation)
    {
        var interval = TimeSpan.FromSeconds(context.Config[CheckpointSink.IntervalSeconds]);
        if (isFinal || (_syncedAt is { } last && Stopwatch.GetElapsedTime(last) < interval))
            return null;
        var copies = await CopiesAsync(cancellation);
        var selected = CheckpointSink.Selection(context.Config, "groups");
        foreach (var group in (await GroupsAsync(_source, cancellation)).Where(selected.IsMatch))
        {
            try
            {
                await SyncAsync(group, copies, cancellation);
            }
            catch (ClusterException e) when (!e.IsRetriable)
            {
                // One group that may not be read or has just been joined must not hold up the others.
                context.Log($"cannot translate the offsets of group {group.As("group")}: {e.Message.As("reason")}");
            }
        }
        _syncedAt = Stopwatch.GetTimestamp();
        return null;
    }

    public ValueTask DisposeAsync()
    {
        _source.Dispose();
        _target.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Returns the positions of the selected topics, without those of topics that were deleted.</summary>
    private async Task<ILookup<TopicPartition, Position>> CopiesAsync(CancellationToken cancellation)
    {
        await (_log ??= new PositionLog(_target, context.Config)).FollowAsync(_positions, _claims, cancellation);
        List<Position> positions = [.. _positions.Values, .. _claims.Values.SelectMany(claim => claim.Starts())];
        var selected = CheckpointSink.Selection(context.Config, "topics");
        var names = positions.Select(position => position.Topic).Distinct().Where(selected.IsMatch).ToList();
        var (_, originals) = await TargetTopics.DescribeAsync(_source, names, cancellation);
        var (_, copies) = await TargetTopics.DescribeAsync(
            _target, positions.Select(position => position.Copy.Name), cancellation);
        return positions.Where(position => originals.TryGetValue(position.Topic, out var original)
                && copies.TryGetValue(position.Copy.Name, out var copy)
                && !MirrorTask.IsNew(position.Copy.SourceId, $"{original.TopicId}")
                && !MirrorTask.IsNew(position.Copy.TargetId, $"{copy.TopicId}"))
            .ToLookup(position => new TopicPartition(position.Topic, position.Partition));
    }

    private async Task SyncAsync(string group, ILookup<TopicPartition, Position> copies, CancellationToken cancellation)
    {
        var translated = new Dictionary<TopicPartition, GroupOffset>();
        var offsets = await new GroupOffsets(_source, group).FetchAsync(cancellation);
        var uncopied = offsets.Keys.Where(id => copies.Contains(id) && copies[id].All(it => it.Next == 0)).ToList();
        var starts = uncopied.Count == 0 ? [] : await _source.OffsetsAsync(uncopied, OffsetSpec.Earliest, cancellation);
        foreach (var (id, offset) in offsets)
        {
            // The source still has records that the group has read, and their copies will give the exact offset.
            if (uncopied.Contains(id) && offset.Offset > starts.GetValueOrDefault(id))
                continue;
            foreach (var copy in copies[id].GroupBy(position => id with { Topic = position.Copy.Name }))
                translated[copy.Key] = offset with { Offset = Position.Translate(copy, offset.Offset) ?? 0 };
        }
        var target = new GroupOffsets(_target, group);
        if (translated.Count == 0 || await target.HasMembersAsync(cancellation))
            return;

        // An offset before the log's start would leave the consumer to its auto.offset.reset, which may skip records.
        var firsts = await _target.OffsetsAsync(translated.Keys, OffsetSpec.Earliest, cancellation);
        var present = await target.FetchAsync(cancellation);
        await target.CommitAsync(translated.Where(it => firsts.ContainsKey(it.Key))
            .ToDictionary(it => it.Key, it => it.Value with { Offset = Math.Max(it.Value.Offset, firsts[it.Key]) })
            .Where(it => !present.TryGetValue(it.Key, out var old) || old.Offset < it.Value.Offset), cancellation);
    }
}
