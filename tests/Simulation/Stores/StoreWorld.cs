namespace Millrace.Simulation.Stores;

/// <summary>A fault in what the simulated code relies on, which a check must find.</summary>
internal enum StoreBug
{
    None,
    AbortedRecordsAreRead,
    EndIsStale,
    GapIsNotRead,
    ProbeIsNotAwaited,
    RenewalClaims,
    HeartbeatsDoNotRenew,
    WriterIsNotFenced,
    SnapshotBeforeCommit,
    PositionsCommitLater,
}

/// <summary>A broken promise.</summary>
internal sealed class ViolationException(string message) : Exception(message);

/// <summary>
/// One seeded run of clients on one compacted partition, on one thread and in virtual time. The partition is a model;
/// the broker's own simulations show that it behaves like that.
/// </summary>
internal sealed class StoreWorld(int seed, StoreBug bug)
{
    private readonly PriorityQueue<(SimProcess? Process, Action Work), (long At, int Tie)> _queue = new();

    public Random Random { get; } = new(seed);

    public StoreBug Bug => bug;

    public SimPartition Partition { get; } = new();

    public long NowMs { get; private set; }

    /// <summary>The share of requests that fail, before or after they have taken effect.</summary>
    public double FailureRate { get; set; }

    public static void Check(bool holds, string violation)
    {
        if (!holds)
            throw new ViolationException(violation);
    }

    public bool Chance(double share) => Random.NextDouble() < share;

    /// <param name="process">Null for work that happens whatever becomes of the processes.</param>
    public void After(long milliseconds, SimProcess? process, Action work) =>
        _queue.Enqueue((process, work), (NowMs + milliseconds, Random.Next()));

    public void Run(long milliseconds)
    {
        var end = NowMs + milliseconds;
        while (_queue.TryPeek(out var next, out var when) && when.At <= end)
        {
            _queue.Dequeue();
            NowMs = when.At;
            if (next.Process?.FrozenUntilMs > NowMs)
                After(next.Process.FrozenUntilMs - NowMs, next.Process, next.Work);
            else if (next.Process?.IsDead != true)
                RunAs(next.Process, next.Work);
        }

        NowMs = end;
    }

    private static void RunAs(SimProcess? process, Action work)
    {
        var outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(process);
        try
        {
            work();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }
}
