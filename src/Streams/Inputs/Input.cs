using Millrace.Client.Consuming;
using Millrace.Protocol.Records;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>A record that a query could not read.</summary>
/// <param name="Reason">"undecodable", or "deleted" for records that retention removed before they were read.</param>
internal sealed record DroppedRecord(string Reason, string Message, byte[]? Key = null, byte[]? Value = null);

/// <summary>A decoded record that waits for the end of its transaction.</summary>
internal readonly record struct Held(long Offset, ChangeKind Kind, Datum[] Row, SourceTransaction? Transaction)
{
    /// <summary>Reported when the record is released, so that it commits with the record's offset.</summary>
    public DroppedRecord? Dropped { get; init; }

    /// <summary>Whether the row of a dropped record has its key.</summary>
    public bool HasKey { get; init; }

    /// <summary>Whether the record has the header of <see cref="GivenTimes"/>.</summary>
    public bool HasGivenTime { get; init; }

    public Mismatch? Mismatch { get; init; }

    /// <summary>Set only in a stream of change events.</summary>
    public RowArrival Arrival { get; init; }

    /// <inheritdoc cref="RowFields.CountedTimes"/>
    public ulong CountedTimes { get; init; }

    public TraceHeaders? Trace { get; init; }

    /// <summary>The memory that it takes while it is held.</summary>
    public long Bytes { get; init; }
}

/// <summary>A query's progress in one partition.</summary>
internal sealed class InputPartition(Input input, int index)
{
    private const long MaxHeldBytes = 16 << 20;

    public Input Input => input;

    public int Index => index;

    /// <summary>The offset after what was fetched.</summary>
    public long Next { get; set; }

    public long End { get; set; }

    /// <summary>The end when the query started. The records from there on arrive while it runs.</summary>
    public long FirstEnd { get; init; }

    /// <summary>
    /// The offset after the last transaction marker, or batch outside a transaction, that was fetched.
    /// </summary>
    public long Boundary { get; set; }

    public Queue<Held> Held { get; } = [];

    public long HeldBytes { get; set; }

    /// <summary>Whether part of a Kafka transaction was released because it is too large to hold.</summary>
    public bool IsInTransaction { get; set; }

    public long MaxTime { get; set; } = long.MinValue;

    /// <summary>The highest time within the limits of <see cref="FutureTimes"/>.</summary>
    public long MaxLimitedTime { get; set; } = long.MinValue;

    /// <summary>The time from which the watermark is derived.</summary>
    public long Time => input.FutureTimes.AreLimited ? MaxLimitedTime : MaxTime;

    /// <summary>The <see cref="Input.Clock"/> when a row was last released.</summary>
    public long ActiveAt { get; set; }

    /// <summary>The offset after what the query has processed.</summary>
    public long Position => Held.TryPeek(out var first) ? first.Offset : Next;

    public bool IsFull => Held.Count >= input.Feed.MaxHeld || HeldBytes >= MaxHeldBytes;
}

/// <summary>
/// The records of one relation on their way into its source. Those of a table or a view are held until the marker of
/// their Kafka transaction, and change events until their database transaction is complete.
/// </summary>
internal sealed class Input(Feed feed, Source source) : IRecordVisitor
{
    /// <summary>A fetch returns within this time, so after a longer one the query itself was held up.</summary>
    private const long MaxFetchTime = Times.Second;

    private readonly RowDecoder _decoder = new(source.Relation, source.Needs);
    private readonly bool _holds = source.Relation.Kind != ObjectKind.Stream || source.Relation.IsDebezium;
    private readonly int _time = source.Relation.Watermark?.Column ?? -1;
    private readonly int _recordTime = Source.RecordTimeOf(source.Relation);
    private readonly DeclarationCheck _check = new(source, message => feed.Warn(message));
    private Datum[] _row = new Datum[Source.WidthOf(source.Relation)];
    private InputPartition _partition = null!;
    private bool _hasWarned;
    private long _takenAt = feed.Now;

    public Feed Feed => feed;

    public Relation Relation => source.Relation;

    public FutureTimes FutureTimes { get; } = new(source.Relation);

    public TimeUnitCheck Units { get; } = new(source.Relation);

