using System.Text;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Records;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Native;

/// <summary>
/// One attempt of MongoDB's own source connector: the start, the copy and the stream. Invariants:
/// 1. The stream's start is stored before anything is read, so no restart moves it.
/// 2. A cursor starts at or before the position, and what the position covers is skipped.
/// </summary>
internal sealed class NativeTask(MongoServer server, NativeSettings settings, RecordOutput output)
{
    private const string Reset = "stop the connector and reset its offsets";
    private readonly EventRecords _records = new(settings, output);
    private readonly JsonObject _partition = settings.Partition;
    private readonly CaptureScope _scope = settings.Scope;
    private readonly List<byte[]> _fragments = [];
    private readonly int _heartbeatMs = settings.Config[NativeProperties.HeartbeatIntervalMs];
    private long _heartbeatAt;
    private HistoryMark? _mark;
    private ulong _next;
    private byte[] _token = [];

    /// <summary>The cluster time at which the server has last closed the cursor, as it does after a drop.</summary>
    private ulong _closedAt;

    /// <summary>The cluster time up to which no cursor can be opened, because it would be closed again.</summary>
    private ulong _invalidated;

    private MongoPosition Position => new(_next, Encoding.ASCII.GetString(_token), server.Deployment) { Mark = _mark };

    public async Task RunAsync(CancellationToken cancellation)
    {
        var (start, copy) = await StartAsync(cancellation);
        MoveTo(start);
        if (copy is not null)
        {
            output.Progress.Enter(Runtime.ConnectorState.Snapshot);
            await new ExistingData(server, settings, _records, start)
                .CopyAsync(copy, progress => CompleteAsync(progress, cancellation), cancellation);
            await CompleteAsync(null, cancellation);
        }
        for (var splits = false; ;)
        {
            try
            {
                await FollowAsync(splits, cancellation);
            }
            catch (MongoCommandException e) when (e.Code == MongoErrors.TooLarge && !splits && server.CanSplit)
            {
                splits = true; // Only now, because the stage makes the server serialize every event twice.
            }
            catch (MongoCommandException e) when (e.Code == MongoErrors.HistoryLost)
            {
                MoveTo(await SkipAsync(ChangeStream.HistoryLost(_next), cancellation));
                await CompleteAsync(null, cancellation);
            }
        }
    }

    private async Task<NativeOffset> StartAsync(CancellationToken cancellation)
    {
        if (Stored() is { } stored)
        {
            if (await HistoryCheck.FindAsync(server, _scope, stored.Stream, cancellation) is not { } gap)
                return stored;
            var end = await SkipAsync(gap, cancellation);

            // What a restored server has written since follows the position, and can still be read.
            var next = gap.Name == HistoryCheck.Changed ? stored.Stream with { Mark = null } : end;
            stored = new NativeOffset(next, stored.Copy);
            await output.CompleteAsync(_partition, stored.ToJson(), cancellation);
            return stored;
        }
        if (settings is { StartupMode: "timestamp", StartTime: { } time })
            return new(new MongoPosition(Math.Max(time, 1), "", null), null);
        var first = new NativeOffset((await server.EndAsync(cancellation)).End,
            settings.StartupMode == "copy_existing" ? new CopyProgress("", null) : null);
        await output.CompleteAsync(_partition, first.ToJson(), cancellation);
        return first;
    }

    private NativeOffset? Stored()
    {
        if (output.Offsets.Find(_partition) is not { } offset)
        {
            var other = output.Offsets.All.Select(entry => entry.Partition["ns"]).OfType<JsonNode>().FirstOrDefault();
            return other is null || settings.Config[NativeProperties.OffsetPartitionName].Length > 0 ? null
                : throw new ConnectorException($"the offset is stored for {other}, and connection.uri, database and "
                    + $"collection now give {_partition["ns"]}, so the changes since then would be missing",
                    $"continue with offset.partition.name={other}, or {Reset}");
        }
        try
        {
            return NativeOffset.Parse(offset);
        }
        catch (FormatException e)
        {
            throw new ConnectorException($"the stored offset is invalid: {e.Message}", Reset, e);
        }
    }

