using Millrace.Broker.Cluster.Quorum;

namespace Millrace.Shared.Simulated;

/// <summary>
/// A linearizable store in place of etcd. Requests and responses can be late or lost, a lost write can be applied after
/// its caller has given up, watches fall silent or end, and old revisions are discarded.
/// </summary>
/// <param name="after">Runs an action after so many milliseconds of simulated time.</param>
/// <param name="chance">Returns a seeded number below the given one.</param>
internal sealed class SimQuorum(Action<int, Action> after, Func<int, int> chance)
{
    private const int TimeoutMs = 2000;
    private const int RevisionsKept = 64;

    private readonly SortedSet<string> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, byte[]> _values = [];
    private readonly Dictionary<long, IReadOnlyList<StoreEntry>> _history = [];
    private readonly List<Watcher> _watchers = [];
    private readonly List<Action> _held = [];
    private long _revision;
    private int _stalls;

    /// <summary>Whether a node reaches a majority of the store's members now.</summary>
    public Func<int, bool> Reaches { get; set; } = _ => true;

    /// <summary>The longest usual delay of a request, and of a response.</summary>
    public int MaxDelayMs { get; set; } = 3;

    /// <summary>How many of 100 calls get no response. Half of those writes are applied, some of them late.</summary>
    public int LossPercent { get; set; }

    /// <summary>A planted bug: writes are not fenced.</summary>
    public bool IgnoresConditions { get; set; }

    /// <summary>A planted bug: writes do not compare this key.</summary>
    public string? IgnoredCondition { get; set; }

    /// <summary>Gets each write just before it is applied.</summary>
    public Action<StoreWrite>? Applying { get; set; }

    /// <summary>The bytes of values that nodes have written, and that they have received.</summary>
    public (long Written, long Delivered) Traffic { get; private set; }

    public IEnumerable<StoreEntry> Entries => _keys.Select(key => new StoreEntry(key, _values[key]));

    /// <summary>A client for one process of a node. After it is disposed it calls back no more.</summary>
    public IQuorumStore Connect(int nodeId) => new Client(this, nodeId);

    /// <summary>
    /// Holds all calls, as when a majority of the members waits for its disks, until the action ends that. They then
    /// take effect, although their callers may have given up. Stalls may overlap.
    /// </summary>
    public Action Stall()
    {
        _stalls++;
        return () =>
        {
            if (--_stalls > 0)
                return;
            _held.ForEach(call => after(Delay(), call));
            _held.Clear();
        };
    }

    /// <summary>Loses everything, as if all members' data were deleted.</summary>
    public void Wipe()
    {
        _keys.Clear();
        _values.Clear();
        _history.Clear();
    }

    /// <summary>Returns to earlier <see cref="Entries"/>, as if all members were restored from a backup.</summary>
    public void Restore(IEnumerable<StoreEntry> backup)
    {
        Wipe();
        _watchers.ForEach(watcher => watcher.Dispose());
        foreach (var (key, value) in backup)
        {
            _keys.Add(key);
            _values[key] = value;
        }
    }

    private int Delay() => chance(MaxDelayMs + 1);

    private void Call<T>(Client client, Func<T> apply, T none, Action<T> done)
    {
        var isAnswered = false;
        var isLost = LossPercent > 0 && chance(100) < LossPercent;
        after(TimeoutMs, () => Answer(none));
        if (isLost && chance(2) == 0)
            return;
        after(isLost ? chance(3 * TimeoutMs) : Delay(), () =>
        {
            if (!Reaches(client.NodeId))
                return;
            if (_stalls > 0)
                _held.Add(Apply);
            else
                Apply();
        });

        void Apply()
        {
            var result = apply();
            if (!isLost)
                after(Delay(), () => Answer(Reaches(client.NodeId) ? result : none));
        }

        void Answer(T result)
        {
            if (!isAnswered && !client.IsDisposed)
                done(result);
            isAnswered = true;
        }
    }

