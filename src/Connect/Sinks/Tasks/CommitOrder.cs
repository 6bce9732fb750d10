using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Merges the partitions of a source's tables into the order in which the database wrote and committed their changes.
/// The END records of the transaction topic give the order of the transactions and each table's number of events. It
/// does no I/O, and holds no more of a transaction than was fetched.
/// 1. Each partition's records leave in their own order. Those outside a transaction leave as soon as they are first.
/// 2. Every item from a transaction's first event to its END record, which comes last, is marked as mid-transaction.
/// 3. No transaction begins before the records that stood ahead of all transactions at the start have left.
/// </summary>
/// <param name="topic">The transaction topic.</param>
/// <param name="selects">Whether the sink reads a topic, which may not exist yet.</param>
internal sealed class CommitOrder(string topic, Func<string, bool> selects, SinkPipeline pipeline)
{
    private readonly TransactionTopic _commits = new(topic);
    private readonly Dictionary<string, List<TransactionLane>> _tables = [];

    /// <summary>The topic of each table that an END record has named; null if the sink does not read it.</summary>
    private readonly Dictionary<string, string?> _topics = [];

    /// <summary>The lanes whose first record has not been looked at.</summary>
    private readonly Stack<TransactionLane> _unseen = [];
    private readonly List<TransactionLane> _starting = [];

    /// <summary>The open transaction's tables whose next event has arrived, by that event's order.</summary>
    private readonly PriorityQueue<(TableProgress Table, TransactionLane Lane), long> _ready = new();
    private readonly List<TableProgress> _awaited = [];
    private TransactionLane? _ends;
    private TransactionEnd? _open;
    private bool _isMidTransaction;
    private bool _isFirst = true;

    /// <summary>Whether an event is older than the END records that are read, so that it leaves without one.</summary>
    public Func<TransactionLane, EventPlace, bool>? IsHistory { get; init; }

    /// <summary>The topic of an event that the open transaction waits for.</summary>
    public string? AwaitedTopic => _awaited is [.., var table] ? table.Topic : null;

    public void Add(TransactionLane lane)
    {
        if (lane.Id.Topic == topic)
        {
            _ends = lane;
            return;
        }
        _tables.TryAdd(lane.Id.Topic, []);
        _tables[lane.Id.Topic].Add(lane);
        _starting.Add(lane);
    }

    public void Receive(TransactionLane lane, FetchedData? data, long end)
    {
        var batches = data is null ? [] : lane == _ends ? pipeline.DecodeEnds(data) : pipeline.Decode(data);
        lane.Add(batches, data?.Batches.Length ?? 0, end);
        if (lane != _ends)
            _unseen.Push(lane);
    }

    /// <summary>Whether nothing can leave until more of this lane is fetched.</summary>
    public bool Needs(TransactionLane lane) => lane.IsEmpty
        && (_open is null || _awaited.Exists(table => table.Topic == lane.Id.Topic));

    /// <summary>Returns null if more must be fetched.</summary>
    /// <exception cref="ConnectorException">The events and the END records do not match.</exception>
    public SinkItem? Next()
    {
        if (_open is not null && _ready.Count == 0 && _awaited.Count == 0)
            return Close();
        if (NextOutsideTransactions() is { } free)
            return free with { IsMidTransaction = _isMidTransaction };
        _starting.RemoveAll(lane => lane.Event is not null || lane.Position >= lane.FirstEnd);
        if (_starting.Count > 0)
            return null;
        return _open is null ? Open() : NextEvent();
    }

    private SinkItem? NextOutsideTransactions()
    {
        while (_unseen.TryPeek(out var lane))
        {
            if (lane.IsEmpty || lane.Event is not null)
            {
                _unseen.Pop();
                continue;
            }
            if (lane.First is not { } record)
                return lane.Take();
            var item = pipeline.Convert(lane.Id, record, out var read);
            var block = read is not null && ChangeReader.IsEnvelope(read) ? read.Child("transaction") : null;
            if (EventPlace.Of(block) is not { } place || IsHistory?.Invoke(lane, place) == true)
                return lane.Take(item);
            lane.Event = (item, place);
        }
        return null;
    }