    /// <summary>Returns the oplog's end if a gap is tolerated, and reports the gap.</summary>
    private async Task<MongoPosition> SkipAsync(LogGap gap, CancellationToken cancellation)
    {
        const string Remedy = $"{Reset}, with startup.mode=copy_existing if the topics need all documents";
        if (!settings.ToleratesErrors)
            throw new ConnectorException(gap.Missing, $"{Remedy}; or accept the gap with mongo.errors.tolerance=all");
        output.Progress.Found(gap.Name);
        output.Report(new Finding(gap.Name, gap.Missing, Remedy) { Severity = Severity.Hint });
        return (await server.EndAsync(cancellation)).End;
    }

    /// <summary>Reads until the server closes the cursor.</summary>
    private async Task FollowAsync(bool splits, CancellationToken cancellation)
    {
        Invariant.That(_next > 0); // Otherwise the time before it would wrap around.
        var from = Math.Max(_next - 1, _invalidated + 1);
        var time = 0UL;
        _fragments.Clear();
        await using var cursor = settings.Watch(server, from, splits);
        while (await cursor.FetchAsync(cancellation))
        {
            output.Started();
            var before = _token;
            while (cursor.Next(out var change))
                await TakeAsync(change, cancellation);
            if (_fragments.Count == 0 && !cursor.Token.IsEmpty)
            {
                time = MongoPosition.TimeOf(cursor.Token.Span);
                Advance(cursor.Token.Span);
            }
            if (ReferenceEquals(before, _token))
                continue;
            if (output.Uncompleted == 0)
                await HeartbeatAsync(cancellation);
            await CompleteAsync(null, cancellation);
        }
        if (time < from)
            throw new IOException("MongoDB has closed the change stream");
        if (time == _closedAt)
            _invalidated = time;
        _closedAt = time;
    }

    private ValueTask TakeAsync(ReadOnlyMemory<byte> bson, CancellationToken cancellation)
    {
        var change = new StreamEvent(bson.Span);
        if (change.Split.IsEmpty)
        {
            if (!Advance(change.Token))
                return default;
            _mark = new HistoryMark(_next, _scope.Name);
            return _records.WriteAsync(bson.Span, cancellation);
        }
        _fragments.Add(bson.ToArray());
        if (_fragments.Count < RawFields.Find(change.Split, "of"u8).Integer)
            return default;
        var whole = StreamEvent.Join(_fragments);
        _fragments.Clear();
        return TakeAsync(whole, cancellation);
    }

    /// <summary>Moves the position to a token; false if the position covers it already.</summary>
    private bool Advance(ReadOnlySpan<byte> token)
    {
        var time = MongoPosition.TimeOf(token);
        if (time < _next || token.SequenceCompareTo(_token) <= 0)
            return false;
        _next = time;
        _token = token.ToArray();
        return true;
    }

    private void MoveTo(MongoPosition position)
    {
        _mark = position.Mark;
        _next = position.Next;
        _token = Encoding.ASCII.GetBytes(position.Token);
    }

    private ValueTask HeartbeatAsync(CancellationToken cancellation)
    {
        if (_heartbeatMs == 0 || Environment.TickCount64 < _heartbeatAt)
            return default;
        _heartbeatAt = Environment.TickCount64 + _heartbeatMs;
        return output.WriteAsync(new ConnectRecord(settings.Config[NativeProperties.HeartbeatTopicName])
        {
            KeySchema = Schema.String,
            Key = Value.Of(NativeOffset.TextOf(Position.Token)),
            ValueSchema = Schema.Bytes.AsOptional(),
        }, cancellation);
    }

    private ValueTask CompleteAsync(CopyProgress? copy, CancellationToken cancellation) =>
        output.CompleteAsync(_partition, new NativeOffset(Position, copy).ToJson(), cancellation);
}
