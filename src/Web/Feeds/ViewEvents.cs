using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Protocol;
using Millrace.Protocol.Records;
using Millrace.Schemas.Json;
using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Web.Sql;

namespace Millrace.Web.Feeds;

/// <summary>
/// Follows a relation. Invariants:
/// 1. An event is a whole epoch, so a client never has part of a transaction, wherever its connection ends.
/// 2. A stream that cannot continue exactly after Last-Event-ID starts with a snapshot.
/// </summary>
/// <param name="check">Throws if the view no longer exists.</param>
internal sealed class ViewEvents(EventWriter events, string catalogId, IEnumerable<string>? key, Func<Task> check)
    : IRecordVisitor
{
    /// <summary>A view's topic keeps a deletion for seven days.</summary>
    private static readonly TimeSpan MaxIdAge = TimeSpan.FromDays(6);

    private readonly byte[] _start =
        [.. "{\"key\":"u8, .. JsonSerializer.SerializeToUtf8Bytes(key), .. ",\"rows\":["u8];

    private readonly JsonOutput _line = new();
    private bool _isSnapshot, _hasRows;
    private long _epoch, _caughtUpAt;

    public static async Task FollowAsync(FeedCall call, SqlHosting sql, KafkaClients clients)
    {
        call.Accept("snapshot", "last_event_id");
        var hasSnapshot = call.Flag("snapshot", true) || call.LastEventId is not null;
        var statement = (SubscribeStatement)Parser.Parse($"SUBSCRIBE {SqlType.Quote(call.Name)}")[0];
        using var session = sql.OpenSession(call.Caller);
        var notices = new ConcurrentQueue<string>();
        session.Notice = notices.Enqueue;

        // This checks the name and the permissions, and finds the key. A query runs only when it is enumerated.
        var result = await session.ExecuteAsync(statement, [], call.Cancellation);
        var (entry, relation) = (await session.ObjectsAsync(call.Cancellation))
            .FirstOrDefault(it => it.Entry.Name == call.Name);
        var (id, key) = (entry?.Id ?? "", result.Key?.Select(i => result.Columns![i].Name).ToList());
        using var client = clients.Acquire(call.Caller);
        var resumed = await ResumptionAsync(call, client, id, relation);
        var check = relation?.Plan is null ? () => Task.CompletedTask : await WatchAsync(call, client, relation.Topic!);
        if (resumed is var (epoch, end) && key is not null)
        {
            await new ViewEvents(await call.StartEventsAsync(), id, key, check) { _epoch = epoch, _caughtUpAt = end }
                .FollowTopicAsync(client, relation!.Topic!, result, notices, call.Cancellation);
            return;
        }

        hasSnapshot &= resumed is null;
        notices.Clear(); // The second execution repeats them.
        result = await session.ExecuteAsync(statement with
        {
            Envelope = key is null ? Envelope.Diff : Envelope.Upsert,
            HasSnapshot = hasSnapshot,
            AsOf = resumed?.Epoch,
        }, [], call.Cancellation);
        await new ViewEvents(await call.StartEventsAsync(), id, key, check) { _isSnapshot = hasSnapshot }
            .FollowAsync(result, notices);
    }

    public void Visit(in Record record)
    {
        var fields = (record.HasValue ? record.Value : record.Key).Trim(" \r\n"u8);
        if (!fields.StartsWith((byte)'{') || fields.ContainsAny("\r\n"u8))
            throw new SqlException(SqlState.DataCorrupted, $"offset {record.Offset} of the view's topic is not a row");
        BeginRow();
        _line.Raw(record.HasValue ? "{\"_op\":\"upsert\""u8 : "{\"_op\":\"delete\""u8);
        _line.Raw(fields.Length > 2 ? ","u8 : ""u8);
        _line.Raw(fields[1..]);
        events.Data(_line.Written);
    }

    /// <summary>Compaction can leave parts of epochs, so all that the client has missed is one event.</summary>
    public void Boundary(long nextOffset)
    {
        if (nextOffset >= _caughtUpAt)
            EndEpoch(nextOffset);
    }

    /// <summary>A view that is dropped and created again has a new topic, in which the offsets mean other rows.
    /// </summary>
    private static async Task<Func<Task>> WatchAsync(FeedCall call, KafkaClient client, string topic)
    {
        var id = (await client.Cluster.Topics.DescribeAsync(topic, call.Cancellation)).Id;
        var age = Stopwatch.StartNew();
        return async () =>
        {
            if (age.Elapsed < TopicReads.MetadataAge)
                return;
            if ((await client.Cluster.Topics.DescribeAsync(topic, call.Cancellation)).Id != id)
                throw ClusterException.Of(ErrorCode.UnknownTopicId, topic);
            age.Restart();
        };
    }

    /// <summary>Returns the epoch in Last-Event-ID and the end of the topic; null if a snapshot is needed.</summary>
    private static async Task<(long Epoch, long End)?> ResumptionAsync(
        FeedCall call, KafkaClient client, string catalogId, Relation? relation)
    {
        if (call.LastEventId?.Split('.') is not [var id, var number, var sent] || id != catalogId
            || FeedCall.ParseNumber(number) is not { } epoch
            || !(FeedCall.ParseNumber(sent) > (DateTimeOffset.UtcNow - MaxIdAge).ToUnixTimeSeconds())
            || relation is not { Topic: { } topic, HasCopies: false } || relation is { Key: not null, Plan: null }
            || await client.Router.RangesAsync(topic, call.Cancellation) is not { Count: 1 } ranges)
            return null;
        var end = (await TopicOffsets.LookUpAsync(client, topic, [0], OffsetSpec.LastStable, call.Cancellation))[0];
        return epoch <= end && (relation.Key is null || epoch >= ranges[0].Next) ? (epoch, end) : null;
    }

    private async Task FollowAsync(SqlResult result, ConcurrentQueue<string> notices)
    {
        var columns = Enumerable.Range(1, result.Columns!.Count - 1).ToList();
        var (rows, deletions) = (new RowEncoder(result.Columns, columns),
            new RowEncoder(result.Columns, [1, .. result.Key ?? []]));
        await events.FlushAsync();
        await foreach (var batch in result.Batches)
        {
            foreach (var row in batch.Rows)
            {
                BeginRow();
                var isDeletion = result.Key is not null && row[1].Bytes.SequenceEqual("delete"u8);
                _line.Raw((isDeletion ? deletions : rows).Encode(row));
                events.Data(_line.Written);
            }

            if (batch.Epoch is { } epoch)
                EndEpoch(epoch);
            Send(notices);
            await check();
            await events.FlushAsync();
            if (events.IsExpired)
                return;
        }
    }

    /// <summary>
    /// Reads an updating view's topic itself. A subscription would miss the deletion of a row that compaction has
    /// removed since the client saw it.
    /// </summary>
    private async Task FollowTopicAsync(KafkaClient client, string topic, SqlResult subscription,
        ConcurrentQueue<string> notices, CancellationToken cancellation)
    {
        using var fetches = TopicReads.FetchesOf(client);
        var partition = new TopicPartition(topic, 0);
        fetches.Add(topic, new() { [0] = new OffsetRange(_epoch, null) });
        while (!events.IsExpired)
        {
            if (events.IsQuiet)
                EndEpoch(_epoch);
            subscription.CheckInputs();
            Send(notices);
            await events.FlushAsync();
            await check();
            foreach (var data in await fetches.NextAsync(cancellation) ?? [])
                data.Walk(this);
            if (fetches.PositionOf(partition) is var next && next >= fetches.StableOffsetOf(partition))
                Boundary(next);
        }
    }

    private void Send(ConcurrentQueue<string> notices)
    {
        while (!events.IsInEvent && notices.TryDequeue(out var notice))
            events.Message("notice", notice);
    }

    private void BeginRow()
    {
        if (!events.IsInEvent)
            events.Data(_start);
        _line.Clear();
        _line.Raw(_hasRows ? ","u8 : ""u8);
        _hasRows = true;
    }

    private void EndEpoch(long epoch)
    {
        if (_isSnapshot && !events.IsInEvent)
            events.Data(_start);
        var type = !events.IsInEvent ? null : _isSnapshot ? "snapshot" : "changes";
        if (type is not null)
            events.Data("]}"u8);
        if (type is not null || events.IsQuiet)
            events.End(type, $"{catalogId}.{epoch}.{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}");
        (_epoch, _isSnapshot, _hasRows) = (epoch, false, false);
    }
}
