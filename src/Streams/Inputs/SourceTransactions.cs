using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Protocol.Records;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>
/// Releases change events in whole transactions and in commit order, by Debezium's transaction metadata. An END record
/// says how many events each table has. Events or END records can also be gone for good, through retention, compaction
/// or a filter, so the wait for them ends as <see cref="HasPassed"/> and <see cref="IsOrphan"/> say.
/// </summary>
internal sealed class SourceTransactions(Feed feed, string topic, long start) : IRecordVisitor
{
    /// <summary>What is older than this is taken to be history, of which no more will arrive.</summary>
    private const long History = Times.Hour;

    private const long HistoryTimeout = 5 * Times.Second, Timeout = 30 * Times.Second;

    /// <summary>Bounds <see cref="Feed.MissingEvents"/>, which is stored with each epoch.</summary>
    private const int MaxIncomplete = 100;

    private readonly Dictionary<string, SourceTransaction> _open = [];
    private readonly Queue<SourceTransaction> _ended = [];
    private readonly TransactionTopic _commits = new(topic);
    private readonly JsonFrame _frame = new();
    private readonly JsonConverter _json = new(withSchemas: false, replaceNull: false);
    private RegistryRecords? _registry;
    private long _next = start;
    private long _end = long.MaxValue;

    /// <summary>The latest commit time of all END records.</summary>
    private long _newestCommit = long.MinValue;

    /// <summary>When an END record was last read, or a recent event arrived with no other transaction open.</summary>
    private long _activeAt = feed.Now;

    /// <summary>The relations whose events have named this topic.</summary>
    public HashSet<Input> Members { get; } = [];

    public long Position => _ended.TryPeek(out var first) ? first.EndOffset : _next;

    public bool IsFetched => _next >= _end;

    public bool IsFull => _ended.Count >= feed.MaxHeld;

    /// <summary>Whether part of a transaction was released because it is too large to hold.</summary>
    public bool IsInTransaction { get; private set; }

    /// <summary>What events are waiting for, if they have waited for long.</summary>
    public string? Wait =>
        _open.Count > 0 && IsQuiet ? $"waiting for the rest of a source transaction, by topic {topic}" : null;

    private bool IsQuiet => feed.Now - _activeAt > HistoryTimeout;

    public SourceTransaction Arrive(TransactionPlace place, InputPartition partition, long offset, long time)
    {
        RequireNamedTopic(partition.Input.Relation, place.Table);
        if (feed.MissingEvents.Count > 0 && feed.MissingEvents.Remove(place.Id, out var missing))
        {
            // Its END record has passed, so nothing else would release the event.
            if (missing > 1)
                feed.MissingEvents[place.Id] = missing - 1;
            return new SourceTransaction(place.Id) { IsReleased = true };
        }
        if (!_open.TryGetValue(place.Id, out var transaction))
        {
            transaction = new SourceTransaction(place.Id) { Time = time };
            _open[place.Id] = transaction;
        }
        if (_open.Count == 1 && !IsHistory(time))
            _activeAt = feed.Now;
        transaction.Arrived.Add(new EventNumber(partition.Input, place.Order));
        transaction.LastOffsets[partition] = offset;
        if (offset >= partition.FirstEnd)
            transaction.LastArrival = InputMoment.Now(partition.Input);
        return transaction;
    }

    public void Take(Fetched fetched)
    {
        if (fetched.Ends.Count > 1)
            throw new SqlException(SqlState.NotSupported,
                $"topic {topic} has {fetched.Ends.Count} partitions, so it does not give the order of commits")
            {
                Hint = "Create it with one partition, or declare the tables with transaction_topic = ''.",
            };
        foreach (var data in fetched.Data)
            data.Walk(this);
        _next = fetched.Next.GetValueOrDefault(0, _next);
        _end = fetched.Ends.GetValueOrDefault(0);
    }