    /// <summary>Reads the transaction topic up to the next END record.</summary>
    private SinkItem? Open()
    {
        Invariant.That(!_isMidTransaction && _ready.Count == 0 && _awaited.Count == 0);
        while (_ends is { IsEmpty: false })
        {
            if (_ends.First is { } record && pipeline.EndIn(_commits, _ends.Id, record) is { } end)
            {
                _open = end;
                foreach (var (collection, count) in end.Tables)
                {
                    if (count > 0 && TopicOf(collection) is { } name)
                        _awaited.Add(new TableProgress(name, count));
                }
                if (_isFirst && record.Offset < _ends.FirstEnd)
                    SkipWritten();
                _isFirst = false;
                return Next();
            }
            var passed = _ends.Take();
            if (_ends.IsEmpty)
                return passed;
        }
        return null;
    }

    /// <summary>
    /// Continues a transaction at a migration. A target whose DDL commits has to store what precedes one, if those
    /// events no longer fit the table afterwards.
    /// </summary>
    private void SkipWritten()
    {
        var waiting = _tables.Values.SelectMany(lanes => lanes)
            .Where(lane => lane.Event?.Place.Transaction == _open!.Id).ToList();
        if (waiting.MinBy(lane => lane.Event!.Value.Place.Order)?.Event is not ({ Record.IsMigration: true }, var next)
            || !_awaited.TrueForAll(table => _tables.ContainsKey(table.Topic)))
            return;
        var written = _awaited.ConvertAll(table => waiting.Where(lane => lane.Id.Topic == table.Topic)
            .Min(lane => lane.Event?.Place.OrderInTable - 1) ?? table.Count);
        if (written.Sum() != next.Order - 1)
            return;
        foreach (var (table, count) in _awaited.Zip(written))
            table.Taken = count;
        _awaited.RemoveAll(table => table.Taken == table.Count);
    }

    private SinkItem Close()
    {
        _open = null;
        _isMidTransaction = false;
        return _ends!.Take();
    }

    private SinkItem? NextEvent()
    {
        while (_awaited is [.., var awaited])
        {
            if (LaneWithNextEvent(awaited) is not { } found)
                return null;
            _ready.Enqueue((awaited, found), found.Event!.Value.Place.Order);
            _awaited.RemoveAt(_awaited.Count - 1);
        }
        var (table, lane) = _ready.Dequeue();
        if (++table.Taken < table.Count)
            _awaited.Add(table);
        _unseen.Push(lane);
        _isMidTransaction = true;
        return lane.Take(lane.Event!.Value.Item) with { IsMidTransaction = true };
    }

    private TransactionLane? LaneWithNextEvent(TableProgress table)
    {
        if (!_tables.TryGetValue(table.Topic, out var lanes))
            return null;
        var mayArrive = false;
        foreach (var lane in lanes)
        {
            if (lane.Event is not var (_, place))
                mayArrive = true;
            else if (place.OrderInTable == table.Taken + 1 && place.Transaction == _open!.Id)
                return lane;
        }
        return mayArrive ? null : throw Mismatch(table, lanes[0]);
    }

    private ConnectorException Mismatch(TableProgress table, TransactionLane lane)
    {
        var place = lane.Event!.Value.Place;
        return new ConnectorException(
            $"source transaction {_open!.Id} needs event {table.Taken + 1} of {table.Count} from topic {table.Topic}, "
            + $"but offset {lane.First!.Offset} of {lane.Id} has event {place.OrderInTable} of transaction "
            + $"{place.Transaction}. Events are missing or repeated, or the sink's offsets were set apart",
            "the source must write every event exactly once, without a filter. Empty the target and reset the sink's "
            + $"offsets, or remove {SinkProperties.Transactions}");
    }

    private string? TopicOf(string collection)
    {
        if (_topics.TryGetValue(collection, out var known))
            return known;
        var name = _commits.TopicOf(collection);
        return _topics[collection] = selects(name) ? name : null;
    }

    private sealed class TableProgress(string topic, long count)
    {
        public string Topic => topic;

        public long Count => count;

        public long Taken { get; set; }
    }
}