    /// <summary>Null if the query has one thread.</summary>
    public DecodeAhead? Ahead => feed.Shards is not { Parallelism: var parallelism } shards ? null : field ??= new(
        shards.Workers, parallelism,
        () => new DecodeJob(_decoder.Another(), _holds, parallelism.BufferBytes) { ReadsTraces = feed.ReadsTraces });

    public Dictionary<int, InputPartition> Partitions { get; } = [];

    /// <summary>Whether the topic's partitions and their ends are known.</summary>
    public bool IsDescribed { get; private set; }

    public bool IsFetched => IsDescribed && Partitions.Values.All(partition => partition.Next >= partition.End);

    /// <inheritdoc cref="Source.UnknownColumn"/>
    public string? UnknownColumn => source.UnknownColumn;

    /// <summary>Whether the last fetch was empty while the server's connector for the topic was behind.</summary>
    public bool IsDelayed { get; private set; }

    public string? TopicId { get; private set; }

    /// <summary>How the newest row that has been processed differs from the declaration.</summary>
    public Mismatch? NewestMismatch => _check.OfNewest;

    /// <summary>
    /// The microseconds for which the topic has been watched. Timeouts use it, because the time that a slow client or
    /// an unavailable broker keeps the query from fetching does not show that no records came.
    /// </summary>
    public long Clock { get; private set; }

    public void Take(Fetched fetched, Positions restored)
    {
        if (fetched.TopicId is { } id && restored.TopicIds.GetValueOrDefault(Relation.Topic!, id) != id)
            throw Topics.CreatedAgain(Relation.Topic!);
        Clock += fetched.IsFailing ? 0 : Math.Clamp(feed.Now - _takenAt, 0, MaxFetchTime);
        _decoder.Refresh();
        var isFirst = !IsDescribed;
        IsDescribed = true;
        if (isFirst && Relation.IsStreamOfChanges)
            source.History.Begin(continues: HasRead(restored));
        TopicId = fetched.TopicId;
        _takenAt = feed.Now;
        foreach (var (index, end) in fetched.Ends)
        {
            var time = restored.Times.GetValueOrDefault(Relation.Name)?.GetValueOrDefault(index, long.MinValue)
                ?? long.MinValue;
            if (!Partitions.TryGetValue(index, out var partition))
                Partitions[index] = partition = new InputPartition(this, index)
                {
                    Next = fetched.Data.FirstOrDefault(data => data.Partition == index)?.Range.Next
                        ?? fetched.Next[index],
                    MaxTime = time,
                    MaxLimitedTime = time,
                    ActiveAt = Clock,
                    FirstEnd = isFirst ? end : 0,
                };
            _partition = partition;
            partition.End = end;
            foreach (var data in fetched.Data.Where(data => data.Partition == index))
                SkipTo(data.Range.Next).Next = fetched.IsDecodedAhead ? Ahead!.Walk(data, this) : data.Walk(this);
            SkipTo(fetched.Next[index]);

            // A marker may lie beyond the end of a bounded read, or behind another producer's open transaction.
            if (partition.Next >= end)
                Boundary(partition.Next);
        }
        IsDelayed = fetched.Data.Count == 0 && Relation is { Watermark: not null, IdleTimeout: > 0 }
            && IsConnectorBehind();
        if (IsDelayed)
        {
            foreach (var partition in Partitions.Values)
                partition.ActiveAt = Clock;
        }
    }

    public void Visit(in Record record)
    {
        var held = _decoder.Read(_partition.Index, record, _row, feed.ReadsTraces);
        if (_holds)
            _row = new Datum[_row.Length];
        Accept(held, _decoder.Transaction);
    }

    /// <summary>Takes the next record of the partition that is being walked.</summary>
    public void Accept(in Held held, in TransactionPlace? inTransaction)
    {
        if (!_holds)
        {
            Release(_partition, held);
            return;
        }
        var transaction = inTransaction is not { } place || Relation.TransactionTopic == "" ? null
            : feed.TransactionsOf(this, Relation.TransactionTopic ?? $"{place.Server}.transaction")
                .Arrive(place, _partition, held.Offset, held.Row[_recordTime].Long);
        var bytes = RecordDecoding.SizeOf(held);
        _partition.Held.Enqueue(held with { Transaction = transaction, Bytes = bytes });
        _partition.HeldBytes += bytes;
        if (_partition.IsFull || _partition.IsInTransaction)
            _partition.IsInTransaction |= ReleaseFree(_partition, long.MaxValue);
    }