    public void Visit(in Record record)
    {
        try
        {
            var payload = IsOfRegistry(record.Value) ? record.Value : _frame.Payload(record.Value);
            if (_commits.Next(payload, payload, Decode) is { } end)
                End(end, record.Offset);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            feed.Drop(new DroppedRecord("undecodable", $"{topic}, offset {record.Offset}: {e.Message}"));
        }
    }

    public void Boundary(long nextOffset)
    {
        // An END record stands by itself.
    }

    public void Release()
    {
        while (true)
        {
            foreach (var partition in Members.SelectMany(input => input.Partitions.Values))
                ReleaseUnowned(partition);
            if (!_ended.TryPeek(out var first))
                return;
            if (IsWaiting(first))
            {
                IsInTransaction |= first.LastOffsets.Keys.Any(partition => partition.IsFull);
                if (IsInTransaction)
                    ReleaseEvents(first);
                return;
            }
            if (!first.IsComplete && !IsHistory(first.Time))
                NoteIncomplete(first);
            ReleaseEvents(_ended.Dequeue());
            Forget(first);
            IsInTransaction = false;
        }
    }

    /// <summary>
    /// If later events have overtaken the missing ones, compaction or a filter has removed those. After a timeout they
    /// may still come, and the result is wrong until then.
    /// </summary>
    private void NoteIncomplete(SourceTransaction transaction)
    {
        feed.Warn($"source transaction {transaction.Id} is applied with {transaction.Arrived.Count} of its "
            + $"{transaction.Expected} events, since the others are not in their topics");
        if (feed.MissingEvents.Count < MaxIncomplete && transaction.EndSeen.Exists(it => it.Elapsed > Timeout))
            feed.MissingEvents[transaction.Id] = transaction.Expected!.Value - transaction.Arrived.Count;
    }

    /// <summary>END records count events by table, so each table must be recognised by its topic.</summary>
    private void RequireNamedTopic(Relation relation, string? table)
    {
        if (relation.Collection is not null || string.IsNullOrEmpty(table))
            return;
        if (relation.Topic!.EndsWith(table, StringComparison.Ordinal) || _commits.IsNamedAfter(relation.Topic, table))
            return;
        throw new SqlException(SqlState.NotInPrerequisiteState,
            $"topic {relation.Topic} is not named after its table {table}, so its transactions cannot be followed")
        {
            Hint = $"Declare \"{relation.Name}\" with collection = 'SCHEMA.TABLE', or with transaction_topic = ''.",
        };
    }

    private static bool IsOfRegistry(ReadOnlySpan<byte> value) => value is [0, ..];

    private Value Decode(ReadOnlySpan<byte> payload)
    {
        if (!IsOfRegistry(payload))
            return _json.Read(topic, payload.ToArray()).Value;
        _registry ??= new RegistryRecords(Members.First().Relation, topic, isKey: false);
        return _registry.Read(payload).Value;
    }

    private void End(TransactionEnd end, long offset)
    {
        var id = end.Id;
        var transaction = _open.GetValueOrDefault(id) ?? new SourceTransaction(id);
        if (transaction.HasEnded)
            return;
        var expected = 0L;
        foreach (var (name, count) in end.Tables)
        {
            var inputs = feed.Inputs.Where(input => IsOf(input, name)).ToList();
            transaction.EndSeen.AddRange(inputs.Select(InputMoment.Now));
            expected += inputs.Count * count;
        }
        transaction.Time = end.TimeMs * Times.Millisecond ?? feed.Now;
        transaction.Expected = expected;
        transaction.EndOffset = offset;
        _newestCommit = Math.Max(_newestCommit, transaction.Time);
        _activeAt = feed.Now;
        _open[id] = transaction;
        _ended.Enqueue(transaction);
    }