    private List<string> Keys(string from, string to) =>
        [.. _keys.GetViewBetween(from, to).Where(key => key != to)];

    private StoreRange Read(string from, string to, int limit)
    {
        List<StoreEntry> entries = [.. Keys(from, to).Take(limit).Select(key => new StoreEntry(key, _values[key]))];
        Traffic = (Traffic.Written, Traffic.Delivered + entries.Sum(entry => entry.Value.Length));
        return new StoreRange(entries, _revision);
    }

    private WriteOutcome Write(StoreWrite write)
    {
        var bytes = write.Puts.Sum(put => put.Value.Length);
        if (bytes > IQuorumStore.MaxWriteBytes)
            throw new InvalidOperationException($"A write has {bytes} bytes, which etcd refuses.");
        if (!IgnoresConditions && !write.Conditions.All(it => it.Key == IgnoredCondition || Holds(it)))
            return WriteOutcome.Rejected;
        Applying?.Invoke(write);
        foreach (var key in write.Deletes.SelectMany(range => Keys(range.From, range.To)))
        {
            _keys.Remove(key);
            _values.Remove(key);
        }

        foreach (var (key, value) in write.Puts)
        {
            _keys.Add(key);
            _values[key] = value;
        }

        _history[++_revision] = write.Puts;
        _history.Remove(_revision - RevisionsKept);
        Traffic = (Traffic.Written + bytes, Traffic.Delivered);
        _watchers.RemoveAll(watcher => watcher.IsOver);
        _watchers.ForEach(DeliverSoon);
        return WriteOutcome.Applied;
    }

    private bool Holds((string Key, byte[]? Value) condition) => _values.TryGetValue(condition.Key, out var value)
        ? condition.Value?.AsSpan().SequenceEqual(value) == true
        : condition.Value is null;

    private void DeliverSoon(Watcher watcher) => after(Delay(), () => Deliver(watcher));

    private void Deliver(Watcher watcher)
    {
        while (!watcher.IsOver && Reaches(watcher.Client.NodeId) && watcher.Revision < _revision)
        {
            if (!_history.TryGetValue(++watcher.Revision, out var puts)
                || (LossPercent > 0 && chance(1000) < LossPercent))
            {
                watcher.Dispose();
                watcher.OnEnd();
                return;
            }

            List<StoreEntry> seen = [.. puts.Where(put => string.CompareOrdinal(put.Key, watcher.From) >= 0
                && string.CompareOrdinal(put.Key, watcher.To) < 0)];
            Traffic = (Traffic.Written, Traffic.Delivered + seen.Sum(entry => entry.Value.Length));
            if (seen.Count > 0)
                watcher.OnPuts(seen);
        }
    }

    private sealed record Watcher(
        Client Client, string From, string To, Action<IReadOnlyList<StoreEntry>> OnPuts, Action OnEnd) : IDisposable
    {
        private bool _isDisposed;

        public long Revision { get; set; }

        public bool IsOver => _isDisposed || Client.IsDisposed;

        public void Dispose() => _isDisposed = true;
    }

    private sealed class Client(SimQuorum store, int nodeId) : IQuorumStore
    {
        public int NodeId => nodeId;

        public bool IsDisposed { get; private set; }

        public string? Failure => null;

        public void Read(string from, string to, int limit, Action<StoreRange?> done) =>
            store.Call(this, () => store.Read(from, to, limit), null, done);

        public void Write(StoreWrite write, Action<WriteOutcome> done) =>
            store.Call(this, () => store.Write(write), WriteOutcome.Unknown, done);

        public IDisposable Watch(
            string from, string to, long afterRevision, Action<IReadOnlyList<StoreEntry>> onPuts, Action onEnd)
        {
            var watcher = new Watcher(this, from, to, onPuts, onEnd) { Revision = afterRevision };
            store._watchers.Add(watcher);
            store.DeliverSoon(watcher);
            return watcher;
        }

        public void Dispose() => IsDisposed = true;
    }
}