    public void Boundary(long nextOffset)
    {
        _partition.Boundary = nextOffset;
        _partition.IsInTransaction = false;
        ReleaseFree(_partition, nextOffset);
    }

    /// <summary>Releases the first records below an offset that are in no database transaction.</summary>
    public bool ReleaseFree(InputPartition partition, long below)
    {
        var count = partition.Held.Count;
        while (partition.Held.TryPeek(out var first) && first.Offset < below
            && first.Transaction is null or { IsReleased: true })
            Release(partition, partition.Held.Dequeue());
        return partition.Held.Count < count;
    }

    public void Release(InputPartition partition, in Held held)
    {
        feed.Records++;
        feed.Current = (partition, held.Offset);
        partition.HeldBytes -= held.Bytes;
        if (held.Dropped is not null)
            Drop(partition, held);
        if (held.Kind == ChangeKind.Truncate && Partitions.Count > 1)
            feed.Warn($"topic {Relation.Topic} has a truncation and several partitions, so rows from just before or "
                + "after it may be wrong; use one partition for a table that is truncated");
        if (held.Kind == ChangeKind.Put && _time >= 0 && !held.Row[_time].IsNull)
        {
            var time = held.Row[_time].Long;
            partition.MaxTime = Math.Max(partition.MaxTime, time);
            partition.MaxLimitedTime = Math.Max(partition.MaxLimitedTime,
                held.HasGivenTime ? time : FutureTimes.Limit(time, held.Row[_recordTime].Long, feed.Now));
            partition.ActiveAt = Clock;
        }
        feed.Trace = held.Trace;
        if (held.Kind != ChangeKind.None)
            source.Apply(held.Kind, held.Row);
        feed.Trace = null;
        if (held.Arrival.Kind != ArrivalKind.None && source.History.Add(held.Arrival, partition.Index))
            feed.CountRepeated(Relation.Name);
        if (held.CountedTimes != 0)
            Units.Add(held.Row, held.CountedTimes);
        _check.Add(held, isNew: held.Offset >= partition.FirstEnd);
        if (!_hasWarned && source.UnknownColumn is not null)
        {
            _hasWarned = true;
            feed.Warn($"column \"{source.UnknownColumn}\" is NULL in some rows of {Relation.Name}: an update did not "
                + "send it, and the topic has no earlier value. Set REPLICA IDENTITY FULL, and take a new snapshot");
        }
        feed.Current = null;
    }

    /// <exception cref="SqlException">The topic's newest record contradicts the declaration.</exception>
    public void RequireDeclaration()
    {
        if (_check.IsContradicted)
            _check.Require(isAtEnd: IsDescribed && Partitions.Values.All(it => it.Position >= it.End));
    }

    private bool HasRead(Positions positions) =>
        positions.Offsets.GetValueOrDefault(Relation.Name)?.Values.Any(offset => offset > 0) == true;

    /// <summary>While the server's connector is behind, a quiet topic does not show that nothing has happened.
    /// </summary>
    private bool IsConnectorBehind() => Relation.Connector() is { } connector
        && (connector.Delay is not null || connector.LagSeconds * Times.Second > Relation.IdleTimeout / 2.0);

    /// <summary>In a table, a dropped record leaves the row that it should have replaced or deleted.</summary>
    private void Drop(InputPartition partition, in Held held)
    {
        var dropped = held.Dropped!;
        feed.Drop(dropped);
        if (Relation.Key is null)
            feed.CountLost();
        if (held.HasKey || dropped.Key is not null || Relation.IsDebezium)
            source.MarkStale(held.HasKey ? held.Row : null,
                $"offset {held.Offset} of {Relation.Topic}-{partition.Index} could not be read: {dropped.Message}");
    }

    private InputPartition SkipTo(long offset)
    {
        if (offset <= _partition.Next)
            return _partition;
        feed.Current = (_partition, _partition.Next);
        feed.Drop(
            new DroppedRecord("deleted", $"the records before offset {offset} were deleted before they were read"));
        if (Relation.Key is null)
            feed.CountLost();
        source.MarkStale(null, $"records of topic {Relation.Topic} were deleted before they were read");
        feed.Current = null;
        _partition.Next = offset;
        return _partition;
    }
}