    /// <summary>Whether a relation has the events that END records count under a table's name.</summary>
    private bool IsOf(Input input, string collection)
    {
        var relation = input.Relation;
        if (!relation.IsDebezium || !FollowsThisTopic(input))
            return false;
        return relation.Collection is { } declared ? declared == collection
            : _commits.IsNamedAfter(relation.Topic!, collection);
    }

    /// <summary>By default a table's topic and the topic of the metadata begin with the connector's prefix.</summary>
    private bool FollowsThisTopic(Input input)
    {
        if (input.Relation.TransactionTopic is { } declared)
            return declared == topic;
        return Members.Contains(input) || _commits.SharesPrefixWith(input.Relation.Topic!);
    }

    private static void ReleaseEvents(SourceTransaction transaction)
    {
        foreach (var (partition, last) in transaction.LastOffsets)
        {
            while (partition.Held.TryPeek(out var first) && first.Offset <= last)
                partition.Input.Release(partition, partition.Held.Dequeue());
        }
    }

    private void Forget(SourceTransaction transaction)
    {
        transaction.IsReleased = true;
        _open.Remove(transaction.Id);
    }

    /// <summary>Releases the first records of a partition that no END record will release.</summary>
    private void ReleaseUnowned(InputPartition partition)
    {
        partition.Input.ReleaseFree(partition, partition.Boundary);
        while (FirstOpenTransaction(partition) is { } transaction && IsOrphan(transaction))
        {
            ReleaseEvents(transaction);
            Forget(transaction);
            partition.Input.ReleaseFree(partition, partition.Boundary);
        }
    }

    /// <summary>The transaction of a partition's first held record, if it is one of this topic's.</summary>
    private SourceTransaction? FirstOpenTransaction(InputPartition partition)
    {
        if (!partition.Held.TryPeek(out var first) || first.Transaction is not { IsReleased: false } transaction)
            return null;
        return _open.GetValueOrDefault(transaction.Id) == transaction ? transaction : null;
    }

    private bool IsHistory(long time) => time < feed.Now - History;

    /// <summary>Whether a transaction's END record is gone.</summary>
    private bool IsOrphan(SourceTransaction transaction)
    {
        // Old events that arrive now come from a connector that is catching up, and their END record may follow them.
        var isStillArriving = transaction.LastArrival is { Elapsed: <= HistoryTimeout };
        if (transaction.HasEnded || isStillArriving)
            return false;
        var isOvertaken = transaction.Time + History < _newestCommit;
        var expectsNoMoreEnds = IsFetched && (feed.IsBounded || IsQuiet);
        return isOvertaken || (IsHistory(transaction.Time) && expectsNoMoreEnds);
    }

    /// <summary>Whether an ended transaction lacks events that may still arrive.</summary>
    private bool IsWaiting(SourceTransaction transaction) =>
        !transaction.IsComplete && !transaction.EndSeen.TrueForAll(endSeen => HasPassed(transaction, endSeen));

    /// <summary>Whether no more events of a transaction will come from a relation.</summary>
    private bool HasPassed(SourceTransaction transaction, InputMoment endSeen)
    {
        var input = endSeen.Input;
        if (!input.IsDescribed)
            return false;
        var isHistory = IsHistory(transaction.Time);
        var timeout = isHistory ? HistoryTimeout : Timeout;
        var hasWaited = feed.IsBounded ? isHistory : endSeen.Elapsed > timeout;
        return input.Partitions.Count == 0 ? hasWaited : input.Partitions.Values.All(HasPassedIn);

        bool HasPassedIn(InputPartition partition)
        {
            var isReadToItsEnd = partition.Next >= partition.End;
            if (hasWaited && isReadToItsEnd)
                return true;

            // A full partition fetches no more, so any other transaction in it must count as a later one.
            var isStuck = partition.IsFull && (isHistory || hasWaited);
            var others = partition.Held.Select(held => held.Transaction).Where(other => other != transaction);
            return others.Any(other => other is not null && (other.HasEnded || isStuck));
        }
    }
}
