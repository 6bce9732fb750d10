using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Protocol.Records;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Streams.Formats;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>A transaction of a source database, as far as its events and its END record have arrived.</summary>
internal sealed class SourceTransaction(string id)
{
    public string Id => id;

    /// <summary>The events by their numbers, so that one that is delivered twice counts once.</summary>
    public HashSet<(Input, long)> Arrived { get; } = [];

    /// <summary>The offset of its last event in each partition.</summary>
    public Dictionary<InputPartition, long> Last { get; } = [];

    /// <summary>The events of the query's relations, by the END record; null until that is read.</summary>
    public long? Expected { get; set; }

    /// <summary>The relations that it changes, each with its <see cref="Input.Clock"/> at the END record.</summary>
    public List<(Input Input, long SeenAt)> Inputs { get; } = [];

    /// <summary>Where and when its last event arrived, if that was not in the topic when the query started.</summary>
    public (Input Input, long At)? LastArrival { get; set; }

    public long EndOffset { get; set; }

    /// <summary>The time of the commit, or else of the first event.</summary>
    public long Time { get; set; }

    public bool IsReleased { get; set; }
}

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

    private readonly Dictionary<string, SourceTransaction> _open = [];
    private readonly Queue<SourceTransaction> _ended = [];
    private readonly JsonFrame _frame = new();
    private readonly JsonConverter _json = new(withSchemas: false, replaceNull: false);
    private RegistryRecords? _registry;

    /// <summary>The id of the previous record if that was an END, which Debezium repeats for MongoDB.</summary>
    private string? _lastEnded;
    private long _next = start, _end = long.MaxValue, _newest = long.MinValue, _activeAt = feed.Now;

    /// <summary>The relations whose events have named this topic.</summary>
    public HashSet<Input> Members { get; } = [];

    public long Position => _ended.TryPeek(out var first) ? first.EndOffset : _next;

    public bool IsFetched => _next >= _end;

    public bool IsFull => _ended.Count >= feed.MaxHeld;

    /// <summary>Whether part of a transaction was released because it is too large to hold.</summary>
    public bool IsInTransaction { get; private set; }

    /// <summary>What events are waiting for, if they have waited for long.</summary>
    public string? Wait => _open.Count > 0 && feed.Now - _activeAt > HistoryTimeout
        ? $"waiting for the rest of a source transaction, by topic {topic}" : null;

    public SourceTransaction Arrive(TransactionPlace place, InputPartition partition, long offset, long time)
    {
        if (partition.Input.Relation is { Collection: null } table && place.Table is { Length: > 0 } name
            && !table.Topic!.EndsWith(name, StringComparison.Ordinal) && !IsTopicOf(table.Topic, name))
            throw new SqlException(SqlState.NotInPrerequisiteState,
                $"topic {table.Topic} is not named after its table {name}, so its transactions cannot be followed")
            {
                Hint = $"Declare \"{table.Name}\" with collection = 'SCHEMA.TABLE', or with transaction_topic = ''.",
            };
        if (!_open.TryGetValue(place.Id, out var transaction))
            _open[place.Id] = transaction = new SourceTransaction(place.Id) { Time = time };
        _activeAt = _open.Count == 1 && time > feed.Now - History ? feed.Now : _activeAt;
        transaction.Arrived.Add((partition.Input, place.Order));
        transaction.Last[partition] = offset;
        if (offset >= partition.FirstEnd)
            transaction.LastArrival = (partition.Input, partition.Input.Clock);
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
        (_next, _end) = (fetched.Next.GetValueOrDefault(0, _next), fetched.Ends.GetValueOrDefault(0));
    }

    public void Visit(in Record record)
    {
        try
        {
            if (EndIn(record.Value) is { } end)
                End(end, record.Offset);
            else
                _lastEnded = null;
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
            var isComplete = first.Arrived.Count >= first.Expected;
            if (!isComplete && !first.Inputs.TrueForAll(it => HasPassed(it.Input, it.SeenAt, first)))
            {
                if (IsInTransaction |= first.Last.Keys.Any(partition => partition.IsFull))
                    ReleaseEvents(first);
                return;
            }
            if (!isComplete && first.Time > feed.Now - History)
                feed.Warn($"source transaction {first.Id} is applied with {first.Arrived.Count} of its "
                    + $"{first.Expected} events, since the others are not in their topics");
            ReleaseEvents(_ended.Dequeue());
            Forget(first);
            IsInTransaction = false;
        }
    }

    /// <summary>Returns null for a record other than an END.</summary>
    private Struct? EndIn(ReadOnlySpan<byte> value)
    {
        Value content = default;
        if (value is [0, ..])
            content = (_registry ??= new RegistryRecords(Members.First().Relation, topic, isKey: false))
                .Read(value).Value;
        else if (_frame.Payload(value) is var json && json.IndexOf("\"END\""u8) >= 0)
            content = _json.Read(topic, json.ToArray()).Value;
        return content.Struct is { } record && record["status"].Is("END"u8) ? record : null;
    }

    private void End(Struct end, long offset)
    {
        var id = TransactionPlace.IdOf(end["id"].Text ?? throw new FormatException("the END record has no id"));
        var transaction = _open.GetValueOrDefault(id) ?? new SourceTransaction(id);
        if (transaction.Expected is not null || id == _lastEnded)
            return;
        _lastEnded = id;
        var expected = 0L;
        foreach (var table in end["data_collections"] is { Kind: DataKind.Array } all ? all.Items : [])
        {
            var name = table.Struct?["data_collection"].Text
                ?? throw new FormatException("an entry of data_collections has no name");
            var inputs = feed.Inputs.Where(input => IsOf(input, name)).ToList();
            transaction.Inputs.AddRange(inputs.Select(input => (input, input.Clock)));
            expected += inputs.Count * table.Struct["event_count"].AsInt64;
        }
        transaction.Time = end["ts_ms"] is { IsNull: false } time ? time.AsInt64 * Times.Millisecond : feed.Now;
        (transaction.Expected, transaction.EndOffset) = (expected, offset);
        (_newest, _activeAt) = (Math.Max(_newest, transaction.Time), feed.Now);
        _ended.Enqueue(_open[id] = transaction);
    }

    /// <summary>By default a table's topic is the connector's prefix and the table's name in the metadata.</summary>
    private bool IsOf(Input input, string collection) => input.Relation is { IsDebezium: true } it
        && (it.TransactionTopic == topic || (it.TransactionTopic is null && (Members.Contains(input)
            || it.Topic!.StartsWith(topic[..(topic.LastIndexOf('.') + 1)], StringComparison.Ordinal))))
        && (it.Collection is not null ? it.Collection == collection : IsTopicOf(it.Topic!, collection));

    private static bool IsTopicOf(string topic, string table) => topic.EndsWith(
        "." + string.Concat(table.Select(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' ? c : '_')),
        StringComparison.Ordinal);

    private static void ReleaseEvents(SourceTransaction transaction)
    {
        foreach (var (partition, last) in transaction.Last)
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
        while (partition.Held.TryPeek(out var first) && first.Transaction is { IsReleased: false } transaction
            && _open.GetValueOrDefault(transaction.Id) == transaction && IsOrphan(transaction))
        {
            ReleaseEvents(transaction);
            Forget(transaction);
            partition.Input.ReleaseFree(partition, partition.Boundary);
        }
    }

    /// <summary>
    /// Whether a transaction's END record is gone. Old events that arrive now come from a connector that is catching
    /// up, and their END record may follow them.
    /// </summary>
    private bool IsOrphan(SourceTransaction transaction) => transaction.Expected is null
        && (transaction.LastArrival is not var (input, at) || input.Clock - at > HistoryTimeout)
        && (transaction.Time + History < _newest || (transaction.Time < feed.Now - History
            && IsFetched && (feed.IsBounded || feed.Now - _activeAt > HistoryTimeout)));

    /// <summary>Whether no more events of a transaction will come from a relation.</summary>
    private bool HasPassed(Input input, long seenAt, SourceTransaction transaction)
    {
        var isHistory = transaction.Time < feed.Now - History;
        var hasWaited = feed.IsBounded ? isHistory : input.Clock - seenAt > (isHistory ? HistoryTimeout : Timeout);
        return input.IsDescribed && (input.Partitions.Count > 0 || hasWaited)
            && input.Partitions.Values.All(partition => (hasWaited && partition.Next >= partition.End)
                || partition.Held.Any(held => held.Transaction is { } other && other != transaction
                    && (other.Expected is not null || (partition.IsFull && (isHistory || hasWaited)))));
    }
}
