using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// One process's use of the quorum store: it brings the store's callbacks and the timers onto the controller's loop.
/// 1. After the first failure no callback runs, so the node takes no further part in the cluster.
/// </summary>
internal sealed class QuorumSession(ILoop loop, IQuorumStore store)
{
    /// <summary>Leaves space in a write for its keys and state values.</summary>
    public const int MaxValueBytes = IQuorumStore.MaxWriteBytes / 2;

    /// <summary>
    /// The crash of a voter may take etcd's leader along, and etcd then drops writes without a response until it has
    /// elected another. For this long, the writes of a failover are repeated every <see cref="QuickRetryMs"/>.
    /// </summary>
    public const int StoreElectionMs = 2000;

    public const int QuickRetryMs = 100;

    private const int MaxStateKeys = 1000;
    private const int MaxBatchesPerPage = 500;

    private volatile string? _failure;
    private int _batchesPerPage = MaxBatchesPerPage;

    public IClock Clock => loop;

    public IQuorumMembers? Members => store.Members;

    /// <summary>Why this node cannot be a member, with the remedy; null while it can. Thread-safe.</summary>
    public string? Failure => _failure ?? store.Failure;

    public void Fail(string reason) => _failure ??= reason;

    public void Read(string from, string to, int limit, Action<StoreRange?> done) =>
        store.Read(from, to, limit, range => Post(() => done(range)));

    public void ReadState(Action<StoreRange?> done) =>
        Read(QuorumKeys.State, QuorumKeys.After(QuorumKeys.State), MaxStateKeys, done);

    /// <summary>
    /// Reads the next batches of the log. The store limits a response only by its entries, and many large batches would
    /// never arrive within its timeout, so pages shrink after a failure.
    /// </summary>
    public void ReadLog(string from, Action<StoreRange?> done) =>
        Read(from, QuorumKeys.After(QuorumKeys.Log), _batchesPerPage, page =>
        {
            var wanted = page is null ? _batchesPerPage / 8 : _batchesPerPage + 1 + (_batchesPerPage / 4);
            _batchesPerPage = Math.Clamp(wanted, 1, MaxBatchesPerPage);
            done(page);
        });

    public void Write(StoreWrite write, Action<WriteOutcome> done) =>
        store.Write(write, outcome => Post(() => done(outcome)));

    public IDisposable Watch(long afterRevision, Action<IReadOnlyList<StoreEntry>> onPuts, Action onEnd) => store.Watch(
        QuorumKeys.Live, QuorumKeys.After(QuorumKeys.Live), afterRevision, puts => Post(() => onPuts(puts)),
        () => Post(onEnd));

    /// <summary>Runs the work now and then at the interval, until it returns false. Call on the loop.</summary>
    public void Repeat(int intervalMs, Func<bool> work) => Run(() =>
    {
        if (work())
            loop.Schedule(loop.Steady + intervalMs, () => Repeat(intervalMs, work));
    });

    public void Post(Action work) => loop.Post(() => Run(work));

    /// <summary>Runs work on the caller's thread, and turns unusable metadata or files into the failure.</summary>
    public void Run(Action work)
    {
        try
        {
            if (Failure is null)
                work();
        }
        catch (IOException failure)
        {
            Fail(failure.Message);
        }
        catch (Exception unreadable) when (unreadable is FormatException or MalformedFrameException)
        {
            Fail($"The metadata in etcd cannot be read: {unreadable.Message}. Run the same version of Millrace on all "
                + "nodes, and let nothing else write its keys.");
        }
    }
}
